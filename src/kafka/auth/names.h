/* The names of who comes with a certificate: ssl.principal.mapping.rules (KIP-371, KIP-409).
 *
 *   RULE:^CN=(.*?),.*$/$1/L, DEFAULT      the first that fits the whole distinguished name */
#ifndef MOLDAU_NAMES_H
#define MOLDAU_NAMES_H

#include "base/err.h"
#include "base/strbuf.h"

struct name_rules;
int name_rules_new(const char *text, struct name_rules **out, struct strbuf *why) MUST_USE;
void name_rules_free(struct name_rules *r);
/* rules: NULL is DEFAULT. False: no rule fits, and nobody is let in without a name. */
bool name_rules_apply(const struct name_rules *r, const char *dn, struct strbuf *out);

#endif
