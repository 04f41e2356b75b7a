/* Comma-separated values (RFC 4180): a field in quotes may hold commas, line ends and "" for a quote. */
#ifndef MOLDAU_CSV_H
#define MOLDAU_CSV_H

#include "base/arena.h"

struct csv {
    struct slice text; /* what is left */
    struct slice row;  /* the last row as it stands there, and its line from 1 on */
    int line, next_line;
    char separator; /* a comma, unless the caller changes it */
    struct slice
        *padded; /* if the caller sets it, this gets the fields too: unquoted ones with their blanks */
    bool *quoted; /* likewise, whether each field has quotes */
};
void csv_init(struct csv *c, struct slice file);
/* The next row that is not blank: how many fields it has, of which the first `max` are kept; 0 at the end.
 * Blanks around fields go. ERR_FORMAT: a quote has no end, or something stands behind it. */
int csv_row(struct csv *c, struct arena *a, struct slice *fields, int max) MUST_USE;

#endif
