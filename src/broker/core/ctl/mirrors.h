/* The definitions of mirrors, in the metadata beside the imports that they own (ctl/imports.h). Pure.
 *
 *   create -> ACTIVE <--pause, resume--> PAUSED
 *                \--promote--> PROMOTED     \--fail over--> FAILED_OVER     any --delete--> (gone)
 *
 * Invariants
 * 1. Only a mirror that is ACTIVE or PAUSED has importing topics or secrets. The last three actions finish
 *    the topics and remove the secrets; a large mirror needs the request several times.
 * 2. The id of a copied ACL begins with mirror_acl_prefix, which no later mirror gets. So the ACLs belong to
 *    the cluster once their mirror has ended. Only a failback, or a mirror whose topics are the cluster's
 * only ones, removes others than its own.
 * 3. A stored password or key is used only with the addresses that came with it. */
#ifndef MOLDAU_CTL_MIRRORS_H
#define MOLDAU_CTL_MIRRORS_H

#include "ctl/imports.h"
#include "kp/alter_mirror.h"

#define MIRROR_OWNER_PREFIX "mirror "
#define MIRROR_NAME_BYTES_MAX 100

/* The slices belong to the image, and end with a zero. */
struct mirror {
    struct slice name, source;
    struct slice topics; /* a regular expression; null means all */
    enum mirror_state state;
    int64_t id;       /* the offset of its creation; 0 if an earlier release stored none */
    int64_t version;  /* changes with the source's address or the login */
    int64_t throttle; /* bytes a second; 0 means no limit */
    int64_t refresh_ms;
    int16_t replication_factor; /* 0 means like the source's */
    bool failback, copy_acls;
    const struct image_configs *stored;
};
/* Returns false if there is none of this name. */
bool mirror_find(const struct image *im, struct slice name, struct mirror *out);
/* Whether a resource of type CTL_RESOURCE_OWN holds a mirror. */
bool mirror_is_resource(struct slice resource);
/* Walks all mirrors; *it starts at 0. */
bool mirror_next(const struct image *im, size_t *it, struct mirror *out);
static inline bool mirror_runs(const struct mirror *m)
{
    return m->state == MIRROR_ACTIVE || m->state == MIRROR_PAUSED;
}
/* Whether it is active, and no registered node keeps it waiting; see imports_check_nodes. */
bool mirror_copies(const struct image *im, const struct mirror *m);
/* Returns the name of the mirror that owns a running import, or null. */
struct slice mirror_of(const struct import *x);
/* Fills the settings and files of out from those that were stored, with memory from a. */
void mirror_login(const struct mirror *m, struct arena *a, struct kp_alter_mirror_request *out);
/* The broker that compares the mirrors with their sources, or -1. */
int32_t mirrors_coordinator(const struct image *im);
/* Whether a source is the name of one in the brokers' files, rather than an address. */
bool mirror_source_is_named(struct slice source);

/* Memos keep what the coordinator has learned of the source, for its successor and for a failover. */
#define MIRROR_MEMO_PREFIX "memo."
#define MIRROR_MEMO_NOTES MIRROR_MEMO_PREFIX "notes"
#define MIRROR_MEMO_GROUP MIRROR_MEMO_PREFIX "group/" /* SETTING/GROUP: the value that was last copied */
#define MIRROR_MEMO_SHARE MIRROR_MEMO_PREFIX "share/" /* TOPIC_ID/PARTITION/GROUP: a start offset */
#define MIRROR_CHANGES_MAX 10000                      /* ACLs, settings of groups, or memos in one request */

/* A copied ACL's id consists of this prefix and a hash of the entry. */
uint64_t mirror_acl_prefix(const struct mirror *m);
bool mirror_acl_is_copied(struct uuid id);
/* Remembers that a user removes an ACL that allows something, so that no mirror brings it back. */
void ctl_note_revoked(struct uuid id, struct ctl_records *rs);
/* Returns the hashes of those ACLs, with memory from a. */
int64_t *mirrors_revoked(const struct image *im, struct arena *a, int32_t *n);

/* The caller has checked the regular expression and the login. Fills out, with memory from a. */
void ctl_alter_mirror(const struct image *im, struct ctl_now *now, const struct kp_alter_mirror_request *q,
                      struct arena *a, struct ctl_records *rs, struct kp_alter_mirror_response *out);

#endif
