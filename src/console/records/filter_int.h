/* A parsed search: filter_parse.c makes it, and filter.c applies it. */
#ifndef MOLDAU_FILTER_INT_H
#define MOLDAU_FILTER_INT_H

#include "base/date.h"
#include "libs/pattern.h"
#include "records/filter.h"
#include "schema/decimal.h"

enum term_op {
    OP_EQ,
    OP_NE,
    OP_LE,
    OP_GE,
    OP_LT,
    OP_GT,
    OP_MATCHES,
    OP_CONTAINS,
    OP_EXISTS,
    OP_NOT,
    OP_AND,
    OP_OR
};
enum term_field { ON_KEY, ON_VALUE, ON_HEADER, ON_TOPIC, ON_PARTITION, ON_OFFSET, ON_TIME, ON_SIZE, ON_ALL };

struct path_step {
    struct path_step *next;
    const char *name; /* NULL: an index */
    int64_t index;
};
struct term {
    enum term_op op;
    struct term *left, *right; /* of OP_NOT, OP_AND and OP_OR */
    enum term_field field;
    struct path_step *path; /* a header's name is one step */
    const char *literal;
    struct slice text;      /* the literal; if it is a valid JSON string, with its escapes replaced */
    struct slice structure; /* the literal without white space, if = compares with a JSON object or array */
    bool quoted, null, numeric;
    struct decimal number;
    struct date time; /* it has no parts unless the literal is a time */
    struct pattern *pattern;
    struct term *older; /* the list of all terms */
};
struct filter {
    struct arena arena;
    struct term *root, *terms;
    struct strbuf scratch;
    bool unsure; /* the current comparison could not see all that it needed */
    int64_t undecided;
};

#endif
