/* Turns the source's responses into a mirror's changes. Pure: round.c asks, and carries out the results. The
 * source's responses are outside input. All memory comes from plan.arena. */
#ifndef MOLDAU_MIRROR_PLAN_H
#define MOLDAU_MIRROR_PLAN_H

#include "libs/pattern.h"
#include "auth/acl.h"
#include "ctl/mirrors.h"
#include "kp/describe_acls.h"
#include "kp/describe_client_quotas.h"
#include "kp/describe_configs.h"
#include "kp/describe_mirrors.h"
#include "kp/metadata.h"
#include "kp/mirror_status.h"
#include "state/census.h"
#include "state/state.h"

#define TEXT(s) (int)(s).n, (const char *)(s).p

struct plan_partition {
    int32_t source_epoch;
    int64_t source_start, source_end;                          /* as of this round; -1: not known */
    const struct kp_mirror_status_response_progress *progress; /* NULL: no leader has reported it */
};
/* A topic that the mirror should copy, or has a copy of. */
struct plan_topic {
    struct slice name;
    const struct kp_metadata_response_topic *source;           /* NULL: the source does not list it */
    const struct kp_describe_configs_response_result *configs; /* NULL: not read in this round */
    const struct kp_describe_mirrors_response_origin *origin;  /* NULL: the source has not imported it */
    bool exposed; /* a new copy would be open to everyone, and the source may not be */
    /* After plan_match: */
    bool follows; /* the local topic is this mirror's copy of `source` */
    bool owned;   /* it is this mirror's copy, of that topic or of an earlier one */
    struct uuid id;
    struct plan_partition *partitions;
    int32_t partitions_n;
};
struct plan {
    const struct image *im;
    const struct conf *conf;
    struct arena *arena;
    struct slice cluster_id; /* of this cluster */
    struct mirror mirror;    /* valid until the image changes */
    struct slice source_cluster_id;
    bool origins_known;        /* false: the source would not say which of its topics came from here */
    struct plan_topic *topics; /* in the order of their names */
    int topics_n;
    struct plan_topic **by_id; /* the owned ones, after plan_match */
    int owned_n;
    int64_t wall_ms;
    bool sync;          /* a promotion may follow this round */
    bool acls_uncopied; /* so a new copy might lack a denial, or have a revoked right */
    bool defers;        /* a change of an ACL waits for the next round */
    int64_t *revoked;   /* hashes of the copied ACLs that were removed at the source */
    int32_t revoked_n;
    int64_t *copied; /* hashes of the copied ACLs that it still has */
    int32_t copied_n;
    struct plan_position *positions; /* of this cluster's groups */
    int32_t positions_n;
    /* A sentence a line; one that names a topic, other than in an ACL, begins with "Topic NAME". A problem
     * prevents the promotion; a note does not. There may be many details, so they follow the other notes. */
    struct strbuf problems, notes, details;
};
/* Adds a line, unless there are many already. */
void plan_say(struct strbuf *to, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* Adds a difference as a line, between two texts. */
void plan_say_difference(struct strbuf *to, const char *before, const struct state_difference *d,
                         const char *after);
/* Returns an array of n items, which only this function has allocated, with room for one more. */
void *plan_grow(const struct plan *p, void *v, int32_t n, size_t size);
/* Adds a change of a memo to out, unless the memo has this value. Null removes it. */
void plan_memo(struct plan *p, struct slice name, struct slice value, struct kp_alter_mirror_request *out);
/* Completes a request with ACLs, settings or memos. Returns false if it has none. */
bool plan_findings(struct plan *p, struct kp_alter_mirror_request *out);
/* Completes the notes and the problems. */
void plan_notes(struct plan *p);

/* Chooses the topics. Returns false, with a problem, if the response comes from the wrong cluster. */
bool plan_select(struct plan *p, const struct kp_metadata_response *m, const struct pattern *wanted);
struct plan_topic *plan_find(const struct plan *p, struct slice name);
/* Whether the source's topic is a copy of the one that has its name here. */
bool plan_is_related(const struct plan *p, const struct plan_topic *t);
/* Fills out with the changes that bring the local topics up to date. */
void plan_changes(struct plan *p, struct kp_alter_imports_request *out);
/* Relates the topics to the image as it is now. */
void plan_match(struct plan *p);
/* Notes what a broker has reported. */
void plan_progress(struct plan *p, const struct kp_mirror_status_response *r);
/* Whether the source's leader has agreed with the copy's log, so that an offset means the same in both. */
bool plan_is_confirmed(const struct plan_partition *x);
/* Returns the owned topic with this id, or NULL. */
struct plan_topic *plan_find_id(const struct plan *p, struct uuid id);
/* Fills out with the topics that must be stopped for good, and with how current the others are. */
void plan_stops(struct plan *p, struct kp_alter_imports_request *out);
/* Whether the source has a partition that no copy follows, or shows no topic at all, as without a right. */
bool plan_lacks_copies(const struct plan *p);
/* Says in why what keeps the mirror from being promoted now, if anything. Returns a checksum of the source's
 * end offsets. */
int64_t plan_verdict(const struct plan *p, struct strbuf *why);

/* ---- plan_access.c ---- */
/* Fills out's ACLs with those to add and to remove, and names all other differences. With out NULL, it only
 * names them. */
void plan_acls(struct plan *p, const struct kp_describe_acls_response *source, const struct acls *local,
               struct kp_alter_mirror_request *out);
/* Marks the source's topics to which no ACL of either side applies as exposed. */
void plan_unlisted(struct plan *p, const struct kp_describe_acls_response *source, const struct acls *local);
bool plan_acl_is_sound(const struct kp_alter_mirror_request_acl *e);
/* Names the quotas that differ. */
void plan_quotas(struct plan *p, const struct kp_describe_client_quotas_response *source);

/* ---- plan_groups.c ---- */
/* Adds the changes of a group's settings to out. */
void plan_group_settings(struct plan *p, const struct kp_describe_configs_response_result *source,
                         struct kp_alter_mirror_request *out);
/* Notes a position in this cluster. Call plan_positions_sort after the last one. */
void plan_position_add(struct plan *p, const struct kp_mirror_status_response_position *at);
void plan_positions_sort(struct plan *p);
/* Fills out's offsets: the source's, within what the copies have committed, so that no consumer skips.
 * Returns whether the group reads a mirrored topic. */
bool plan_offsets(struct plan *p, const struct census_group *source,
                  struct kp_mirror_status_request_group *out);
/* Afterwards, walks the groups for the positions that the source lacks, and fills out with those that must be
 * lowered. *it starts at 0. */
bool plan_leftovers(struct plan *p, int32_t *it, struct kp_mirror_status_request_group *out);
/* Whether, without this commit, a group stays past unread records that a failback has put in place of others.
 */
bool plan_group_would_skip(struct plan *p, const struct kp_mirror_status_request_group *g);
/* Makes the memos equal to the positions of the share groups among these. Without `complete`, none is
 * removed; without `moves`, only those at the start of their log are replaced. */
void plan_shares(struct plan *p, const struct census_group *groups, int32_t n, bool complete, bool moves,
                 struct kp_alter_mirror_request *out);

#endif
