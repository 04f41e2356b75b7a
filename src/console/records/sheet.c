/* CSV has no types, so they are decided for a whole column: one postcode 01067 makes all postcodes text. */
#include "records/sheet.h"
#include "base/props.h"
#include "base/text.h"
#include "base/json_text.h"
#include "schema/decimal.h"
#include "schema/schema.h"

#include <ctype.h>
#include <strings.h>

#define SEPARATORS ",;\t|"
#define SNIFFED_ROWS 5
#define YEAR_MIN 1900
#define YEAR_MAX 2100

static bool cell_is_number(struct slice cell)
{
    struct slice value;
    size_t at = json_text_is(cell, '-');
    bool padded = at + 1 < cell.n && cell.p[at] == '0' && isdigit(cell.p[at + 1]);
    return at < cell.n && isdigit(cell.p[at]) && !padded && json_text_valid(cell, &value);
}

static bool cell_has_digits(struct slice cell)
{
    size_t at = json_text_is(cell, '-'), n = at;
    while (n < cell.n && (isdigit(cell.p[n]) || cell.p[n] == ',' || cell.p[n] == '.')) n++;
    return n == cell.n && at < n && isdigit(cell.p[at]);
}

/* 4,50 or 1.204,5, but not 1,500 or 1,2,3. */
static bool cell_has_decimal_comma(struct slice cell)
{
    const uint8_t *comma = cell_has_digits(cell) ? memchr(cell.p, ',', cell.n) : NULL;
    struct slice after =
        comma ? slice_of(comma + 1, (size_t)(cell.p + cell.n - comma) - 1) : (struct slice){0};
    return after.n && after.n != 3 && !memchr(after.p, ',', after.n) && !memchr(after.p, '.', after.n);
}

/* Spreadsheets shorten a number of twelve or more digits in this way, also when they save it. */
static bool cell_is_rounded(struct slice cell)
{
    int64_t exponent;
    const uint8_t *mark = memmem(cell.p, cell.n, "E+", 2);
    size_t n = mark ? (size_t)(mark - cell.p) : 0;
    return mark && cell_has_digits(slice_of(cell.p, n)) &&
           text_i64(slice_of(mark + 2, cell.n - n - 2), &exponent) && exponent >= 11 &&
           (int64_t)n - json_text_is(cell, '-') - 2 < exponent;
}

static bool cell_is(struct slice cell, const char *word)
{
    return cell.n == strlen(word) && strncasecmp((const char *)cell.p, word, cell.n) == 0;
}

static bool cell_is_year(struct slice cell)
{
    int64_t year;
    return cell.n == 4 && text_i64(cell, &year) && year >= YEAR_MIN && year <= YEAR_MAX;
}

/* R writes this for a missing value, and puts quotes around text. */
static bool cell_is_missing(struct slice cell, bool quoted)
{
    return !quoted && slice_eq_cstr(cell, "NA");
}

/* ---- the separator ---- */
bool sheet_separator_parse(const char *name, char *out)
{
    *out = (char)(strcasecmp(name, "tab") == 0 ? '\t' : strlen(name) == 1 ? *name : 0);
    return *out && strchr(SEPARATORS, *out);
}

const char *sheet_separator_name(char separator)
{
    return separator == ','    ? "commas"
           : separator == ';'  ? "semicolons"
           : separator == '\t' ? "tabs"
           : separator == '|'  ? "vertical bars"
                               : "the character in its first line";
}

/* Returns the number of cells in this row, counting from 1. */
static int row_width(struct slice text, char separator, int row)
{
    struct arena a = {0};
    struct csv c;
    int n = 0;
    csv_init(&c, text);
    c.separator = separator;
    while (row--) n = csv_row(&c, &a, NULL, 0);
    arena_fini(&a);
    return n;
}

static bool separator_fits(struct slice text, char separator, int width)
{
    struct arena a = {0};
    struct csv c;
    int n;
    csv_init(&c, text);
    c.separator = separator;
    while ((n = csv_row(&c, &a, NULL, 0)) == width) arena_reset(&a);
    arena_fini(&a);
    return n == 0;
}

/* Whether each unquoted comma below the first row lies in a number such as 12,50. */
static bool has_only_decimal_commas(struct slice text)
{
    struct arena a = {0};
    struct csv c;
    csv_init(&c, text);
    int n = csv_row(&c, &a, NULL, 0);
    while (n > 0 && ((n = csv_row(&c, &a, NULL, 0)) == 1 || (n == 2 && cell_has_digits(java_trim(c.row)))))
        arena_reset(&a);
    arena_fini(&a);
    return n == 0;
}

/* The first row has one cell. If it is a title, a later row gives the separator, so that the file is refused
 * instead of being read as one column. */
static char separator_below(struct slice text)
{
    char best = ',';
    int most = 1;
    for (int row = 2; row <= SNIFFED_ROWS && most == 1; row++)
        for (const char *separator = SEPARATORS; *separator; separator++) {
            int n = row_width(text, *separator, row);
            if (n > most) best = *separator;
            if (n > most) most = n;
        }
    return (char)(best == ',' && memchr(text.p, ',', text.n) && has_only_decimal_commas(text) ? ';' : best);
}

/* Returns the one that divides the first row, or 0 if there is a doubt. Commas are also punctuation, so they
 * yield to a second one if that alone divides all rows equally, but nothing yields to them. */
static char separator_choose(struct slice text, char preferred, struct strbuf *why)
{
    char dividing[sizeof SEPARATORS] = "";
    int n = 0, widths[sizeof SEPARATORS];
    for (const char *separator = SEPARATORS; *separator; separator++)
        if ((widths[n] = row_width(text, *separator, 1)) > 1) dividing[n++] = *separator;
    if (!n) return separator_below(text);
    if (preferred && strchr(dividing, preferred)) return preferred;
    if (n == 2 && dividing[0] == ',' && separator_fits(text, dividing[1], widths[1]) &&
        !separator_fits(text, ',', widths[0]))
        return dividing[1];

    const uint8_t *comma = memchr(text.p, ',', text.n);
    if (n > 1)
        strbuf_printf(why, "line 1: both %s and %s divide the first row", sheet_separator_name(dividing[0]),
                      sheet_separator_name(dividing[1]));
    else if (preferred)
        strbuf_printf(why, "line 1: the file's name promises %s, but it has %s",
                      sheet_separator_name(preferred), sheet_separator_name(dividing[0]));
    else if (dividing[0] == ',' && widths[0] == 2 && comma + 1 < text.p + text.n && comma[1] == ' ' &&
             has_only_decimal_commas(text))
        strbuf_add_cstr(why, "line 1: the file has two columns, or one with decimal commas, for which "
                             "semicolons are right");
    else return dividing[0];
    strbuf_add_cstr(why, "; choose the separator (--separator)");
    return 0;
}

/* ---- rows ---- */
/* As csv_row, but spreadsheets write an empty row as separators. The cells are valid until the next call. */
static int row_take(struct sheet *s, struct csv *c)
{
    arena_reset(&s->row_arena);
    for (;;) {
        int n = csv_row(c, &s->row_arena, s->cells, SHEET_COLUMNS_MAX);
        if (n <= 0 || n > SHEET_COLUMNS_MAX) return n;
        if (n == 1 && s->columns_n == 1) return n; /* "" is the only way to write its empty cell */
        for (int i = 0; i < n; i++)
            if (s->cells[i].n) return n;
    }
}

#define NAMELESS "the first row must name the columns, but it has a number"

/* Years name columns, and so do the numbers from 0 on that pandas gives them. */
static bool number_is_name(const struct sheet *s, struct slice name, int column)
{
    int64_t n;
    return cell_is_year(name) || (s->index && text_i64(name, &n) && n == column - 1);
}

static const char *names_read(struct sheet *s, const struct slice *padded, int n)
{
    s->columns = arena_zalloc(&s->arena, (size_t)n + 1, sizeof *s->columns);
    for (; s->columns_n < n; s->columns_n++) {
        struct slice name = s->columns[s->columns_n].name =
            arena_slice_dup(&s->arena, s->cells[s->columns_n]);
        s->columns[s->columns_n].is_aligned = padded[s->columns_n].n > name.n;
        if (name.n >= 3 && memcmp(name.p, "```", 3) == 0)
            return "CSV cannot have a Markdown fence; remove it";
        if (!s->columns_n && !name.n) s->index = SHEET_ROW_NUMBERS;
        if (cell_is_number(name) && !number_is_name(s, name, s->columns_n)) return NAMELESS;
        for (int i = 0; name.n && i < s->columns_n; i++)
            if (slice_eq(name, s->columns[i].name)) return "two columns have the same name";
    }
    return NULL;
}

static void doubt_note(struct sheet_doubt *d, int line, bool quoted)
{
    if (!d->line) d->line = line;
    if (!d->unquoted_line && !quoted) d->unquoted_line = line;
}

static void cell_note(struct sheet_column *c, struct slice cell, bool quoted, int line)
{
    bool is_number = cell_is_number(cell),
         is_value = is_number || cell_is(cell, "true") || cell_is(cell, "false");
    bool thousands = decimal_may_be_thousands(cell);
    if (cell_is_missing(cell, quoted)) {
        if (!c->missing_line) c->missing_line = line;
        return;
    }

    c->has_digits |= cell_has_digits(cell);
    c->has_values |= is_value;
    c->has_fraction |= is_number && !thousands && memchr(cell.p, '.', cell.n);
    c->has_whole |= is_number && !memchr(cell.p, '.', cell.n);
    c->has_non_year |= !cell_is_year(cell);
    if (thousands) doubt_note(&c->thousands, line, quoted);
    if (cell_is_rounded(cell)) doubt_note(&c->rounded, line, quoted);
    if (!c->text_line && !is_value) c->text_line = line;
}

/* The first column is kept unless it just counts the rows. */
static void index_note(struct sheet *s, struct slice cell)
{
    int64_t n;
    bool is_number = text_i64(cell, &n);
    if (!s->rows_n) s->first_row_number = is_number && n == 1;
    if (!is_number || n != s->first_row_number + s->rows_n) s->index = SHEET_INDEX;
}

static const char *cells_check(struct sheet *s, int n, int line)
{
    if (s->index) index_note(s, s->cells[0]);
    s->rows_n++;
    for (int i = 0; i < n; i++) {
        struct slice cell = s->cells[i];
        if (!cell.n && i < s->columns_n && !s->columns[i].empty_line) s->columns[i].empty_line = line;
        if (!cell.n) continue;
        if (i >= s->columns_n || (i && !s->columns[i].name.n))
            return arena_printf(
                &s->arena,
                "cell %d has no name in the first row; remove any title, quote cells that contain "
                "the separator, or choose another (--separator)",
                i + 1);
        cell_note(&s->columns[i], cell, s->csv.quoted[i], line);
        s->has_decimal_comma |= cell_has_decimal_comma(cell);
    }
    while (n < s->columns_n && !s->columns[n].name.n) n++;
    return n < s->columns_n ? "the row has fewer cells than the first row has names" : NULL;
}

/* What only the whole of a column tells. */
static const char *columns_settle(struct sheet *s)
{
    for (struct sheet_column *c = s->columns; c < s->columns + s->columns_n; c++) {
        /* A year above other years is the first of the data. */
        if (cell_is_year(c->name) && c->has_values && !c->has_non_year) return NAMELESS;
        if (s->index == SHEET_INDEX && slice_eq_cstr(c->name, SHEET_INDEX_NAME))
            return "the first column has no name";
        bool may_group =
            s->csv.separator == ';' || s->has_decimal_comma || (s->csv.separator != ',' && c->has_whole);
        if (c->has_fraction || !may_group) c->thousands = (struct sheet_doubt){0};
        int quoted_line = c->thousands.line ? c->thousands.line : c->rounded.line;
        if (!c->text_line) c->text_line = c->has_values ? quoted_line : c->missing_line;
    }
    if (s->index && !s->columns->has_non_year && !s->columns->has_values) s->index = SHEET_NO_INDEX;
    if (s->index == SHEET_INDEX) s->columns->name = slice_cstr(SHEET_INDEX_NAME);
    return NULL;
}

int sheet_init(struct sheet *s, struct slice text, char separator, char preferred, struct strbuf *why)
{
    struct csv c;
    const char *problem = NULL;
    *s = (struct sheet){0};
    s->cells = arena_zalloc(&s->arena, SHEET_COLUMNS_MAX, sizeof *s->cells);
    csv_init(&c, text);
    c.padded = arena_zalloc(&s->arena, SHEET_COLUMNS_MAX, sizeof *c.padded);
    c.quoted = arena_zalloc(&s->arena, SHEET_COLUMNS_MAX, sizeof *c.quoted);
    if (c.text.n > 5 && memcmp(c.text.p, "sep=", 4) == 0 && (c.text.p[5] == '\r' || c.text.p[5] == '\n')) {
        if (!separator) separator = (char)c.text.p[4]; /* Excel's hint */
        c.text = slice_of(c.text.p + 5, c.text.n - 5);
    }
    if (!separator) separator = separator_choose(text, preferred, why);
    if (!separator) return ERR_FORMAT;

    c.separator = separator;
    if (!text_is_utf8(text, &c.line)) problem = "the file is not UTF-8; save it as CSV in UTF-8";
    for (int n; !problem && (n = row_take(s, &c)) != 0;) {
        if (n < 0) problem = "a quote is not closed, or text follows it";
        else if (n > SHEET_COLUMNS_MAX) problem = "the row has more than 2,000 cells";
        else if (s->columns) problem = cells_check(s, n, c.line);
        else {
            problem = names_read(s, c.padded, n);
            s->csv = c;
        }
    }
    if (!problem && s->columns && (problem = columns_settle(s)) != NULL) c.line = s->csv.line;
    if (problem) strbuf_printf(why, "line %d: %s", c.line, problem);
    return problem ? ERR_FORMAT : 0;
}

static bool column_takes_number(const struct sheet_column *c)
{
    return !sheet_column_is_text(c) || c->takes & SCHEMA_TAKES_NUMERAL;
}

static int cell_refuse(const struct sheet_column *c, int line, const char *problem, struct strbuf *why)
{
    if (line)
        strbuf_printf(why, "line %d: column %.*s: %s", line, (int)c->name.n, (const char *)c->name.p,
                      problem);
    return line ? ERR_FORMAT : 0;
}

static int column_check(const struct sheet_column *c, struct strbuf *why)
{
    bool is_number = column_takes_number(c);
    /* Without the doubtful cells, the column would hold numbers. */
    bool is_nearly_number = sheet_column_is_open(c) && c->text_line == c->thousands.line;
    int rc =
        cell_refuse(c,
                    is_number          ? c->thousands.line
                    : is_nearly_number ? c->thousands.unquoted_line
                                       : 0,
                    "a number such as 1.500 may have a separator of thousands; write 1500 or 1.5000, or put "
                    "text in quotes",
                    why);
    if (rc == 0)
        rc = cell_refuse(
            c, is_number ? c->rounded.line : c->rounded.unquoted_line,
            "a spreadsheet may have dropped the last digits of a number such as 4.00638E+12; write all "
            "digits, or put text in quotes",
            why);
    if (rc == 0 && c->takes & SCHEMA_TAKES_NULL_AS_ZERO)
        rc = cell_refuse(c, c->empty_line ? c->empty_line : c->missing_line,
                         "the cell is empty, but its field is not optional; write 0, false or a constant",
                         why);
    return rc;
}

int sheet_check_cells(const struct sheet *s, struct strbuf *why)
{
    int rc = 0;
    for (int i = 0; rc == 0 && i < s->columns_n; i++)
        if (s->columns[i].name.n) rc = column_check(&s->columns[i], why);
    return rc;
}

void sheet_fini(struct sheet *s)
{
    arena_fini(&s->arena);
    arena_fini(&s->row_arena);
}

bool sheet_column_is_open(const struct sheet_column *c)
{
    return !(c->takes & SCHEMA_TAKES_TEXT) == !(c->takes & SCHEMA_TAKES_OTHER);
}

bool sheet_column_is_text(const struct sheet_column *c)
{
    return sheet_column_is_open(c) ? c->text_line > 0 : c->takes & SCHEMA_TAKES_TEXT;
}

bool sheet_use_as_records(struct sheet *s)
{
    struct sheet_column *key = NULL, *value = NULL;
    for (int i = 0; i < s->columns_n; i++) {
        struct sheet_column *c = &s->columns[i];
        if (!key && cell_is(c->name, "key")) key = c;
        else if (!value && cell_is(c->name, "value")) value = c;
        else if (c->name.n) return false;
    }
    if (!key || !value) return false;
    /* These are fields of the topic's schema. */
    if (key->takes && value->takes &&
        !(slice_eq_cstr(key->name, "key") && slice_eq_cstr(value->name, "value")))
        return false;
    *key = (struct sheet_column){.name = slice_cstr("key"),
                                 .takes = SCHEMA_TAKES_TEXT | SCHEMA_TAKES_NULL,
                                 .is_aligned = key->is_aligned,
                                 .rounded = key->rounded};
    *value = (struct sheet_column){.name = slice_cstr("value"),
                                   .takes = SCHEMA_TAKES_TEXT,
                                   .is_aligned = value->is_aligned,
                                   .rounded = value->rounded};
    return true;
}

static void cell_add(struct strbuf *json, const struct sheet_column *c, struct slice cell,
                     struct slice padded, bool quoted)
{
    bool text = sheet_column_is_text(c);
    if (column_takes_number(c) && cell_is_missing(cell, quoted)) cell.n = padded.n = 0;
    bool parsed =
        c->takes & (SCHEMA_TAKES_NUMERAL | SCHEMA_TAKES_TIME | SCHEMA_TAKES_BASE64 | SCHEMA_TAKES_SYMBOL);
    if (text && !parsed && !c->is_aligned) cell = padded; /* RFC 4180, 2.4 */
    bool null = !cell.n && (c->takes ? c->takes & SCHEMA_TAKES_NULL : !text);
    if (!cell.n && !null && !text) return; /* the schema's default applies */
    if (json->n > 1) strbuf_add_char(json, ',');
    strbuf_add_json(json, c->name);
    strbuf_add_char(json, ':');
    if (null) strbuf_add_cstr(json, "null");
    else if (!text && cell_is(cell, "true")) strbuf_add_cstr(json, "true");
    else if (!text && cell_is(cell, "false")) strbuf_add_cstr(json, "false");
    else if (!text && cell_is_number(cell)) strbuf_add_slice(json, cell);
    else strbuf_add_json(json, cell);
}

bool sheet_next(struct sheet *s, struct strbuf *json)
{
    int n = s->columns ? row_take(s, &s->csv) : 0;
    strbuf_reset(json);
    strbuf_add_char(json, '{');
    for (int i = 0; i < n && i < s->columns_n; i++)
        if (s->columns[i].name.n)
            cell_add(json, &s->columns[i], s->cells[i], s->csv.padded[i], s->csv.quoted[i]);
    strbuf_add_char(json, '}');
    return n > 0;
}
