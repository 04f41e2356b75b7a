/* Shortens the fetches of a librdkafka consumer that ends by itself, where that is safe. */
#ifndef MOLDAU_CONNECTIONS_BRIEF_WAIT_H
#define MOLDAU_CONNECTIONS_BRIEF_WAIT_H

#include "rk/properties.h"

/* Sets fetch.max.wait.ms to AHEAD_BRIEF_WAIT_MS, unless the user has chosen a wait or a minimum size of
 * responses. It first asks a bootstrap server for its version, and sets nothing if that fails, or needs TLS
 * or a login. */
void brief_wait_set(struct properties *p);

#endif
