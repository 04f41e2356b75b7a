/* Mirrors: this cluster follows another Kafka cluster, with the same offsets (docs/MIRRORING.md, KIP-1279).
 *
 *   each shard:       link.c    a mirror's login and clients
 *                     copy.c    the leaders of mirrored partitions fetch from the source, as consumers
 *   each broker:      status.c  tells how far they are, and commits the groups' offsets
 *   the coordinator:  round.c   compares topics, settings, ACLs and groups with the source; plan.c decides
 *
 * All that must last is in the metadata (ctl/mirrors.h) and the logs, so any broker can take over any part.
 */
#ifndef MOLDAU_MIRROR_H
#define MOLDAU_MIRROR_H

#include "broker/broker.h"
#include "kp/alter_mirror.h"
#include "kp/describe_mirrors.h"
#include "kp/mirror_status.h"

/* Called once a shard serves, and when a mirror's definition changes. Without a mirror it keeps nothing. */
void mirrors_start(struct broker *b);
/* Called when the metadata or the role of a partition has changed. */
void mirrors_changed(struct broker *b);
/* Closes the connections; call it at the end of the shard's loop. */
void mirrors_stop(struct broker *b);
/* Call it after the pool and the controller have ended. */
void mirrors_free(struct broker *b);
/* Removes the key stores that a crash has left. Call it once, before any shard runs. */
void mirrors_remove_leftovers(struct broker *b);

/* Checks the address, regular expression, login and ACLs in a request. A login may name only files that come
 * with it. Returns ERR_INVALID_CONFIG with why, which never quotes a secret. */
int mirror_check(const struct kp_alter_mirror_request *q, struct strbuf *why) MUST_USE;
/* Loads the login of each source that the broker's file names, and adds a line for each that fails. It
 * reads files, but sends no request. */
void mirror_sources_check(struct os *os, const struct conf *c, struct strbuf *problems);

/* A MirrorStatus request that this broker answers. The caller owns it, and leaves it and the arena alone
 * until done runs on the caller's shard. */
struct mirror_query {
    const struct kp_mirror_status_request *in;
    struct kp_mirror_status_response out;
    struct arena *arena;
    void (*done)(struct mirror_query *q);
    /* private */
    struct os_msg msg;
    struct broker *home;
    int32_t partitions_cap, transactions_cap, positions_cap;
    struct mirror_commit *commits;
    int waiting;
};
void mirror_query(struct broker *b, struct mirror_query *q);
/* Frees what a query holds that a stop has interrupted. */
void mirror_query_fini(struct mirror_query *q);

/* A DescribeMirrors request, likewise. */
struct mirror_description {
    const struct kp_describe_mirrors_request *in;
    struct kp_describe_mirrors_response out;
    struct arena *arena;
    void (*done)(struct mirror_description *d);
    /* private */
    struct os_msg msg;
    struct list link;
    uint64_t rounds_before; /* of the mirror, which had started when this arrived */
    int home;
};
void mirror_describe(struct broker *b, struct mirror_description *d);

#endif
