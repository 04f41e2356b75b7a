/* Keeps a node without an authorizer out of a guarded cluster; access/access.h has the rules. */
#ifndef MOLDAU_SERVER_GUARDED_H
#define MOLDAU_SERVER_GUARDED_H

#include "broker/broker.h"

/* Returns ERR_INVALID_CONFIG, with the line to add in why, if access_is_unenforced(a). */
int guarded_check(const struct access *a, struct strbuf *why) MUST_USE;
/* The same for the node's metadata log, which it only reads. Blocks. */
int guarded_check_stored(struct os *os, const struct conf *c, const struct node *node,
                         struct strbuf *why) MUST_USE;

#endif
