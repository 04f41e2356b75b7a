/* A cluster's state besides its records: topics with their effective settings, groups with their positions
 * and settings, ACLs and quotas. Backups, restores and mirrors all take from here what a copy must have, and
 * how it differs from its source. Pure.
 *
 * The description is a kp_backup_point, so a backup stores it as it is. */
#ifndef MOLDAU_STATE_STATE_H
#define MOLDAU_STATE_STATE_H

#include "kp/backup_point.h"
#include "kp/describe_acls.h"
#include "kp/describe_client_quotas.h"
#include "kp/describe_configs.h"

enum { STATE_RESOURCE_TOPIC = 2, STATE_RESOURCE_BROKER = 4, STATE_RESOURCE_GROUP = 32 };

/* ---- what a copy has ---- */
/* False for the topics that a cluster keeps for itself. `named` says that the user's pattern selects it. */
bool state_topic_is_copied(struct slice name, bool is_internal, bool named);
/* A mirror without a pattern also leaves out all names that start with "__". */
bool state_topic_is_mirrored(struct slice name, bool is_internal, bool named);

/* Whether Kafka Streams deletes the topic's records as soon as it has read them. */
bool state_topic_is_transient(struct slice name);

enum state_setting_kind {
    STATE_SETTING_PLAIN,   /* copied if the topic or group has it as its own */
    STATE_SETTING_SHAPING, /* decides which records are kept, accepted or delivered, so its effective value is
                              copied, wherever that comes from */
    STATE_SETTING_MINIMUM, /* min.insync.replicas. Its effective value is copied where that raises it */
    STATE_SETTING_STORAGE, /* concerns a cluster's replicas and tiers. A restore copies it; a mirror does not
                            */
    STATE_SETTING_LOCAL,   /* names brokers, and is never copied */
};
enum state_setting_kind state_setting_kind(struct slice name);

/* Whether the cluster's default, in place of this setting, might delete copied records. */
bool state_setting_keeps_records(struct slice name);

/* The access to a resource without ACLs. Apache Kafka hides the value of allow.everyone.if.no.acl.found.
 * Backups store these numbers. */
enum state_access {
    STATE_ACCESS_UNKNOWN,
    STATE_ACCESS_NO_AUTHORIZER,
    STATE_ACCESS_OPEN,
    STATE_ACCESS_CLOSED
};
/* Makes the request for the settings of a broker that tell it. */
struct kp_describe_configs_request *state_access_request(int32_t node, struct arena *a);
enum state_access state_access_of(const struct kp_describe_configs_response *r);
/* Whether a cluster would let everyone use what its source did not. If the source does not tell, that is
 * judged by each topic: is_listed says that the cluster has an ACL for it. */
bool state_access_exposes(enum state_access source, enum state_access copy, bool is_listed);

#define STATE_MINIMUM "min.insync.replicas"
/* Whether the difference is only that the copy has a higher min.insync.replicas. */
struct state_difference;
bool state_copy_is_stricter(const struct state_difference *d);

/* Returns a null slice if the setting is not among them. */
struct slice state_setting(const struct kp_backup_point_setting *v, int32_t n, const char *name);
int64_t state_setting_number(const struct kp_backup_point_setting *v, int32_t n, const char *name,
                             int64_t otherwise);
/* Whether cleanup.policy includes "compact" or "delete". */
bool state_has_policy(const struct kp_backup_point_setting *v, int32_t n, const char *policy);

/* ---- describing a cluster; the results are copies in the arena ---- */
/* Returns the number of settings: a topic's or group's own, and the inherited ones that are copied. Sets
 * *hidden if the cluster withholds the value of an own one. */
int32_t state_settings_of(const struct kp_describe_configs_response_result *from, struct arena *a,
                          struct kp_backup_point_setting **out, bool *hidden);
void state_acls_of(const struct kp_describe_acls_response *from, struct arena *a,
                   struct kp_backup_point *out);
void state_quotas_of(const struct kp_describe_client_quotas_response *from, struct arena *a,
                     struct kp_backup_point *out);

/* Adds groups, or parts of them, and leaves the groups sorted. A later position replaces an earlier one, and
 * a later list of settings an earlier one. The texts are borrowed. */
void state_groups_overlay(struct kp_backup_point *s, const struct kp_backup_point_group *v, int n,
                          struct arena *a);

/* Orders for qsort and bsearch. */
int state_topic_order(const void *a, const void *b);
int state_group_order(const void *a, const void *b);
int state_position_order(const void *a, const void *b);
int state_acl_order(const void *a, const void *b);
/* These need a sorted state, and return NULL for an unknown name. */
struct kp_backup_point_topic *state_topic(const struct kp_backup_point *s, struct slice name);
struct kp_backup_point_group *state_group(const struct kp_backup_point *s, struct slice name);

/* Returns the first of the sorted names of topics that an ACL applies to, or NULL. */
const struct slice *state_acl_first_topic(const struct kp_backup_point_acl *acl, const struct slice *names,
                                          int32_t n);
void state_names_sort(struct slice *names, int32_t n);

/* ---- comparing ---- */
enum state_subject {
    STATE_TOPIC, /* one side lacks it, or has another number of partitions */
    STATE_TOPIC_SETTING,
    STATE_GROUP_SETTING,
    STATE_POSITION,
    STATE_ACL,
    STATE_QUOTA,
};
/* The member that the subject names. It is NULL on the side that lacks the item. */
union state_item {
    const void *any;
    const struct kp_backup_point_topic *topic;
    const struct kp_backup_point_setting *setting;
    const struct kp_backup_point_position *position;
    const struct kp_backup_point_acl *acl;
    const struct kp_backup_point_quota *quota;
};
struct state_difference {
    enum state_subject subject;
    struct slice name; /* of the topic or group */
    union state_item source, copy;
};
typedef void state_difference_cb(void *arg, const struct state_difference *d);
/* Sorts both states, and calls back for each difference; those of one topic or group come together. A setting
 * differs by its value, whether it is inherited or not. Local settings are skipped, and so is one that the
 * source lacks and the copy only inherits. */
void state_compare(struct kp_backup_point *source, struct kp_backup_point *copy, state_difference_cb *cb,
                   void *arg);
/* Appends a printable sentence without its full stop, such as "topic t is missing". */
void state_difference_print(const struct state_difference *d, struct strbuf *out);

#endif
