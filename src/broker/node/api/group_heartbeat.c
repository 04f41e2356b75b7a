/* ConsumerGroupHeartbeat (KIP-848). A group that has to know what a regular expression fits asks for it:
 * topics are held against it here, where it is known what the client may see, before the heartbeat is
 * answered. */
#include "api/group_request.h"
#include "base/logline.h"
#include "libs/pattern.h"

struct beat {
    struct group_request g;
    struct kp_consumer_group_heartbeat_request in;
    bool told; /* the group knows what its regular expression fits */
};

static void refuse(struct req *r, int16_t error, struct slice why)
{
    struct kp_consumer_group_heartbeat_response out;
    kp_consumer_group_heartbeat_response_init(&out);
    out.error_code = error;
    out.error_message = why;
    API_REPLY(r, consumer_group_heartbeat, &out);
}

/* Returns the number of topics that a regular expression matches, or an error with a message for the client.
 */
static int32_t topics_of(struct req *r, struct slice regex, struct slice **out, const char **why)
{
    struct image *im = &req_broker(r)->image;
    struct pattern *p;
    int32_t n = pattern_new(regex, &p);
    if (n) {
        *why = arena_printf(&r->arena, "SubscribedTopicRegex `%.*s` is not a valid regular expression.",
                            (int)regex.n, (const char *)regex.p);
        return n;
    }

    *out = arena_zalloc(&r->arena, im->by_name.n, sizeof **out);
    MAP_FOREACH(it, struct image_topic, t, &im->by_name)
    {
        struct slice name = slice_cstr(t->name);
        enum pattern_result found = pattern_match(p, name);
        if (found == PATTERN_NO || !api_may(r, ACL_DESCRIBE, ACL_TOPIC, name)) continue;
        if (found == PATTERN_TOO_COMPLEX) {
            *why = "SubscribedTopicRegex is too complex to match.";
            n = ERR_INVALID_REGULAR_EXPRESSION;
            break;
        }
        (*out)[n++] = arena_slice_dup(&r->arena, name);
    }
    pattern_free(p);
    return n;
}

/* Returns false if the request was refused. This precedes the heartbeat, so a refused member never joins. */
static bool subscription_accept(struct req *r, struct slice regex)
{
    struct slice *topics;
    const char *why = "";
    int32_t n = topics_of(r, regex, &topics, &why);
    if (n < 0) refuse(r, err_kafka(n), slice_cstr(why));
    return n >= 0;
}

static void answer(struct group_request *g)
{
    struct beat *b = CONTAINER_OF(g, struct beat, g);
    struct slice regex = g->calls[0].waiter.wants_regex, *topics = NULL;
    const char *why = NULL;
    int32_t n = regex.p && !b->told ? topics_of(g->r, regex, &topics, &why) : -1;
    if (why)
        logline(
            LOG_WARN, "groups",
            "the subscription of group %.*s is invalid or too complex to match; its topics stay as they are",
            (int)b->in.group_id.n, b->in.group_id.p);
    if (n < 0) {
        API_REPLY(g->r, consumer_group_heartbeat, g->calls[0].c.response);
        return;
    }
    struct grp_event *ev = &g->calls[1].ev;
    b->told = true;
    ev->type = GRP_CONSUMER_REGEX;
    ev->regex.group = b->in.group_id;
    ev->regex.text = regex;
    ev->regex.topics = topics;
    ev->regex.topics_n = n;
    g->waiting = 1;
    group_request_send(g, 1, b->in.group_id);
    group_request_sent(g);
}

void api_consumer_group_heartbeat(struct req *r)
{
    struct beat *b = arena_zalloc(&r->arena, 1, sizeof *b);
    struct kp_consumer_group_heartbeat_request *in = &b->in;
    if (!API_READ(r, consumer_group_heartbeat, in)) return;
    if (!groups_serve_consumers(req_broker(r))) {
        refuse(r, KERR_UNSUPPORTED_VERSION, (struct slice){0});
        return;
    }
    if (!api_authorize(r, ACL_READ, ACL_GROUP, in->group_id)) {
        refuse(r, KERR_GROUP_AUTHORIZATION_FAILED, (struct slice){0});
        return;
    }
    for (int32_t i = 0; i < in->subscribed_topic_names_n; i++)
        if (!api_authorize(r, ACL_DESCRIBE, ACL_TOPIC, in->subscribed_topic_names[i])) {
            refuse(r, KERR_TOPIC_AUTHORIZATION_FAILED, (struct slice){0});
            return;
        }
    bool leaves = in->member_epoch < 0;
    if (!leaves && in->subscribed_topic_regex.n && !subscription_accept(r, in->subscribed_topic_regex))
        return;
    group_request_begin(r, &b->g, 2, answer);
    group_request_client(r, &b->g.calls[0].ev);
    b->g.calls[0].ev.type = GRP_CONSUMER_HEARTBEAT;
    b->g.calls[0].ev.consumer = in;
    group_request_send(&b->g, 0, in->group_id);
    group_request_sent(&b->g);
}
