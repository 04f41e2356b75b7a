/* What a shard knows of who may do what: Kafka's access control lists as the metadata has them. */
#ifndef MOLDAU_ACCESS_H
#define MOLDAU_ACCESS_H

#include "auth/acl.h"
#include "conf/conf.h"
#include "ctl/image.h"

struct access {
    bool on; /* authorizer.class.name is set; without it everybody may do everything */
    struct acls acls;
    struct acls stored; /* as the metadata log had them when the node started */
    bool has_stored;    /* these decide, since the image may lack every ACL until the node has a quorum */
};
/* Returns moldau.iam.cluster.arn, or NULL if it is unset or empty. */
const char *access_cluster_arn(const struct conf *c);
/* ERR_INVALID_CONFIG and a sentence for settings that would not mean what they say. */
int access_check(const struct conf *c, struct strbuf *why) MUST_USE;
void access_init(struct access *a, const struct conf *c, uint64_t seed);
void access_fini(struct access *a);
/* The image's entry with this id came, changed or went. */
void access_changed(struct access *a, const struct image *im, struct slice id);
/* Notes a record of the metadata log that the image gets only once a quorum has confirmed it. */
void access_note_stored(struct access *a, const struct image *im, struct slice record);
/* The image has caught up with a leader, so the stored records are either in it or were never committed. */
void access_forget_stored(struct access *a);
/* The list that decides. */
const struct acls *access_list(const struct access *a);

/* An AccessControlEntry record, whose strings are a's memory. */
int access_read(struct arena *a, struct slice record, struct acl *out) MUST_USE;

#endif
