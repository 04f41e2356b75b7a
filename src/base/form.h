/* Fills structs from a TOML file, as tables of fields describe. Unknown settings are errors. */
#ifndef MOLDAU_FORM_H
#define MOLDAU_FORM_H

#include "base/toml.h"

enum form_kind { FORM_TEXT, FORM_PATH, FORM_FLAG, FORM_SECONDS, FORM_TEXTS, FORM_SECTION };
/* A table of fields ends with a zeroed one. The caller reads a section's contents. */
struct form_field {
    const char *name;
    size_t at;
    enum form_kind kind;
    bool required;
};
#define FORM_FIELD(name, type, member, kind, required) {name, offsetof(struct type, member), kind, required}

struct form_texts {
    const char **v;
    size_t n;
};
struct form {
    struct arena *arena;
    const char *path;   /* relative paths start at its directory */
    struct strbuf *why; /* receives "PATH:LINE: sentence" */
    void *owner;        /* for the checks of form_read_sections */
    int rc;             /* the first error stays */
    bool in_named;      /* private: a section such as [user.NAME] is being read */
};

/* Returns the file's table, or NULL after an error. */
const struct toml *form_parse(struct form *x, struct slice text);
void form_fail(struct form *x, const struct toml *at, const char *subject, const char *problem);
void form_read_table(struct form *x, const struct toml *table, const struct form_field *fields, void *to);
/* Returns an array with an element for each named section. Each element begins with its name. */
void *form_read_sections(struct form *x, const struct toml *all, const struct form_field *fields, size_t size,
                         size_t *n, void (*check)(struct form *x, const struct toml *t, void *element));
/* Refuses a prefix that looks like a pattern, because it would never match. */
void form_check_prefix(struct form *x, const struct toml *t, const char *prefix);

#endif
