/* Private to the consumer's files: consumer.c polls, group.c is a member, fetch.c knows positions and
 * records. */
#ifndef MOLDAU_EXPERIMENT_CONSUMER_INT_H
#define MOLDAU_EXPERIMENT_CONSUMER_INT_H

#include "client/cursor.h"
#include "experiment/consumer.h"
#include "kp/heartbeat.h"
#include "kp/join_group.h"
#include "kp/leave_group.h"
#include "kp/metadata.h"
#include "kp/offset_commit.h"
#include "kp/offset_fetch.h"
#include "kp/sync_group.h"

struct place { /* a partition of the topic */
    bool owned;
    int64_t position;  /* the next that the application gets; -1: not known */
    int64_t committed; /* as it was looked up; -1: none */
};

struct consumer {
    struct shard *shard;
    struct consumer_conf conf;
    struct consumer_events events;
    struct client *client;
    struct place *places;
    int32_t places_n; /* partitions; 0: not known yet */
    bool polling, closing, stopped;
    int64_t polled_until_ns; /* the poll under way ends then without records */
    struct timer again;      /* the poll goes on */
    struct timer idle;       /* max.poll.interval: runs while the application works */

    /* group.c */
    char id[256];
    char leaver_id[256]; /* id may be cleared before the LeaveGroup request is encoded */
    int32_t generation;  /* -1: not in a generation */
    bool rejoin, leads, lost;
    struct timer beat;
    struct client_call join, sync, heartbeat, leave;
    struct kp_join_group_request join_req;
    struct kp_join_group_response join_resp;
    struct kp_sync_group_request sync_req;
    struct kp_sync_group_response sync_resp;
    struct kp_heartbeat_request beat_req;
    struct kp_heartbeat_response beat_resp;
    struct kp_leave_group_request leave_req;
    struct kp_leave_group_response leave_resp;
    struct kp_leave_group_request_member_identity leaver;
    struct kp_join_group_request_protocol protocol;
    struct arena group_arena; /* of join and sync requests */

    /* fetch.c */
    struct client_call metadata, lookup, commit;
    struct cursors set;
    struct cursor *cursors; /* one for each place; they are busy only while a poll waits for them */
    int64_t *reset_to;      /* for each place, a position that is to be committed, or -1 */
    struct kp_metadata_request metadata_req;
    struct kp_metadata_request_topic metadata_topic;
    struct kp_metadata_response metadata_resp;
    struct kp_offset_fetch_request lookup_req;
    struct kp_offset_fetch_response lookup_resp;
    struct kp_offset_commit_request commit_req;
    struct kp_offset_commit_response commit_resp;
    struct arena fetch_arena; /* of the request for committed offsets */
    struct arena commit_arena;
    bool commit_quiet;               /* nobody asked for it */
    struct consumer_record *records; /* fetched, not yet given out */
    int records_n, records_at, records_cap;
    struct arena records_arena;
};

/* ---- consumer.c ---- */
/* Whatever the poll waited for is there, or it shall look again. */
void consumer_go(struct consumer *c);
void consumer_go_later(struct consumer *c, int64_t ms);
void consumer_fail(struct consumer *c, int code);

/* ---- group.c ---- */
void group_init(struct consumer *c);
/* Begins to join; consumer_go is called when the member is in a generation with its partitions. */
void group_join(struct consumer *c);
/* Tells the group that it goes, and waits for no answer but in consumer_close. */
void group_leave(struct consumer *c);
/* Its generation is over: the partitions are not its own any more. */
void group_lost(struct consumer *c, bool forget_id);

/* ---- fetch.c ---- */
void fetch_init(struct consumer *c);
/* The next thing that a poll lacks: partitions, positions, records. False: nothing, records are there. */
bool fetch_need(struct consumer *c);
/* Partitions were given or taken: what was fetched of the others goes. */
void fetch_forget(struct consumer *c);
void fetch_commit(struct consumer *c, const int64_t *offsets, int32_t n, bool quiet);

#endif
