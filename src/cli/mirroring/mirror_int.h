/* Private to `moldau mirror` and `moldau doctor`. */
#ifndef MOLDAU_ADMIN_MIRROR_INT_H
#define MOLDAU_ADMIN_MIRROR_INT_H

#include "connections/admin.h"
#include "kp/alter_mirror.h"
#include "kp/describe_mirrors.h"
#include "kp/import.h"
#include "kp/mirror_status.h"
#include "state/state.h"

#define MIRROR_TEXT(s) (int)(s).n, (const char *)((s).p ? (s).p : KP_EMPTY.p)

/* ---- mirror_survey.c: memory is the caller's, and failures are in a->why ---- */
/* Describes one mirror, or all if name is NULL, as their coordinator sees them. With sync, the coordinator
 * first compares it with its source; ERR_COORDINATOR_NOT_AVAILABLE then means that it cannot do so yet. */
int mirrors_describe(struct admin *a, const char *name, bool sync,
                     struct kp_describe_mirrors_response *out) MUST_USE;

/* A negative lag is not known. */
struct mirror_lag {
    int64_t records, ms;
};
struct mirror_topic {
    const struct kp_describe_mirrors_response_copy *copy;
    const struct kp_mirror_status_response_progress **partitions; /* NULL where no leader has reported */
    struct mirror_lag lag;
};
struct mirror_survey {
    const struct kp_describe_mirrors_response_description *mirror;
    struct mirror_topic *topics; /* as mirror->copies */
    struct mirror_lag lag;
    struct kp_mirror_status_response *reports; /* of the brokers that have answered */
    int reports_n;
    bool unreported;               /* no leader has reported on some partition */
    struct strbuf problems, notes; /* a sentence a line */
};
/* Asks every broker how far it is. with_transactions adds the groups' offsets too, and needs ALTER. */
int mirror_survey(struct admin *a, const struct kp_describe_mirrors_response_description *mirror,
                  bool with_transactions, struct mirror_survey *out) MUST_USE;
void mirror_survey_fini(struct mirror_survey *s);
struct mirror_lag mirror_lag_of(const struct mirror_survey *s,
                                const struct kp_mirror_status_response_progress *at);

/* ---- mirror_login.c ---- */
/* Puts the login in a client's properties file into q, with the files that it names. Ends the process if
 * brokers could not use it. */
void mirror_login_read(struct arena *a, const char *path, const char *source,
                       struct kp_alter_mirror_request *q);

/* ---- mirror_state.c ---- */
/* Connects to the source. Close `from` also after an error. */
int mirror_source_open(struct admin *from, const struct kp_describe_mirrors_response_description *mirror,
                       const char *source_config) MUST_USE;
/* Gives the share groups the source's start offsets, and prints the exceptions. It reads them from the source
 * if `asks`, and otherwise takes those that the brokers know. It frees a's responses, and with them the
 * survey. */
int mirror_shares_copy(struct admin *a, const struct mirror_survey *s, bool asks,
                       const char *source_config) MUST_USE;
/* Prints how settings, groups, ACLs and quotas differ. Returns false if a cluster fails or partitions are
 * missing. It frees a's responses. */
bool mirror_state_compare(struct admin *a, struct admin *from, const struct mirror_survey *s);

/* ---- mirror_verify.c ---- */
/* Reads the copies and the source, prints what differs, and returns the exit code. */
int mirror_verify(struct admin *a, const struct mirror_survey *s, const char *source_config);

#endif
