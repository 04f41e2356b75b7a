/* What a shard knows of who may do what: Kafka's access control lists as the metadata has them.
 *
 * A cluster is *guarded* while its metadata has an ACL, or its nodes have registered as denying by default
 * (ctl/denial.h). A node without an authorizer is never open in a guarded cluster:
 *
 * 1. It does not start if its own copy of the metadata is guarded (server/guarded.c).
 * 2. If it learns that later, it denies every request (api/rights.c), and stops once it has caught up.
 * 3. So that one command cannot stop it, the active controller adds no ACL while it hears from such a node.
 * 4. It registers only once it has caught up, since its registration ends the default denial (server/life.c).
 */
#ifndef MOLDAU_ACCESS_H
#define MOLDAU_ACCESS_H

#include "auth/acl.h"
#include "conf/conf.h"
#include "ctl/image.h"

#define ACCESS_AUTHORIZER_LINE "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"

struct access {
    bool on; /* authorizer.class.name is set */
    struct acls acls;
    struct acls stored; /* as the metadata log had them when the node started */
    bool has_stored;    /* these decide, since the image may lack every ACL until the node has a quorum */
    bool must_deny;     /* it has no authorizer, although the cluster denies by default */
};
/* Returns moldau.iam.cluster.arn, or NULL if it is unset or empty. */
const char *access_cluster_arn(const struct conf *c);
/* ERR_INVALID_CONFIG and a sentence for settings that would not mean what they say. */
int access_check(const struct conf *c, struct strbuf *why) MUST_USE;
void access_init(struct access *a, const struct conf *c, uint64_t seed);
void access_fini(struct access *a);
/* The image's entry with this id came, changed or went. */
void access_changed(struct access *a, const struct image *im, struct slice id);
/* Notes a record of the metadata log that the image gets only once a quorum has confirmed it. im may be NULL.
 */
void access_note_stored(struct access *a, const struct image *im, struct slice record);
/* The image has caught up with a leader, so the stored records are either in it or were never committed. */
void access_forget_stored(struct access *a);
/* Sets must_deny from the registrations in im, for the node with this id and role. */
void access_follow_nodes(struct access *a, const struct image *im, int32_t node_id, bool is_broker);
/* The list that decides. */
const struct acls *access_list(const struct access *a);
/* Whether the cluster is guarded, and this node has no authorizer. */
static inline bool access_is_unenforced(const struct access *a)
{
    return !a->on && (a->must_deny || access_list(a)->by_id.n);
}

/* An AccessControlEntry record, whose strings are a's memory. */
int access_read(struct arena *a, struct slice record, struct acl *out) MUST_USE;

#endif
