/* Fills structs from a TOML file, as tables of fields describe. Unknown settings are errors. */
#ifndef MOLDAU_FORM_H
#define MOLDAU_FORM_H

#include "base/toml.h"

enum form_kind {
    FORM_TEXT,     /* const char * */
    FORM_NAME,     /* a text that is not blank */
    FORM_PATH,     /* a text; a relative path starts at the file's directory */
    FORM_FLAG,     /* bool */
    FORM_INT32,    /* from least to most */
    FORM_INT64,    /* likewise */
    FORM_REAL,     /* a finite double */
    FORM_DURATION, /* int64_t, in milliseconds; `least` is in seconds */
    FORM_CHOICE,   /* an enum: the index of one of `choices`, in any letter case */
    FORM_TEXTS,    /* struct form_texts */
    FORM_PAIRS,    /* struct form_texts, with the names and values of a table by turns */
    FORM_SECTION,  /* the caller reads its contents */
    FORM_OTHER,    /* `read` does it */
};

struct form;
/* A table of fields ends with a zeroed one. */
struct form_field {
    const char *name;
    enum form_kind kind;
    size_t at;
    bool required;
    int64_t least, most;        /* both 0: any number */
    const char *const *choices; /* ends with NULL */
    const char *otherwise;      /* a default, for the caller to apply */
    void (*read)(struct form *x, const struct toml *t, void *element);
};
#define FORM_AT(type, member) .at = offsetof(struct type, member)
#define FORM_FIELD(name, type, member, kind, is_required)                                                    \
    {                                                                                                        \
        name, kind, FORM_AT(type, member), .required = is_required                                           \
    }

struct form_texts {
    const char **v; /* ends with NULL */
    size_t n;
};

/* Files in another program's style are read as leniently as that program does. */
enum form_style {
    FORM_MOLDAU,
    FORM_KEDA, /* numbers and flags may be quoted, names may lack their dashes, and a text is a list of one */
    FORM_BURROW, /* likewise for values; also any single value is a text, and a text is a list of its words */
};
struct form {
    struct arena *arena;
    const char *path;
    struct strbuf *why; /* receives "PATH:LINE: sentence" */
    enum form_style style;
    const char *section; /* optional: it is put before each sentence */
    void *owner;         /* for the callbacks */
    int rc;              /* the first error stays */
    bool in_named;       /* private: a section such as [user.NAME] is being read */
};

/* Returns the file's table, or NULL after an error. */
const struct toml *form_parse(struct form *x, struct slice text);
void form_refuse(struct form *x, const struct toml *at, const char *fmt, ...) PRINTF_LIKE(3, 4);
void form_fail(struct form *x, const struct toml *at, const char *subject, const char *problem);
/* Reads one value into the member of `element` that the field names. */
void form_read_value(struct form *x, const struct toml *t, const struct form_field *f, void *element);
void form_read_table(struct form *x, const struct toml *table, const struct form_field *fields,
                     void *element);
/* Returns an array with an element for each named section. Each element begins with its name. */
void *form_read_sections(struct form *x, const struct toml *all, const struct form_field *fields, size_t size,
                         size_t *n, void (*check)(struct form *x, const struct toml *t, void *element));
/* Returns the number of named sections in `all`, which may be NULL. If it has anything else, that is an
 * error, and the number is 0. */
size_t form_count_sections(struct form *x, const struct toml *all);
/* Whether a key of the file is the setting with this name. */
bool form_key_is(const struct form *x, const struct toml *t, const char *name);
/* Refuses a prefix that looks like a pattern, because it would never match. */
void form_check_prefix(struct form *x, const struct toml *t, const char *prefix);

#endif
