/* Values of templates, between their reader and walker (template.c) and their functions (template_value.c).
 */
#ifndef MOLDAU_LAG_TEMPLATE_INT_H
#define MOLDAU_LAG_TEMPLATE_INT_H

#include "base/arena.h"
#include "lag/template.h"

enum tv_type {
    TV_NIL,
    TV_TEXT,
    TV_WHOLE,
    TV_UNSIGNED,
    TV_REAL,
    TV_SINGLE, /* a 32-bit real */
    TV_FLAG,
    TV_STATUS,
    TV_TIME,
    TV_LIST,
    TV_MAP,        /* sorted by key */
    TV_NOTICE,     /* . */
    TV_RESULT,     /* .Result */
    TV_PARTITIONS, /* .Result.Partitions: those that are not OK */
    TV_PARTITION,
    TV_COMMIT, /* .Start and .End of a partition */
    TV_LAG,    /* .Lag of a commit */
};
/* Who has written a text. */
enum tv_whose {
    TV_CLIENTS, /* anybody who may use the cluster */
    TV_OWNERS,  /* the monitor's settings */
    TV_TEMPLATES,
};
struct tv {
    enum tv_type type;
    enum tv_whose whose; /* of a text */
    int n;               /* of a list or map */
    union {
        struct slice text;
        int64_t whole; /* also time: milliseconds */
        uint64_t u;
        double real;
        bool flag;
        enum judge_status status;
        const struct tv *list;
        const struct tv_pair *map;
        const struct lag_notice *notice;
        const struct judge_group *result;
        const struct judge_partition *partition;
        const struct lag_commit *commit;
    } u;
};
struct tv_pair {
    struct slice key;
    struct tv value;
};

/* How values have to be written; first for a string of JSON, then for a URL. */
enum tv_escape { TV_PLAIN = 0, TV_JSON = 1, TV_URL = 2, TV_MAIL = 4 };
/* Follows what is written of a template itself: is it JSON, and within a string? */
struct tv_place {
    enum lag_place kind;
    bool begun, json, in_string, behind_backslash;
};
/* One run of a template. */
struct tv_run {
    struct arena *arena;
    const struct lag_notice *notice;
    struct strbuf *why; /* the sentence without a line */
    unsigned escape;    /* of what is being printed, enum tv_escape; 0 while values are reckoned with only */
};

static inline struct tv tv_text(struct slice s)
{
    return (struct tv){.type = TV_TEXT, .u.text = s.p ? s : slice_of("", 0)};
}
static inline struct tv tv_whole(int64_t x)
{
    return (struct tv){.type = TV_WHOLE, .u.whole = x};
}
static inline struct tv tv_unsigned(uint64_t x)
{
    return (struct tv){.type = TV_UNSIGNED, .u.u = x};
}

/* Says why this name cannot be used here; returns false. */
bool tv_refuse(struct tv_run *r, struct slice name, const char *sentence);
bool tv_true(const struct tv *v);
/* -1: it has none. */
int64_t tv_length(const struct tv *v);
/* NULL: the map has no such key. */
const struct tv *tv_map_find(const struct tv *map, struct slice key);
/* .Name of a value; false, with a sentence: it has none. */
bool tv_field(struct tv_run *r, const struct tv *of, struct slice name, struct tv *out);
/* A function's value. args_n is bounded by the reader. */
bool tv_call(struct tv_run *r, struct slice name, const struct tv *args, int args_n, struct tv *out);
bool tv_function_known(struct slice name);
/* As Go's fmt.Print shows it. */
void tv_print(struct strbuf *b, const struct tv *v);
/* The same within other text, where nothing is <nil>. */
void tv_print_inside(struct strbuf *b, const struct tv *v);
/* Text of the template's own has been written. */
void tv_place_follow(struct tv_place *p, struct slice text);
unsigned tv_place_escape(const struct tv_place *p);
/* What tv_print or tv_print_inside gives, escaped. */
void tv_print_escaped(unsigned how, struct strbuf *b, const struct tv *v, bool inside);
/* What is no text cannot do harm by itself, unless it is made of texts. */
enum tv_whose tv_whose(const struct tv *v);
/* notice may be NULL where v is neither it nor its result. */
void tv_print_json(const struct lag_notice *notice, struct strbuf *b, const struct tv *v);
/* In a layout made of Go's reference time, Mon Jan 2 15:04:05 MST 2006; always UTC. */
void tv_print_time(struct strbuf *b, int64_t ms, struct slice layout);
/* The i-th element for range: key is a number or a map's key. False: there is none. */
bool tv_element(const struct tv *of, int *i, struct tv *key, struct tv *value);

#endif
