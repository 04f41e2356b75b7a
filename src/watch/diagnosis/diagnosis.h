/* Why a group is behind or stuck, and what to change. A pure core: the facts about a group go in, and
 * findings come out. The facts that take more than one sample come from progress.h. */
#ifndef MOLDAU_DIAGNOSIS_H
#define MOLDAU_DIAGNOSIS_H

#include "base/arena.h"

struct diagnosis_member {
    struct slice id, client_id, host;
};
struct diagnosis_partition {
    struct slice topic;
    int32_t partition;
    int64_t start, end;                   /* -1: unknown */
    int64_t committed;                    /* -1: none */
    const struct diagnosis_member *owner; /* one of the group's members; NULL: none */
    bool at_risk;                         /* retention is about to delete unread records */
    /* ---- from progress_fill ---- */
    int64_t arrived, done; /* records during the group's `seconds` */
    int64_t stalled_ms;    /* for so long it has had its owner, unread records and the same offset */
    int64_t waited_ms;     /* the same, with any owner or none */
    int64_t age_ms;        /* the last committed record arrived at most so long ago; INT64_MAX: unknown */
    int64_t left;          /* records that were already waiting, and that its last commit did not cover */
    int64_t commit_ms;     /* how long records waited for that commit, if it left none; otherwise 0 */
    int32_t dropouts;      /* recent owners in a row that left the group without a commit */
    int32_t departures;    /* the same, including those that committed other partitions */
    bool passed_over;      /* the last of those committed records that arrived after the first had left */
};
struct diagnosis_group {
    const char *unknown; /* why nothing can be said about the group; NULL: the facts are current */
    const char *partial; /* why some partitions could not be measured; may be NULL */
    struct slice name, state;
    bool share;
    int32_t epoch; /* 0 in a classic group */
    const struct diagnosis_member *members;
    int32_t members_n, busy;       /* busy: the members that have a partition */
    struct diagnosis_partition *v; /* a topic's partitions are adjacent */
    int32_t n;
    int64_t patience_ms;  /* a shorter stall or trend is not reported */
    int64_t retention_ms; /* of committed offsets; 0: unknown */
    int64_t unused_ms;    /* the most of that time that may have passed; 0: unknown */
    /* ---- from progress_fill ---- */
    double seconds;
    struct diagnosis_trend {
        double seconds, arrived, done; /* from one commit to the last one; 0 seconds: unknown */
    } trend;
    bool standalone; /* it has no members, but its offsets advance */
};

/* The records that may be unread. Without a commit, these are all of them. */
static inline int64_t diagnosis_unread(const struct diagnosis_partition *p)
{
    int64_t from = p->committed >= 0 ? p->committed : p->start;
    return from >= 0 && p->end > from ? p->end - from : 0;
}

/* Returns true for the groups in which `moldau records --send-back` keeps its place. */
bool diagnosis_is_send_back(struct slice group);

enum diagnosis_level {
    DIAGNOSIS_DETAIL, /* also true of many healthy groups */
    DIAGNOSIS_NOTE,
    DIAGNOSIS_WARNING,
    DIAGNOSIS_ERROR,
};
struct diagnosis_finding {
    enum diagnosis_level level;
    const char *title;            /* a few words, for a list */
    const char *problem, *remedy; /* sentences; the remedy may be empty */
};
#define DIAGNOSIS_FINDINGS_MAX 16
struct diagnosis {
    struct diagnosis_finding v[DIAGNOSIS_FINDINGS_MAX]; /* the most serious first */
    int n;
    struct arena *arena;
};
/* Takes time in proportion to the partitions. The problems are written into the arena; without one they are
 * NULL, which is enough for a list. */
void diagnosis_run(const struct diagnosis_group *g, struct arena *arena, struct diagnosis *out);

#endif
