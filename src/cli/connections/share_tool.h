/* A share consumer with a loop of its own, configured by Java's client properties. Invalid settings end the
 * process with exit code 1. */
#ifndef MOLDAU_SHARE_TOOL_H
#define MOLDAU_SHARE_TOOL_H

#include "connections/rk_tool.h"
#include "client/share_consumer.h"
#include "listen/message.h"
#include "shard/alone.h"

#define SHARE_START_SETTING "share.auto.offset.reset"

struct share_tool {
    bool by_iam; /* it logs in with AWS_MSK_IAM */
    struct alone alone;
    struct client_security *security;
    /* May be changed until share_tool_start. The callbacks' argument is the tool. */
    struct share_consumer_conf conf;
    struct share_consumer *consumer;
    int32_t records_max; /* max.poll.records */
};
/* The properties must include bootstrap.servers and group.id. They and the topics are borrowed. */
void share_tool_init(struct share_tool *t, const struct properties *p, const char *const *topics,
                     int topics_n);
/* Sets the group's share.auto.offset.reset, and waits until every broker knows it or a signal arrives. */
void share_tool_set_start(struct share_tool *t, const char *where);
/* One attempt to set any of the group's settings. ERR_BUSY: a broker did not know the value yet, and as a
 * leader would have used the former one. */
int share_tool_try_set(const struct share_tool *t, const char *name, const char *value,
                       struct strbuf *why) MUST_USE;
/* Reads a setting into out, which is empty if the group only has the default. */
int share_tool_own_setting(const struct share_tool *t, const char *name, struct strbuf *out,
                           struct strbuf *why) MUST_USE;
/* The group's share.delivery.count.limit, or Kafka's default if it cannot be read. */
int share_tool_delivery_limit(struct share_tool *t);
void share_tool_start(struct share_tool *t);
/* Asks for up to `wanted` records, and turns the loop once. Returns false after a signal or a failure. */
bool share_tool_turn(struct share_tool *t, int64_t wanted, int64_t wait_ms);
/* Leaves the group and logs the failure, if any. Returns the exit code. */
int share_tool_fini(struct share_tool *t);
/* The view points into the record and the arena. Its attempt is the delivery count. */
struct moldau_record share_tool_view(const struct share_record *r, struct arena *a);

#endif
