/* How this node speaks to other nodes, from the settings of the listeners through which it reaches them. */
#ifndef MOLDAU_PEERS_H
#define MOLDAU_PEERS_H

#include "client/security.h"
#include "conf/conf.h"

/* The consequence of AWS refusing the credentials of a login. */
enum peers_refusal {
    PEERS_UNASKED,
    PEERS_FAILS_FIRST_START, /* a node that has run before only logs it */
    PEERS_FAILS,
};

/* Towards brokers, at inter.broker.listener.name, and towards controllers, at the first of
 * controller.listener.names. NULL: PLAINTEXT. Reads the files that the settings name; blocks. */
int peers_security(struct os *os, const struct conf *c, enum peers_refusal refusal,
                   struct client_security **brokers, struct client_security **controllers,
                   struct strbuf *why) MUST_USE;
/* Whether the metadata log of this node has been written to. Blocks. */
bool node_has_run(struct os *os, const struct conf *c);
/* Appends a line if this is a new controller that would need SCRAM to elect the first leader. Blocks. */
void peers_check_scram(struct os *os, const struct conf *c, struct strbuf *problems, struct strbuf *warnings);
/* Appends a line for each listener of this node that would refuse the mechanism that nodes use there. */
void peers_check_mechanisms(const struct conf *c, struct strbuf *problems);
/* Has new connections use these settings. Any thread. */
void peers_update(const struct conf *c, struct client_security *brokers, struct client_security *controllers);

#endif
