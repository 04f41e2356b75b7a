/* Whether the credential of an open connection still exists. */
#ifndef MOLDAU_API_REVOKED_H
#define MOLDAU_API_REVOKED_H

#include "net/net.h"

struct broker;
struct token;

/* Returns the delegation token with this id if it admits a login now, and otherwise NULL. */
struct token *login_token(struct broker *b, struct slice id);
/* Returns why the connection's login no longer holds, or NULL. A changed secret is no reason. */
const char *login_revoked(struct conn *c);

#endif
