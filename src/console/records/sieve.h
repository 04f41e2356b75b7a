/* The search language (docs/CONSOLE.md). It has no loops, variables or calls.
 *
 *   any  = all {"or" all}       term = "not" term | "(" any ")" | QUOTED | FIELD "exists" | FIELD OP LITERAL
 *   all  = term {"and" term}
 *
 * A search that does not begin like a term is plain text. */
#ifndef MOLDAU_SIEVE_H
#define MOLDAU_SIEVE_H

#include "records/lens.h"

#define SIEVE_BYTES_MAX 2000

struct sieve;
/* NULL, with a sentence in why, if the expression is malformed. An empty one passes every record. */
struct sieve *sieve_new(const char *text, struct strbuf *why);
void sieve_free(struct sieve *s);
bool sieve_passes(struct sieve *s, struct lens *v);
/* The number of records that failed, but could not be decoded or took a regular expression too long. */
int64_t sieve_undecided(const struct sieve *s);

/* Milliseconds since the epoch, or an ISO 8601 date with an optional time and zone (default: UTC). */
bool sieve_time(const char *text, int64_t *ms);

#endif
