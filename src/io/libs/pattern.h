/* Regular expressions that clients send, matched without backtracking and within a bound: nobody can make one
 * that holds the loop. PCRE2 is loaded when the first comes. */
#ifndef MOLDAU_PATTERN_H
#define MOLDAU_PATTERN_H

#include "base/err.h"

struct pattern;
/* ERR_INVALID_REGULAR_EXPRESSION; ERR_UNKNOWN_SERVER_ERROR: there is no library. */
int pattern_new(struct slice text, struct pattern **out) MUST_USE;
void pattern_free(struct pattern *p);
/* The whole of it. What takes more steps than the bound does not fit. */
bool pattern_fits(const struct pattern *p, struct slice text);

#endif
