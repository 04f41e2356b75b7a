/* How many copies records get where no topic says: default.replication.factor and min.insync.replicas.
 *
 * A node tells the controller what its file says through two features of its registration. They never have a
 * level in the cluster, so Apache Kafka's controllers just store them. */
#ifndef MOLDAU_CTL_COPIES_H
#define MOLDAU_CTL_COPIES_H

#include "ctl/ctl.h"

#define COPIES_BROKER_FEATURE "moldau.broker.role"          /* the node has that role */
#define COPIES_MINIMUM_FEATURE "moldau.min.insync.replicas" /* its highest level is the file's value */

/* The replication factor of a topic that names none. */
int32_t copies_default(const struct image *im, const struct conf *conf);
/* Whether that factor is to grow once this voter has registered as a broker. */
bool copies_await(const struct image *im, const struct conf *conf, int32_t voter);

/* The minimum in this node's file, or 0. */
int16_t copies_in_file(const struct conf *conf);
/* Stores the minimum of a new cluster. elr: it has eligible replicas, which depend on one number for all
 * brokers (KIP-966). */
void copies_found(const struct conf *conf, int32_t voters_n, bool elr, struct ctl_records *rs);
/* Raises the stored minimum to the one with which a node registers, unless the node's last registration had
 * the same. So a minimum that was lowered at run time outlasts restarts. */
void copies_raise(const struct image *im, int32_t node_id, int32_t minimum, struct ctl_records *rs);

#endif
