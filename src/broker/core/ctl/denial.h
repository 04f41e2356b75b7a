/* Whether a cluster denies what no ACL allows, according to the registrations of its nodes.
 *
 * Each node registers with its own default, as a feature that never has a level in the cluster. So any
 * controller stores it, and a node that goes back to 0.6.0 or to Apache Kafka withdraws it by registering.
 * The default of such a node is unknown. */
#ifndef MOLDAU_CTL_DENIAL_H
#define MOLDAU_CTL_DENIAL_H

#include "ctl/ctl.h"

#define DENIAL_FEATURE "moldau.default.access" /* its highest level is the node's default */
enum denial { DENIAL_UNKNOWN, DENIAL_ADMITS, DENIAL_DENIES };

/* The default in this node's file. */
enum denial denial_in_file(const struct conf *conf);
/* Whether this node needs an authorizer: some node denies by default, and none is known to admit. A node
 * whose own last default is unknown needs none, since an upgrade must not stop it. */
bool denial_binds(const struct image *im, int32_t node_id, bool is_broker);
/* Applies a metadata record if it registers or unregisters a node, which is all that denial_binds reads. */
void denial_note(struct image *im, struct slice record);

#endif
