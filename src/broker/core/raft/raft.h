/* The metadata quorum as a pure core (KRaft: KIP-595, 630, 853, 996): raft_step(state, event) gives effects.
 * It decides as Apache Kafka 4.3 does, on its wire, so that both may be nodes of one quorum. No clock, no
 * I/O.
 *
 *               election timeout              majority of pre-votes            majority of votes
 *   UNATTACHED ------------------> PROSPECTIVE ------------------> CANDIDATE ------------------> LEADER
 *     ^   \--a leader--> FOLLOWER --fetch timeout--^                                                |
 *     +---- a higher epoch, from anywhere                 RESIGNED <--- told to, or nobody fetches--+
 *
 * Who is not among the voters is an observer: only UNATTACHED and FOLLOWER. A controller that is asked for
 * its vote gives it all the same, for its log may lack the record that made it a voter. The only voter leads
 * after RAFT_START, without a message and without waiting.
 *
 * Requests and answers are the same structs whether they come or go; the caller knows the wire, the cluster's
 * id, the topic and the connections. It carries the effects of a step out in the order of the struct's
 * fields, all of them before those of the next step. In particular no answer and no request leaves before the
 * election that came with it or earlier is on the disk. */
#ifndef MOLDAU_RAFT_H
#define MOLDAU_RAFT_H

#include "base/arena.h"
#include "base/list.h"

/* ---- shapes ---- */

/* A replica: node id and the id of its metadata log directory; zero: not told, which fits any. */
struct raft_key {
    int32_t id; /* -1: nobody */
    struct uuid dir;
};
/* The end of a log or of an epoch in it: the offset behind the last record, and that record's epoch. */
struct raft_point {
    int64_t offset; /* -1: there is none */
    int32_t epoch;
};
static inline bool raft_point_reaches(struct raft_point a, struct raft_point b)
{
    return a.epoch != b.epoch ? a.epoch > b.epoch : a.offset >= b.offset;
}
/* Only a recovery raises the epoch this far. A working quorum answers such a request with INVALID_REQUEST. */
#define RAFT_LEAP_MIN 500000
static inline bool raft_epoch_leaps(int32_t from, int32_t to)
{
    return (int64_t)to - from >= RAFT_LEAP_MIN;
}
struct raft_endpoint {
    struct slice name, host; /* name: of the listener */
    uint16_t port;
};
struct raft_voter {
    struct raft_key key;
    const struct raft_endpoint *endpoints;
    int32_t endpoints_n;
    int16_t version_min, version_max; /* of kraft.version */
};
struct raft_voters {
    const struct raft_voter *v; /* each id once */
    int32_t n;
};
/* The quorum-state file. */
struct raft_election {
    int32_t epoch;
    int32_t leader_id;     /* -1: not known */
    struct raft_key voted; /* id -1: nobody */
    bool catching_up;      /* the log began empty, and has not reached a leader's high watermark yet */
};

struct raft_conf {
    struct raft_voter self;    /* endpoints: its controller listeners; none: a broker, which never votes */
    struct raft_voters voters; /* controller.quorum.voters; they count until the log names others */
    int32_t bootstrap_n;       /* how many controller.quorum.bootstrap.servers there are to ask */
    bool auto_join;            /* controller.quorum.auto.join.enable */
    int32_t election_timeout_ms, election_backoff_max_ms, fetch_timeout_ms; /* controller.quorum.* */
    int32_t request_timeout_ms, retry_backoff_ms;
    uint64_t seed; /* of the jitter; another for each node */
    /* The log had committed records up to here before this start. Only a node that has them gets its vote. */
    struct raft_point commit_mark;
};

/* What the core asks about the metadata log, at any time within a step. A log is what was appended, on the
 * disk or not. */
struct raft_log {
    void *arg;
    struct raft_point (*end)(void *arg); /* {0, 0}: empty, and no snapshot */
    /* Where the largest epoch of its records that is not above this one ends, and its number; offset -1:
     * there is none. */
    struct raft_point (*end_of_epoch)(void *arg, int32_t epoch);
    int64_t (*start)(void *arg);
    /* Whole ones, offset -1: none. bootstrap.checkpoint is no snapshot here. */
    struct raft_point (*first_snapshot)(void *arg);
    struct raft_point (*last_snapshot)(void *arg);
};

/* ---- requests and answers ---- */

enum raft_api {
    RAFT_VOTE,
    RAFT_BEGIN_QUORUM_EPOCH,
    RAFT_END_QUORUM_EPOCH,
    RAFT_FETCH,
    RAFT_FETCH_SNAPSHOT,
    RAFT_ADD_VOTER,
    RAFT_REMOVE_VOTER,
    RAFT_UPDATE_VOTER,
    RAFT_API_VERSIONS, /* only asked: which versions of kraft.version somebody speaks */
    RAFT_UPGRADE, /* of the leader, by its own node: the log names the voters from now on (kraft.version 1) */
    RAFT_APIS_N,
};
#define RAFT_VOTER_IDS_MAX 16
struct raft_request {
    enum raft_api api;
    int32_t epoch;        /* as the sender knows it; -1 where the request has none */
    struct raft_key from; /* candidate, leader or replica that asks; id -1: the request has none */
    struct raft_key to;   /* the voter that is meant (VOTE, BEGIN_QUORUM_EPOCH); id -1: not told */
    union {
        struct {
            struct raft_point last; /* the end of the candidate's log */
            bool pre_vote;
            int32_t voter_ids[RAFT_VOTER_IDS_MAX], voter_ids_n; /* the candidate's, in a dynamic quorum */
        } vote;
        struct {
            const struct raft_endpoint *endpoints; /* the leader's; 0: not told */
            int32_t endpoints_n;
            const struct raft_key *candidates; /* END_QUORUM_EPOCH: who should stand, best first */
            int32_t candidates_n;
        } leader;
        struct {
            struct raft_point at;   /* the end of the replica's log, all of it on its disk */
            int64_t high_watermark; /* that it knows; -1: none, INT64_MAX: not told (before version 18) */
            int32_t wait_ms;
        } fetch;
        struct {
            struct raft_point id;
            int64_t position;
        } snapshot;
        struct {
            struct raft_voter voter; /* REMOVE_VOTER: only its key */
            bool ack_when_committed; /* ADD_VOTER; false: answered when appended */
        } change;
    };
};
struct raft_answer {
    int16_t error; /* KERR_* of the partition, if there is one; NETWORK_EXCEPTION: the connection failed */
    int32_t epoch; /* with error or without; -1: the answer has none */
    int32_t leader_id;                     /* -1: not known */
    const struct raft_endpoint *endpoints; /* the leader's; 0: not told. Of answers from here: raft_status */
    int32_t endpoints_n;
    bool connection_refused; /* with NETWORK_EXCEPTION: nothing listens at the node's address */
    const char *why; /* of an error, for people; NULL: its usual text */
    union {
        bool vote_granted;
        struct {
            int64_t high_watermark; /* -1: not known */
            /* At most one of these has an offset. Neither: the records from where the replica asked, up to
             * what is appended; there may be none. */
            struct raft_point diverging, snapshot;
            bool has_records; /* of an answer that comes in */
        } fetch;
        struct {
            struct raft_point id;
            int64_t size, position;
            int64_t bytes; /* that came */
        } snapshot;
        struct {
            int16_t min, max; /* of kraft.version; 0 and 0 if it was not told */
        } versions;
    };
};
/* A request that came. The caller's, until its answer came out of a step: that may be later (FETCH, the
 * changes of voters), and what the request points to lives as long. */
struct raft_asked {
    struct raft_request request;
    struct raft_answer answer;
    /* The core's, while it waits. */
    struct list link;
    int64_t until_ms;
};

/* ---- events ---- */

enum raft_event_type {
    /* A VotersRecord or KRaftVersionRecord was appended at offset, by whomever; it counts from now on, and no
     * longer when the log is cut there. Also before RAFT_START, for each of the log; those of a snapshot have
     * the offset before its end. */
    RAFT_VOTERS_RECORD,
    RAFT_VERSION_RECORD,
    RAFT_START,     /* once: election, synced; the log is as it will be appended to */
    RAFT_TICK,      /* the deadline has come */
    RAFT_ASKED,     /* asked */
    RAFT_ANSWERED,  /* answered: to a struct raft_send */
    RAFT_LOG_MOVED, /* synced: something was appended, or more of the log is on the disk */
    RAFT_REFUSED,   /* what an effect had appended or stored could not be, and the log is as it was */
    RAFT_UNSOUND,   /* unsound: a broker cannot use what its log has from there on, committed or not: it is
                     * cut, and fetched again after a while */
    RAFT_INSTALLED, /* synced: the log now begins and ends with the snapshot that was fetched */
    RAFT_TRIMMED,   /* the log begins later than before, with a snapshot */
    RAFT_RESIGN,    /* resign */
};
struct raft_event {
    enum raft_event_type type;
    int64_t now_ms; /* of a clock that never goes back */
    /* For so long since the last step, this node did not run or waited for its disk. It could hear nobody, so
     * that time does not count as anybody's silence. */
    int64_t paused_ms;
    union {
        struct {
            int64_t offset;
            struct raft_voters voters;
            int16_t kraft_version;
        } record;
        struct {
            struct raft_election election; /* of the file; epoch 0, -1, {-1} if there is none */
            int64_t synced;
        } start;
        struct raft_asked *asked;
        struct {
            uint64_t id;
            struct raft_answer answer;
        } answered;
        int64_t synced; /* all records below are on the disk, as they are in the log now: a sync that began
                         * before the log was cut says nothing */
        int64_t unsound;
        struct {
            int32_t epoch; /* this one; -1: whichever it is */
            bool stopping; /* and it will stand in no election any more */
        } resign;
    };
};

/* ---- effects ---- */

struct raft_send {
    uint64_t id;
    /* Where to: a bootstrap server (its index, or -1), or else the node's endpoints, of which the caller
     * takes that of its first controller listener. */
    int32_t bootstrap;
    const struct raft_endpoint *endpoints;
    int32_t endpoints_n;
    int32_t node_id; /* -1 with a bootstrap server */
    struct raft_request request;
    int32_t timeout_ms; /* no answer counts after it, and none is needed */
};
/* Everything lies in the effects' arena, except what is asked. */
struct raft_effects {
    /* 1. The quorum-state file, synced. If that fails the node has to stop: it could vote twice. */
    bool persists;
    struct raft_election election;
    /* 2. The log ends here now, on the disk too before anything is appended. -1: as it is. Its control
     * records behind that are forgotten already. */
    int64_t truncate_to;
    /* 3. Of the FETCH answer that this step was about: append its records, which begin at the log's end (or
     * REFUSED); tell its control records, and LOG_MOVED when they are on the disk. Until then nothing is
     * fetched. */
    bool append_fetched;
    /* Of the FETCH_SNAPSHOT answer: write its bytes at their position (0: a new file). complete: the snapshot
     * is whole; check it, put it in the place of the log, tell its voters and version and then INSTALLED, or
     * REFUSED. */
    bool write_snapshot, snapshot_complete;
    struct raft_point snapshot;
    /* 4. Append one batch of control records of this epoch, in this order; tell those of voters and version,
     * then LOG_MOVED. Nothing else is appended by the leader before. */
    bool append_control;
    struct {
        bool leader_change;         /* LeaderChangeMessage: */
        const struct raft_key *all; /* its voters */
        const struct raft_key *granting;
        int32_t all_n, granting_n;
        int16_t kraft_version;     /* KRaftVersionRecord; -1: none */
        struct raft_voters voters; /* VotersRecord; n 0: none */
    } control;
    /* 5. Answers and requests leave. */
    struct raft_asked **answered;
    size_t answered_n, answered_cap;
    struct raft_send *sends;
    size_t sends_n, sends_cap;
    /* 6. The role, the epoch, the leader or one of the two high watermarks in raft_status has changed. */
    bool changed;
    /* Not NULL: what the leader does, in words for people, and is not believed. */
    const char *disbelief;
    int32_t awaited_id;  /* this node began with an empty log, and cannot vote without that voter; -1: none */
    int32_t ended_id;    /* the leader's connection has closed, and it refuses a new one; -1: not so */
    int32_t rival_id;    /* it leads the quorum that this node has left by founding its own; -1: none */
    int64_t deadline_ms; /* of now_ms: step RAFT_TICK then; INT64_MAX: never */
    struct arena arena;
};
void raft_effects_init(struct raft_effects *e);
void raft_effects_fini(struct raft_effects *e);

/* ---- the core ---- */

enum raft_role {
    RAFT_UNATTACHED,
    RAFT_PROSPECTIVE,
    RAFT_CANDIDATE,
    RAFT_FOLLOWER,
    RAFT_LEADER,
    RAFT_RESIGNED
};

struct raft;
/* conf is copied. log is asked within raft_step only. */
struct raft *raft_new(const struct raft_conf *conf, const struct raft_log *log);
/* What is still asked is the caller's. */
void raft_free(struct raft *r);
/* Any event at any time after RAFT_START. The effects must be new ones. */
void raft_step(struct raft *r, const struct raft_event *ev, struct raft_effects *e);

/* Borrowed until the next step. */
struct raft_status {
    enum raft_role role;
    int32_t epoch, leader_id;              /* -1: not known */
    const struct raft_endpoint *endpoints; /* of the leader, for answers that name it */
    int32_t endpoints_n;
    int64_t high_watermark;        /* -1: not known */
    int64_t leader_high_watermark; /* the same; it may lie beyond this node's log */
    /* It leads, and a record of its epoch is committed: once its state has all below epoch_start, it may
     * decide. */
    bool ready;
    int64_t epoch_start; /* of a leader; offset of its first record */
    /* A leader that is still in office after this time has been paused, and may have been replaced. */
    int64_t sure_until_ms;
    bool is_voter;
    int16_t kraft_version;
    struct raft_voters voters;
};
void raft_status(const struct raft *r, struct raft_status *out);

/* What DescribeQuorum tells, of a leader only. Times are of now_ms, -1: never. */
struct raft_replica {
    struct raft_key key;
    int64_t log_end; /* -1: not known */
    int64_t fetch_ms, caught_up_ms;
    bool is_voter;
};
/* In a; returns their number, voters first. */
int32_t raft_replicas(const struct raft *r, int64_t now_ms, struct arena *a, struct raft_replica **out);

#endif
