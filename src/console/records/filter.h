/* The search language (docs/RECORDS.md). It has no loops, variables or calls.
 *
 *   any  = all {"or" all}       term = "not" term | "(" any ")" | QUOTED | FIELD "exists" | FIELD OP LITERAL
 *   all  = term {"and" term}
 *
 * A search that does not begin like a term is plain text. */
#ifndef MOLDAU_FILTER_H
#define MOLDAU_FILTER_H

#include "records/record_view.h"

#define FILTER_BYTES_MAX 2000

struct filter;
/* NULL, with a sentence in why, if the expression is malformed. An empty one passes every record. */
struct filter *filter_new(const char *text, struct strbuf *why);
void filter_free(struct filter *s);
bool filter_passes(struct filter *s, struct record_view *v);
/* The number of records for which the search could not be decided. */
int64_t filter_undecided(const struct filter *s);

/* Milliseconds since the epoch, or an ISO 8601 date with an optional time and zone (default: UTC). */
bool filter_time(const char *text, int64_t *ms);

#endif
