/* Turns the source's responses into a mirror's changes. Pure: round.c asks, and carries out the results. The
 * source's responses are outside input. All memory comes from plan.arena. */
#ifndef MOLDAU_MIRROR_PLAN_H
#define MOLDAU_MIRROR_PLAN_H

#include "access/pattern.h"
#include "auth/acl.h"
#include "ctl/mirrors.h"
#include "kp/describe_acls.h"
#include "kp/describe_configs.h"
#include "kp/describe_mirrors.h"
#include "kp/metadata.h"
#include "kp/mirror_status.h"
#include "kp/offset_fetch.h"

struct plan_partition {
    int64_t source_end;                                        /* as of this round; -1: not known */
    const struct kp_mirror_status_response_progress *progress; /* NULL: no leader has reported it */
};
/* A topic that the mirror should copy, or has a copy of. */
struct plan_topic {
    struct slice name;
    const struct kp_metadata_response_topic *source;           /* NULL: the source does not list it */
    const struct kp_describe_configs_response_result *configs; /* NULL: not read in this round */
    const struct kp_describe_mirrors_response_origin *origin;  /* NULL: the source has not imported it */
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
    /* A sentence a line. A problem prevents the promotion; a note does not. */
    struct strbuf problems, notes;
};
/* Adds a line, unless there are many already. */
void plan_say(struct strbuf *to, const char *fmt, ...) PRINTF_LIKE(2, 3);

/* Chooses the topics. Returns false, with a problem, if the response comes from the wrong cluster. */
bool plan_select(struct plan *p, const struct kp_metadata_response *m, const struct pattern *wanted);
struct plan_topic *plan_find(const struct plan *p, struct slice name);
/* Fills out with the changes that bring the local topics up to date. */
void plan_changes(struct plan *p, struct kp_alter_imports_request *out);
/* Relates the topics to the image as it is now. */
void plan_match(struct plan *p);
/* Notes what a broker has reported. */
void plan_progress(struct plan *p, const struct kp_mirror_status_response *r);
/* Fills out with the topics that must be stopped for good. */
void plan_stops(struct plan *p, struct kp_alter_imports_request *out);
/* Fills out's ACLs with those to add and to remove. */
void plan_acls(struct plan *p, const struct kp_describe_acls_response *source, const struct acls *local,
               struct kp_alter_mirror_request *out);
bool plan_acl_is_sound(const struct kp_alter_mirror_request_acl *e);
/* Fills out's offsets: the source's, within what the copies have committed, so that no consumer skips.
 * Returns a checksum of them. */
uint64_t plan_offsets(const struct plan *p, const struct kp_offset_fetch_response *source,
                      struct kp_mirror_status_request_group *out);
/* Says in why what keeps the mirror from being promoted now, if anything. Returns a checksum of the source's
 * end offsets. */
int64_t plan_verdict(const struct plan *p, struct strbuf *why);

#endif
