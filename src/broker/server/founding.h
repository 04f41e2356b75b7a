/* Decides whether an unformatted node with a single bootstrap server may found a cluster. That address is
 * either the node's own, perhaps behind a proxy, or that of a controller which the node was meant to join. */
#ifndef MOLDAU_FOUNDING_H
#define MOLDAU_FOUNDING_H

#include "conf/conf.h"
#include "os/os.h"

enum founding_doubt { FOUNDING_SURE, FOUNDING_SILENT, FOUNDING_SHARED };

/* Returns true if another server answers at the address. Call it before the node listens. If the address
 * is not recognizably the node's own and nothing answers, it blocks for ten seconds, logs a warning, and sets
 * *doubt. It also sets that, at once, for a name that other nodes might share. */
bool founding_meets_other(struct os *os, const struct conf *c, enum founding_doubt *doubt);
/* Records that doubt, so that the running node goes on watching the address. The container's start-up script
 * does the same. */
int founding_mark(struct os *os, const char *meta_dir, enum founding_doubt doubt,
                  struct strbuf *why) MUST_USE;

#endif
