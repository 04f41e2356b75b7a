/* A guard is a setting for logins, rights, TLS, retention or replicas. A line that seems to set one must not
 * be ignored. These checks apply to files and to requests, but never to values that are already stored. */
#ifndef MOLDAU_CONF_GUARD_H
#define MOLDAU_CONF_GUARD_H

#include "conf/conf.h"

/* Returns true if the name is no setting but resembles a guard, and appends the rest of a sentence about it.
 * Unless env_prefix is NULL, that sentence spells settings as variables with this prefix. */
bool conf_guard_is_missed(struct slice name, const char *env_prefix, struct strbuf *why);
/* Returns true, and appends a sentence, if a listener's prefix keeps this setting from having an effect on
 * the node. c has been finished. */
bool conf_prefix_is_ignored(const struct conf *c, struct slice name, struct strbuf *why);
/* Returns ERR_INVALID_CONFIG, with a sentence in why, if a guard with this name and value would be ignored. c
 * has the listeners of the node concerned, or is NULL if they are unknown. */
int conf_guard_check(const struct conf *c, struct slice name, struct slice value,
                     struct strbuf *why) MUST_USE;

#endif
