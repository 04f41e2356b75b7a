/* Everything in a point besides the records: reading it from a cluster (state_read.c), and writing it to one
 * (state_write.c). Calls block, retry while the cluster recovers, and leave their reason in the admin's
 * `why`. */
#ifndef MOLDAU_COPIES_STATE_H
#define MOLDAU_COPIES_STATE_H

#include "copies/shared.h"
#include "state/census.h"
#include "state/listing.h"
#include "state/state.h"

/* The metadata of the offsets that a backup commits for itself begins like this, and goes on with "TIME URL".
 */
#define STATE_BACKUP_MARK "moldau backup "

/* What a cluster may withhold, for state_omits. */
#define STATE_ACLS "ACLs"
#define STATE_QUOTAS "quotas"
#define STATE_POSITIONS "the offsets of some groups"
#define STATE_GROUP_SETTINGS "the settings of some groups"
#define STATE_UNUSED_GROUPS "the settings of groups that have never run"
#define STATE_DOUBTED_GROUPS "perhaps some groups"
#define STATE_HIDDEN_GROUPS "the groups of any broker that is down"
bool state_omits(const struct kp_backup_point *point, const char *what);

/* Carries out a census, whose results last until cluster_forget. It sets the arena and the cluster. */
int state_census(struct admin *a, struct census *c) MUST_USE;
/* Replaces a->why with "WHAT: reason", and returns the result's error. */
int state_refused(struct admin *a, struct census_result result, const char *what);
#define STATE_UNLISTED "not all groups can be listed"

/* These fill the point, whose topics are known, from the arena. What the cluster does not reveal is added to
 * its omissions. After ERR_TOPIC_AUTHORIZATION_FAILED, all other topics have their settings. */
int state_read_settings(struct admin *a, struct kp_backup_point *point, struct arena *arena) MUST_USE;
int state_read_access(struct admin *a, struct kp_backup_point *point, struct arena *arena) MUST_USE;
/* The groups are sorted by name, and have only positions in the point's topics. */
int state_read_groups(struct admin *a, struct kp_backup_point *point, struct arena *arena) MUST_USE;

enum state_access state_read_default_access(struct admin *a);
/* Returns its default.replication.factor, or 3 if the login may not read that. */
int32_t state_read_default_replicas(struct admin *a);

int state_write_acls(struct admin *a, const struct kp_backup_point *point) MUST_USE;
int state_write_quotas(struct admin *a, const struct kp_backup_point *point) MUST_USE;
/* A null value removes the setting. */
int state_write_topic_settings(struct admin *a, const struct kp_backup_point_topic *topic,
                               bool validate_only) MUST_USE;
/* Writes its settings and positions. Returns ERR_NON_EMPTY_GROUP if the group has members. */
int state_write_group(struct admin *a, const struct kp_backup_point_group *group) MUST_USE;

/* These ask whether the cluster would accept a change, and make none. */
int state_check_acls(struct admin *a) MUST_USE;
int state_check_quotas(struct admin *a, const struct kp_backup_point *point) MUST_USE;
int state_check_group_setting(struct admin *a, struct slice group,
                              struct kp_backup_point_setting setting) MUST_USE;
/* Checks only the login's rights. */
int state_check_positions(struct admin *a, const struct kp_backup_point_group *group) MUST_USE;

/* These overlap the requests of a loop that checks or writes each of the point's groups, and which
 * caller_prefetch_end must follow. A group may so be written although an earlier one fails. */
void state_prefetch_group_checks(struct admin *a, const struct kp_backup_point *point);
void state_prefetch_group_writes(struct admin *a, const struct kp_backup_point *point);

#endif
