/* The users that Kerberos' principals are: sasl.kerberos.principal.to.local.rules.
 *
 *   RULE:[2:$1](kafka.*)s/^kafka//L, DEFAULT
 *
 * Of a principal with two parts its first one ($0 is the realm), if all of that fits kafka.*, with the first
 * place that fits ^kafka replaced by nothing, in lower case; and behind it the first part of whoever is of
 * the default realm. g behind the replacement replaces every place, U is upper case. The first rule that fits
 * counts. */
#ifndef MOLDAU_LOCAL_NAMES_H
#define MOLDAU_LOCAL_NAMES_H

#include "base/err.h"
#include "base/strbuf.h"

struct local_names;
/* realm: the default one, copied. */
int local_names_new(const char *rules, const char *realm, struct local_names **out,
                    struct strbuf *why) MUST_USE;
void local_names_free(struct local_names *n);
/* principal: part[/part][@REALM]. False, and why: it has no name here. */
bool local_names_apply(const struct local_names *n, struct slice principal, struct strbuf *out,
                       struct strbuf *why);

#endif
