/* The routes under /health/ of the metrics listener. */
#ifndef MOLDAU_PROBES_H
#define MOLDAU_PROBES_H

#include "server/life.h"
#include "web/web.h"

#define PROBES_ROUTES 3

/* Sets sv->probes and fills in the routes. Call it before the shards run. */
void probes_start(struct server *sv, struct os *zero, struct web_route routes[PROBES_ROUTES]);
/* When the loop of shard 0 ends: answers the probes that wait for the active controller. */
void probes_end(struct probes *p);

#endif
