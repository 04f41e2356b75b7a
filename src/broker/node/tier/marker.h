/* A store in a directory has a random ID in its marker, and the cluster has the same in a setting. A mount
 * point without its disk has no marker or another ID, so nothing is written to it. All calls block. */
#ifndef MOLDAU_TIER_MARKER_H
#define MOLDAU_TIER_MARKER_H

#include "base/strbuf.h"
#include "os/os.h"

#define TIER_MARKER ".moldau-tiers"

/* Returns ERR_INVALID_CONFIG, with a sentence in why, unless the marker has this ID. */
int tier_marker_check(struct os *os, const char *path, const char *id, struct strbuf *why) MUST_USE;
/* Returns the marker's ID in *id, and first gives it one if it is missing or empty. *id stays as it is while
 * another broker does that, or if the file has some other text. */
int tier_marker_stamp(struct os *os, const char *path, struct uuid *id) MUST_USE;

#endif
