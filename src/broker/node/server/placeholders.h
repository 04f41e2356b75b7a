/* Resolves the placeholders in a node's settings, each by itself, so that a broken one holds back no other.
 * A PLAIN user whose password has been deleted from its provider is a removed user, and not a fault. */
#ifndef MOLDAU_SERVER_PLACEHOLDERS_H
#define MOLDAU_SERVER_PLACEHOLDERS_H

#include "auth/providers.h"
#include "base/map.h"

/* Starts zeroed. The texts have a line for each placeholder, and the caller resets them. */
struct placeholders {
    struct map last_values;
    struct strbuf kept;    /* these have failed, and keep their last value */
    struct strbuf removed; /* these were users' passwords */
};
void placeholders_fini(struct placeholders *all);
/* The callback for providers_resolve_each, whose arg is a struct placeholders. */
void placeholders_review(void *arg, struct provided *p);

#endif
