/* A stopping broker that has handed over its partitions keeps responding until its producers have moved on.
 *
 * A producer whose connection closes during a request cannot know whether the records were written. Without
 * idempotence it may duplicate them, and with it, librdkafka before 2.3 can fail for good
 * (https://github.com/confluentinc/librdkafka/pull/4438). NOT_LEADER_OR_FOLLOWER leaves no such doubt. */
#ifndef MOLDAU_LINGER_H
#define MOLDAU_LINGER_H

#include "shard/shard.h"

struct linger {
    struct os_msg round; /* goes from shard to shard, and owns produced_ns meanwhile */
    struct timer timer;
    int64_t produced_ns, deadline_ns;
    void (*done)(struct linger *l);
};

/* Call on shard 0, where `done` runs within about a second. */
void linger_begin(struct linger *l, struct shard *s, void (*done)(struct linger *l));

#endif
