/* moldau.protected.topics: which topics it names, and which changes would cost them records. */
#ifndef MOLDAU_CONF_PROTECT_H
#define MOLDAU_CONF_PROTECT_H

#include "conf/conf.h"

#define PROTECTED_TOPICS "moldau.protected.topics"
#define DELETE_INTERNAL_TOPICS "moldau.delete.internal.topics.enable"

/* Returns ERR_INVALID_CONFIG if a pattern could match no topic, as most regular expressions would not. */
int protect_check(const struct conf *c, struct strbuf *why) MUST_USE;
bool protect_has(const struct conf *c, struct slice topic);
bool protect_has_any(const struct conf *c);
/* The same for the file's list alone, which other nodes do not know. */
bool protect_file_has(const struct conf *c, struct slice topic);
bool protect_file_has_any(const struct conf *c);
/* Whether a topic with the second settings deletes records that it keeps with the first. */
bool protect_keeps_less(const struct conf_topic *was, const struct conf_topic *now);

/* Compares two retention limits, of which a negative one is none. */
static inline bool limit_is_lower(int64_t a, int64_t b)
{
    return a >= 0 && (b < 0 || a < b);
}

#endif
