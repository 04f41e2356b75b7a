/* A CSV file whose first row names the columns, read as one JSON object for each further row. */
#ifndef MOLDAU_SHEET_H
#define MOLDAU_SHEET_H

#include "base/csv.h"
#include "base/strbuf.h"

#define SHEET_COLUMNS_MAX 2000

struct sheet_column {
    struct slice name; /* empty for a column that is left out */
    unsigned takes;    /* as schema_field_takes; the caller may set it */
    int text_line;     /* of the first cell that is neither a number nor a boolean; 0 if there is none */
    bool has_digits;   /* some cell is a number, or one with separators such as 12,5 */
    bool is_aligned;   /* blanks surround its name, so those around its cells are layout too */
    bool has_values;   /* some cell is a number or a boolean */
    bool has_fraction; /* some cell shows that its point is a decimal point */
    bool has_whole;    /* some cell is a number without a point */
    bool has_non_year; /* some cell is not a year */
    /* The lines of the first cells that may not mean what they are read as; 0 if there is none. */
    int empty_line, missing_line; /* the second is R's NA */
    struct sheet_doubt {
        int line, unquoted_line;
    } thousands, /* 1.500 where points may group digits */
        rounded; /* 4.00638E+12 */
};
struct sheet {
    struct csv csv; /* its line is that of the last row */
    struct arena arena, row_arena;
    struct sheet_column *columns;
    struct slice *cells;
    int columns_n;
    /* pandas and R write a first column without a name. */
    enum { SHEET_NO_INDEX, SHEET_ROW_NUMBERS, SHEET_INDEX } index;
    bool has_decimal_comma;
    int64_t rows_n, first_row_number;
};

#define SHEET_INDEX_NAME "index"

/* Reads the names and checks all rows. With a separator of 0, the file must leave no doubt about it, unless
 * `preferred` divides its first row. sheet_fini follows in any case. */
int sheet_init(struct sheet *s, struct slice text, char separator, char preferred,
               struct strbuf *why) MUST_USE;
/* Refuses cells that may mean something else than they would be read as. Call it when `takes` is set. */
int sheet_check_cells(const struct sheet *s, struct strbuf *why) MUST_USE;
/* Takes one of , ; | or "tab". */
bool sheet_separator_parse(const char *name, char *out);
/* Such as "commas". */
const char *sheet_separator_name(char separator);
void sheet_fini(struct sheet *s);
/* Whether the cells decide between text and other values, because the schema does not. */
bool sheet_column_is_open(const struct sheet_column *c);
bool sheet_column_is_text(const struct sheet_column *c);
/* If the only columns are key and value, in either case, this makes the rows records and returns true. */
bool sheet_use_as_records(struct sheet *s);
/* Replaces the contents of json with the next row. Returns false at the end. */
bool sheet_next(struct sheet *s, struct strbuf *json);

#endif
