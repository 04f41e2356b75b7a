/* What an acknowledgement promises. Each way to be told that a record is there has a topic of its own, all on
 * the same three brokers, and all are written to while one fault strikes. This is what became of their
 * records, in a shape of fixed size, and how it is told; acks_run.h is how it comes about. */
#ifndef MOLDAU_EXPERIMENT_ACKS_H
#define MOLDAU_EXPERIMENT_ACKS_H

#include "base/strbuf.h"

#define ACKS_NAME "acks" /* of the experiment */
#define ACKS_TITLE "Acknowledgements and data loss: acks, min.insync.replicas and unclean elections"
#define ACKS_BROKERS 3 /* 1 to 3, and node 4 is the controller */
#define ACKS_NODES 4
#define ACKS_CASES 18 /* at most */
#define ACKS_ERRORS 6
#define ACKS_SLOT_MS 250
#define ACKS_SLOTS 480
#define ACKS_EVENTS 8

struct acks_case {
    int16_t acks;       /* -1: all */
    int16_t min_insync; /* min.insync.replicas */
    bool unclean;       /* unclean.leader.election.enable */
};

enum acks_fault {
    ACKS_BEHIND, /* the leader is killed while its followers have stood still for a second */
    ACKS_ALONE,  /* the leader is killed when it is the only one in sync */
    ACKS_POWER,  /* all lose their power at once */
    ACKS_SYNCED, /* the same with the default of moldau.ack.sync */
    ACKS_FAULTS_N,
    ACKS_REAL_N = ACKS_POWER, /* those before it can be had with processes, too */
};
const char *acks_fault_name(enum acks_fault f); /* one word */
int acks_cases_n(enum acks_fault f);
struct acks_case acks_case(enum acks_fault f, int i);
const char *acks_case_acks(const struct acks_case *c);

/* What is done, and to whom. */
enum acks_act { ACKS_KILL, ACKS_STOP, ACKS_PAUSE, ACKS_GO_ON, ACKS_START, ACKS_CUT_POWER };
enum acks_role { ACKS_ALL, ACKS_LEADER, ACKS_FOLLOWER, ACKS_OTHER }; /* at the beginning */
struct acks_event {
    int64_t at_ms;
    enum acks_act act;
    enum acks_role role;
};

struct acks_count {
    int32_t sent, acknowledged;
    int32_t lost;     /* acknowledged, and not there at the end */
    int32_t refused;  /* all others that were sent: an error was the answer, or none came */
    int32_t there;    /* refused, and there all the same */
    int64_t still_ms; /* the longest time without an acknowledgement */
    struct {
        int16_t code; /* 0: free */
        int32_t n;
    } errors[ACKS_ERRORS];
    struct {
        uint16_t kept, lost, refused;
    } slots[ACKS_SLOTS]; /* by the time they were sent */
};
struct acks_outcome {
    enum acks_fault fault;
    uint64_t seed;
    bool real; /* with processes, not simulated */
    bool failed;
    char failure[400]; /* of the experiment itself */
    int64_t ms;        /* so long was written */
    struct acks_count cases[ACKS_CASES];
    struct acks_event events[ACKS_EVENTS];
    int events_n;
};

/* Why a case came out as it did; the same text for cases with the same reason. */
const char *acks_why(const struct acks_outcome *o, int i);
/* For a terminal or, as JSON, an object for each case on a line of its own. */
void acks_tell(struct strbuf *out, const struct acks_outcome *runs, int n, bool json);
void acks_page(struct strbuf *out, const struct acks_outcome *runs, int n);

#endif
