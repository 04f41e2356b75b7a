/* Creates a coordinator's internal topic while a request waits. */
#include "api/coordinator_topic.h"
#include "membership/create.h"

struct topic_creation {
    struct auto_create create;
    struct slice name;
    void (*done)(void *arg);
    void *arg;
};

static void creation_done(struct auto_create *c, struct shard *owner)
{
    struct topic_creation *x = CONTAINER_OF(c, struct topic_creation, create);
    (void)owner;
    x->done(x->arg);
}

void coordinator_topic_create(struct req *r, const char *topic, void (*done)(void *arg), void *arg)
{
    struct topic_creation *x = arena_zalloc(&r->arena, 1, sizeof *x);
    *x = (struct topic_creation){
        .create = {.names = &x->name, .names_n = 1, .holds_connection = true, .done = creation_done},
        .name = slice_cstr(topic),
        .done = done,
        .arg = arg};
    auto_create_topics(req_broker(r), &x->create);
}
