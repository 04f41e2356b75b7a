/* Who leads a partition, who is in sync, who stays eligible (KIP-966): the one place that builds a
 * PartitionChangeRecord. */
#ifndef MOLDAU_ELECT_H
#define MOLDAU_ELECT_H

#include "ctl/ctl.h"
#include "ctl/ids.h"

enum elect_how {
    ELECT_ONLINE,    /* a leader that may go on does */
    ELECT_PREFERRED, /* the first replica leads, if it may */
    ELECT_UNCLEAN,   /* any live replica if no other may lead: acknowledged records may be lost */
    ELECT_ANEW,      /* the same, and if there is none, one whose log directory is gone begins an empty log */
};

/* Around one decision: the image, and what the same decision changes in a broker, which the image does not
 * show yet. Ids are -1 where there is no such broker. */
struct elect {
    const struct image *im;
    struct ctl_now *now;
    struct arena *arena;
    bool elr;        /* eligible leader replicas are kept */
    bool reported;   /* a broker has sent log ends */
    int32_t back;    /* may lead from here on */
    int32_t gone;    /* may not: fenced, shutting down or unregistered */
    int32_t crashed; /* came back without an orderly end: its log may lack what was acknowledged */
    int32_t lost_of; /* has lost these log directories */
    const struct uuid *lost;
    int32_t lost_n;
    const struct image_broker
        *all_dirs; /* a starting broker with all directories that it has left; or NULL */
};
void elect_init(struct elect *e, const struct image *im, struct ctl_now *now, struct arena *a);

struct elect_wish {
    struct ids isr, replicas, removing, adding; /* v == NULL: as they are */
    enum elect_how how;
    int recovering; /* -1: as it is */
    int32_t dir_of; /* the replica on this broker lies in dir from here on; -1: none */
    struct uuid dir;
};
#define ELECT_WISH .recovering = -1, .dir_of = -1

/* How the partition stands once the record is applied; lists lie in e->arena or in the image. */
struct elect_state {
    int32_t leader, leader_epoch, partition_epoch;
    struct ids isr, replicas, removing, adding;
    bool recovering;
};
/* Puts the record and gives true if anything changes. out may be NULL. */
bool elect_put(const struct elect *e, const struct image_topic *t, int32_t index, const struct elect_wish *w,
               struct ctl_records *rs, struct elect_state *out);
/* Every partition that is concerned by what e says of brokers: who is gone or crashed leaves the ISR, who is
 * back may lead what has no leader. */
void elect_all(const struct elect *e, struct ctl_records *rs);

/* ElectLeaders for one partition: 0, ERR_ELECTION_NOT_NEEDED, ERR_PREFERRED_LEADER_NOT_AVAILABLE or
 * ERR_ELIGIBLE_LEADERS_NOT_AVAILABLE. */
int elect_leader(const struct elect *e, const struct image_topic *t, int32_t index, enum elect_how how,
                 struct ctl_records *rs) MUST_USE;
/* What the controller does by itself from time to time: ELECT_PREFERRED gives leaderships back to the first
 * replicas, ELECT_UNCLEAN finds leaders where the topic allows to lose records. At most max records; whether
 * more may be left. */
bool elect_upkeep(const struct elect *e, enum elect_how how, int max, struct ctl_records *rs);

/* Whether this broker reports the ends of its logs, which Apache Kafka does not. */
bool elect_reports_ends(const struct image *im, int32_t id);
/* Whether the cluster keeps eligible leader replicas. */
bool elect_keeps_elr(const struct image *im);
/* Whether a broker leads any partition. */
bool elect_leads_any(const struct image *im, int32_t broker);
/* Whether a replica in this directory is there, as far as the controller was told. */
bool elect_dir_online(const struct image_broker *b, struct uuid dir);
/* Whether a broker may lead partitions and be in sync: registered, unfenced, not shutting down. */
bool elect_active(const struct image *im, int32_t broker);
/* Settings of a topic as the controller sees them: the topic's, a node's, the cluster's. */
int32_t elect_min_isr(const struct image *im, const struct image_topic *t, const struct image_part *p,
                      int32_t replicas_n);
bool elect_unclean(const struct image *im, const struct ctl_now *now, const struct image_topic *t);

#endif
