/* Regular expressions that choose groups, in the syntax of Burrow's (RE2): no look-around, no back
 * references, and no text on which a match takes long. */
#ifndef MOLDAU_LAG_PATTERN_H
#define MOLDAU_LAG_PATTERN_H

#include "base/strbuf.h"

struct lag_pattern;
/* NULL, with a sentence in why: it is not a regular expression. */
struct lag_pattern *lag_pattern_new(const char *text, struct strbuf *why);
void lag_pattern_free(struct lag_pattern *p);
/* Anywhere in the text, unless it has anchors. */
bool lag_pattern_in(const struct lag_pattern *p, struct slice text);

struct lag_lists {
    struct lag_pattern *allow, *deny; /* NULL: none */
};
/* A lag_wants_cb: in the allowlist, if there is one, and not in the denylist. */
bool lag_lists_want(const void *lists, struct slice group);
void lag_lists_fini(struct lag_lists *l);

#endif
