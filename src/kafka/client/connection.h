/* Describes a client's connection to a node. */
#ifndef MOLDAU_CLIENT_CONNECTION_H
#define MOLDAU_CLIENT_CONNECTION_H

#include "client/client.h"

/* Returns a number that is new for each connection to a node, or 0 if there has been none. If it changes
 * between two calls, the server may have restarted. */
int64_t client_connection_id(const struct client *c, int32_t node);
/* Returns whether round trips take so long that only large responses fill the link. Otherwise those just cost
 * memory and cache. False without a connection. */
bool client_is_distant(const struct client *c, int32_t node);

#endif
