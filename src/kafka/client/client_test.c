/* The client against servers that do what a test says, on the same loop. */
#include "client/client_int.h"
#include "client/connection.h"
#include "client/fake_test.h"
#include "kp/create_topics.h"
#include "kp/delete_groups.h"
#include "kp/find_coordinator.h"
#include "kp/heartbeat.h"
#include "kp/list_offsets.h"

/* ---- the client's side ---- */
static void noted(struct client_call *c, int rc)
{
    *(int *)c->arg = rc;
    done_n++;
}
struct beat {
    struct client_call call;
    struct kp_heartbeat_request req;
    struct kp_heartbeat_response resp;
    int rc;
};
static int16_t beat_code(const struct client_call *c)
{
    return ((const struct kp_heartbeat_response *)c->resp)->error_code;
}
static void beat_init(struct beat *b, int32_t generation)
{
    client_call_init(&b->call);
    kp_heartbeat_request_init(&b->req);
    b->req.group_id = slice_cstr("g");
    b->req.member_id = slice_cstr("m");
    b->req.generation_id = generation;
    b->call.key = KP_API_HEARTBEAT;
    b->call.req = &b->req;
    b->call.resp = &b->resp;
    b->call.done = noted;
    b->call.arg = &b->rc;
    b->rc = 1;
}

/* The answer's code is the generation that was asked with: so a call knows its own. */
static enum fate echo(struct fake *f, const struct kp_request_header *h, struct kp_reader *r,
                      struct kp_writer *w)
{
    struct kp_heartbeat_request q;
    struct kp_heartbeat_response a;
    struct arena arena;
    (void)f;
    arena_init(&arena);
    ASSERT(kp_heartbeat_request_read(r, &arena, h->request_api_version, &q) == 0);
    kp_heartbeat_response_init(&a);
    a.error_code = (int16_t)q.generation_id;
    kp_heartbeat_response_write(w, h->request_api_version, &a);
    arena_fini(&arena);
    return ANSWER;
}

TEST(every_call_gets_its_own_answer_over_one_connection)
{
    struct beat b[50];
    start(1, false, 0);
    fakes[0].act = echo;
    fakes[0].in_pieces = true;
    for (int i = 0; i < 50; i++) {
        beat_init(&b[i], i);
        client_send(client, &b[i].call);
    }
    turn_until(&done_n, 50);
    for (int i = 0; i < 50; i++) {
        CHECK(b[i].rc == 0 && b[i].resp.error_code == i);
        client_call_fini(&b[i].call);
    }
    CHECK(fakes[0].conns_n == 1 && fakes[0].greeted == 1);
    stop();
}

TEST(a_request_that_a_connected_node_does_not_support_fails_in_a_later_turn)
{
    struct beat b;
    start(1, false, 0);
    fakes[0].act = echo;
    beat_init(&b, 0);
    client_send(client, &b.call);
    turn_until(&done_n, 1);
    LIST_ENTRY(client->peers.next, struct client_peer, link)->versions.api_keys_n = 0;
    client_send(client, &b.call);
    CHECK_INT(done_n, 1);
    turn_until(&done_n, 2);
    CHECK_INT(b.rc, ERR_UNSUPPORTED_VERSION);
    CHECK(strstr(strbuf_cstr(&b.call.why), "does not support Heartbeat"));
    client_call_fini(&b.call);
    stop();
}

TEST(a_cancelled_call_is_not_told_and_its_answer_hurts_nobody)
{
    struct beat b[3];
    start(1, false, 0);
    fakes[0].act = echo;
    for (int i = 0; i < 3; i++) {
        beat_init(&b[i], i);
        client_send(client, &b[i].call);
    }
    client_call_fini(&b[0].call); /* not sent yet */
    turn_until(&fakes[0].asked, 1);
    client_call_fini(&b[1].call); /* on its way */
    turn_until(&done_n, 1);
    CHECK(b[0].rc == 1 && b[1].rc == 1 && b[2].rc == 0 && b[2].resp.error_code == 2);
    client_call_fini(&b[2].call);
    stop();
}

TEST(the_next_server_is_asked_when_one_refuses)
{
    struct beat b;
    start(2, true, 0);
    fakes[0].act = fakes[1].act = echo;
    fake_close(&fakes[0]);
    beat_init(&b, 5);
    client_send(client, &b.call);
    turn_until(&done_n, 1);
    CHECK(b.rc == 0 && b.resp.error_code == 5 && fakes[1].asked == 1);
    client_call_fini(&b.call);
    stop();
}

TEST(an_impatient_client_says_at_once_that_nobody_is_there)
{
    struct beat b;
    start(2, true, 0);
    fake_close(&fakes[0]);
    fake_close(&fakes[1]);
    beat_init(&b, 5);
    client_send(client, &b.call);
    turn_until(&done_n, 1);
    CHECK(b.rc == ERR_IO && strstr(strbuf_cstr(&b.call.why), "cannot connect to 127.0.0.1:"));
    client_call_fini(&b.call);
    stop();
}

static void comes_back(struct timer *t, struct shard *s)
{
    (void)t, (void)s;
    fake_open(&fakes[0], fakes[0].port);
}
TEST(a_patient_client_waits_for_a_server_that_comes_back)
{
    struct beat b;
    struct timer later = {.fire = comes_back};
    start(1, false, 60000);
    fakes[0].act = echo;
    fake_close(&fakes[0]);
    timer_set_ms(&loop.shard, &later, 30);
    beat_init(&b, 5);
    client_send(client, &b.call);
    turn_until(&done_n, 1);
    CHECK(b.rc == 0 && b.resp.error_code == 5);
    client_call_fini(&b.call);
    stop();
}

TEST(who_waits_in_vain_is_told_why_nobody_could_be_reached)
{
    struct beat b;
    start(1, false, 0);
    fakes[0].act = echo;
    CHECK(!*client_trouble(client));
    fake_close(&fakes[0]);
    beat_init(&b, 5);
    client_send(client, &b.call);
    while (!*client_trouble(client)) shard_turn(&loop.shard, INT64_MAX);
    client_call_fini(&b.call);
    beat_init(&b, 5);
    b.call.timeout_ms = 200; /* it ends between two attempts, as they are ever further apart */
    client_send(client, &b.call);
    turn_until(&done_n, 1);
    CHECK(b.rc == ERR_REQUEST_TIMED_OUT && strstr(strbuf_cstr(&b.call.why), "refused"));
    CHECK(strstr(client_trouble(client), "refused"));
    client_call_fini(&b.call);
    stop();
}

static enum fate silent_connection(struct fake *f, const struct kp_request_header *h, struct kp_reader *r,
                                   struct kp_writer *w)
{
    return f->conns_n == 1 ? SILENCE : echo(f, h, r, w);
}
TEST(a_call_that_is_not_answered_ends_in_time_and_takes_its_connection_along)
{
    struct beat b[2];
    start(1, false, 60000);
    fakes[0].act = silent_connection;
    beat_init(&b[0], 1);
    beat_init(&b[1], 2);
    b[0].call.timeout_ms = 20;
    client_send(client, &b[0].call);
    turn_until(&fakes[0].asked, 1);
    client_send(client, &b[1].call);
    turn_until(&done_n, 2);
    CHECK(b[0].rc == ERR_REQUEST_TIMED_OUT && strstr(strbuf_cstr(&b[0].call.why), "Heartbeat: timed out"));
    CHECK(b[1].rc == 0 && b[1].resp.error_code == 2);
    client_call_fini(&b[0].call);
    client_call_fini(&b[1].call);
    stop();
}

TEST(a_silent_handshake_ends_soon_after_its_call_and_the_next_gets_longer)
{
    struct beat b;
    start(1, false, 60000);
    os_sock_interest(loop.shard.os, &fakes[0].listener, 0); /* only the kernel accepts */
    beat_init(&b, 5);
    client_send(client, &b.call);
    struct client_peer *p = b.call.peer;
    while (p->state != PEER_GREETING) shard_turn(&loop.shard, INT64_MAX);
    p->stalls = 1;
    b.call.timeout_ms = 10;
    peer_time_out(p, &b.call);
    CHECK_INT(p->state, PEER_GREETING);
    CHECK_INT(p->timer.node.key - p->step_ns, 40 * 1000000);
    turn_until(&p->stalls, 2);
    client_call_fini(&b.call);
    stop();
}

TEST(a_server_is_distant_until_one_response_is_quick)
{
    struct beat b;
    start(1, false, 60000);
    fakes[0].act = echo;
    beat_init(&b, 5);
    client_send(client, &b.call);
    struct client_peer *p = b.call.peer;
    CHECK(!client_is_distant(client, p->id));
    for (int round = 1; round <= 2; round++) {
        while (done_n < round) {
            if (p->flights_n) p->flights[p->flights_at].sent_ns = round == 1 ? -1000000000 : INT64_MAX;
            shard_turn(&loop.shard, INT64_MAX);
        }
        CHECK_INT(client_is_distant(client, p->id), round == 1);
        client_send(client, &b.call);
    }
    client_call_fini(&b.call);
    stop();
}

TEST(an_address_that_never_answers_gives_way_to_the_next_one)
{
    struct beat b;
    start(1, false, 60000);
    fakes[0].act = echo;
    beat_init(&b, 5);
    b.call.timeout_ms = 1;
    client_send(client, &b.call);
    struct client_peer *p = b.call.peer;
    os_sock_interest(loop.shard.os, &p->sock, 0); /* so the first attempt never ends */
    snprintf(p->addresses[p->addresses_n++], OS_ADDRESS_BYTES, "127.0.0.1");
    turn_until(&done_n, 1);
    CHECK_INT(b.rc, ERR_REQUEST_TIMED_OUT);
    CHECK_INT(p->address, 1);

    b.call.timeout_ms = 0;
    client_send(client, &b.call);
    turn_until(&done_n, 2);
    CHECK_INT(b.rc, 0);
    client_call_fini(&b.call);
    stop();
}

TEST(an_attempt_to_reach_a_node_that_is_up_stays_short_when_a_call_times_out)
{
    struct beat b;
    start(1, false, 60000);
    beat_init(&b, 5);
    client_send(client, &b.call);
    struct client_peer *p = b.call.peer;
    CHECK_INT(p->state, PEER_CONNECTING);
    p->id = 7;
    client_note_up(client, 7);
    CHECK_INT(p->timer.node.key - p->step_ns, 1000000000);
    peer_time_out(p, &b.call);
    CHECK_INT(p->timer.node.key - p->step_ns, 1000000000);
    client_call_fini(&b.call);
    stop();
}

static enum fate first_hangs_up(struct fake *f, const struct kp_request_header *h, struct kp_reader *r,
                                struct kp_writer *w)
{
    return f->asked == 1 ? HANG_UP : echo(f, h, r, w);
}
TEST(a_broken_call_is_made_again_unless_it_may_be_made_only_once)
{
    for (int once = 0; once < 2; once++) {
        struct beat b;
        start(1, false, 0);
        fakes[0].act = first_hangs_up;
        beat_init(&b, 7);
        b.call.once = once;
        client_send(client, &b.call);
        turn_until(&done_n, 1);
        if (once) CHECK(b.rc == ERR_EOF && fakes[0].asked == 1);
        else CHECK(b.rc == 0 && b.resp.error_code == 7 && fakes[0].asked == 2);
        client_call_fini(&b.call);
        stop();
    }
}

static enum fate first_garbage(struct fake *f, const struct kp_request_header *h, struct kp_reader *r,
                               struct kp_writer *w)
{
    enum fate fate = echo(f, h, r, w);
    return f->asked == 1 ? GARBAGE : f->asked == 2 ? HUGE : fate;
}
static enum fate silence(struct fake *f, const struct kp_request_header *h, struct kp_reader *r,
                         struct kp_writer *w)
{
    return f->asked <= 2 ? SILENCE : echo(f, h, r, w);
}
TEST(a_silent_call_is_done_when_it_is_on_its_way)
{
    struct beat b[3];
    start(1, false, 0);
    fakes[0].act = silence;
    for (int i = 0; i < 3; i++) {
        beat_init(&b[i], i);
        b[i].call.silent = i < 2;
        client_send(client, &b[i].call);
    }
    turn_until(&done_n, 3);
    CHECK(b[0].rc == 0 && b[1].rc == 0 && b[2].rc == 0 && b[2].resp.error_code == 2 && fakes[0].asked == 3);
    for (int i = 0; i < 3; i++) client_call_fini(&b[i].call);
    stop();
}

TEST(bytes_that_do_not_follow_the_protocol_end_the_connection)
{
    struct beat b;
    start(1, false, 0);
    fakes[0].act = first_garbage;
    beat_init(&b, 7);
    client_send(client, &b.call);
    turn_until(&done_n, 1);
    CHECK(b.rc == 0 && b.resp.error_code == 7 && fakes[0].asked == 3 && fakes[0].greeted == 3);
    client_call_fini(&b.call);
    stop();
}

/* ---- a cluster of three ---- */
static int leader; /* what the cluster says; only the third server leads in truth */

static enum fate cluster(struct fake *f, const struct kp_request_header *h, struct kp_reader *r,
                         struct kp_writer *w)
{
    struct kp_find_coordinator_response found;
    struct kp_list_offsets_response offsets;
    struct kp_list_offsets_response_partition part;
    struct kp_list_offsets_response_topic topic;
    struct kp_heartbeat_response beat;
    (void)r;
    switch (h->request_api_key) {
    case KP_API_METADATA:
        fake_metadata(h, w, &leader, 1);
        return ANSWER;
    case KP_API_FIND_COORDINATOR:
        kp_find_coordinator_response_init(&found);
        found.node_id = leader;
        found.host = slice_cstr("127.0.0.1");
        found.port = fakes[leader].port;
        kp_find_coordinator_response_write(w, h->request_api_version, &found);
        return ANSWER;
    case KP_API_HEARTBEAT:
        kp_heartbeat_response_init(&beat);
        beat.error_code = f == &fakes[2] ? 0 : KERR_NOT_COORDINATOR;
        leader = 2;
        kp_heartbeat_response_write(w, h->request_api_version, &beat);
        return ANSWER;
    default:
        kp_list_offsets_response_init(&offsets);
        kp_list_offsets_response_topic_init(&topic);
        kp_list_offsets_response_partition_init(&part);
        part.error_code = f == &fakes[2] ? 0 : KERR_NOT_LEADER_OR_FOLLOWER;
        leader = 2;
        topic.name = slice_cstr("t");
        topic.partitions = &part;
        topic.partitions_n = 1;
        offsets.topics = &topic;
        offsets.topics_n = 1;
        kp_list_offsets_response_write(w, h->request_api_version, &offsets);
        return ANSWER;
    }
}
static int16_t offsets_code(const struct client_call *c)
{
    return ((const struct kp_list_offsets_response *)c->resp)->topics[0].partitions[0].error_code;
}

TEST(a_leader_a_coordinator_and_the_controller_are_found_and_found_again)
{
    struct beat b;
    struct client_call call;
    struct kp_list_offsets_request req;
    struct kp_list_offsets_response resp;
    int rc = 1;
    start(SERVERS, false, 0);
    for (int i = 0; i < SERVERS; i++) fakes[i].act = cluster;
    leader = 0;
    beat_init(&b, 0);
    b.call.to = CLIENT_GROUP;
    b.call.name = slice_cstr("g");
    b.call.code = beat_code;
    client_send(client, &b.call);
    turn_until(&done_n, 1);
    CHECK(b.rc == 0 && b.resp.error_code == 0 && b.call.answered_by == 2);

    leader = 0;
    client_call_init(&call);
    kp_list_offsets_request_init(&req);
    call.to = CLIENT_LEADER;
    call.name = slice_cstr("t");
    call.key = KP_API_LIST_OFFSETS;
    call.req = &req;
    call.resp = &resp;
    call.code = offsets_code;
    call.done = noted;
    call.arg = &rc;
    client_send(client, &call);
    turn_until(&done_n, 2);
    CHECK(rc == 0 && call.answered_by == 2 && offsets_code(&call) == 0);

    call.to = CLIENT_CONTROLLER;
    call.code = NULL;
    client_send(client, &call);
    turn_until(&done_n, 3);
    CHECK(rc == 0 && call.answered_by == 1);

    /* A partition that the topic has not: asked for until the time is over. */
    call.to = CLIENT_LEADER;
    call.partition = 7;
    call.timeout_ms = 10;
    client_send(client, &call);
    turn_until(&done_n, 4);
    CHECK(rc == ERR_REQUEST_TIMED_OUT);
    client_call_fini(&b.call);
    client_call_fini(&call);
    stop();
}

TEST(a_leader_or_coordinator_that_cannot_be_reached_is_looked_up_again)
{
    for (int kind = 0; kind < 4; kind++) {
        struct beat b;
        bool impatient = kind & 1;
        start(SERVERS, impatient, 5000);
        for (int i = 0; i < SERVERS; i++) fakes[i].act = cluster;
        leader = 1;
        beat_init(&b, 0);
        b.call.to = kind & 2 ? CLIENT_GROUP : CLIENT_LEADER;
        b.call.name = slice_cstr("t");
        client_send(client, &b.call);
        turn_until(&done_n, 1);
        CHECK(b.rc == 0 && b.call.answered_by == 1 && leader == 2);
        fake_close(&fakes[1]);
        for (int i = 0; i <= impatient; i++) { /* an impatient client reports the failure first */
            client_send(client, &b.call);
            turn_until(&done_n, done_n + 1);
        }
        CHECK(b.rc == 0 && b.call.answered_by == 2);
        client_call_fini(&b.call);
        stop();
    }
}

static enum fate hangs_up_after_metadata(struct fake *f, const struct kp_request_header *h,
                                         struct kp_reader *r, struct kp_writer *w)
{
    return f->asked == 2 ? HANG_UP : cluster(f, h, r, w);
}
TEST(even_an_impatient_client_asks_again_when_it_is_dismissed_after_metadata)
{
    for (int once = 0; once < 2; once++) {
        struct beat b;
        struct client_call call;
        struct kp_metadata_request req;
        struct kp_metadata_response resp;
        int rc = 1;
        start(1, true, 0);
        fakes[0].act = hangs_up_after_metadata;
        client_call_init(&call);
        kp_metadata_request_init(&req);
        call.key = KP_API_METADATA;
        call.req = &req;
        call.resp = &resp;
        call.done = noted;
        call.arg = &rc;
        client_send(client, &call);
        turn_until(&done_n, 1);
        beat_init(&b, 0);
        b.call.once = once;
        client_send(client, &b.call);
        turn_until(&done_n, 2);
        CHECK(rc == 0 && b.rc == (once ? ERR_EOF : 0) && fakes[0].asked == (once ? 2 : 3));
        client_call_fini(&b.call);
        client_call_fini(&call);
        stop();
    }
}

TEST(a_call_does_not_wait_for_a_server_that_leads_no_more)
{
    struct client_call call;
    struct kp_list_offsets_request req;
    struct kp_list_offsets_response resp;
    struct kp_metadata_response_partition part = {.leader_id = 2};
    struct kp_metadata_response_topic topic = {
        .name = slice_cstr("t"), .partitions = &part, .partitions_n = 1};
    struct kp_metadata_response m = {.topics = &topic, .topics_n = 1};
    int rc = 1;
    start(SERVERS, false, 0);
    for (int i = 0; i < SERVERS; i++) fakes[i].act = cluster;
    fake_close(&fakes[0]);
    leader = 0;
    client_call_init(&call);
    kp_list_offsets_request_init(&req);
    call.to = CLIENT_LEADER;
    call.name = topic.name;
    call.key = KP_API_LIST_OFFSETS;
    call.req = &req;
    call.resp = &resp;
    call.done = noted;
    call.arg = &rc;
    client_send(client, &call);
    while (!call.peer || call.peer->id != 0 || call.peer->state != PEER_PAUSED)
        shard_turn(&loop.shard, INT64_MAX);
    client_learn(client, &m);
    CHECK(call.peer && call.peer->id == 2);
    turn_until(&done_n, 1);
    CHECK(rc == 0 && call.answered_by == 2);
    client_call_fini(&call);
    stop();
}

TEST(an_address_list_that_cannot_be_read_is_refused)
{
    static const char *const bad[] = {"",       ",",          "host",     "host:", ":9092",
                                      "host:0", "host:65536", "host:12x", "a:1,b"};
    struct client *c;
    struct strbuf why;
    alone_init(&loop);
    strbuf_init(&why);
    for (size_t i = 0; i < NELEMS(bad); i++) {
        struct client_conf conf = {.bootstrap = bad[i]};
        strbuf_reset(&why);
        CHECK(client_new(&loop.shard, &conf, &c, &why) == ERR_INVALID_CONFIG && why.n);
    }
    strbuf_fini(&why);
    alone_fini(&loop);
}

static enum fate topics_create(struct fake *f, const struct kp_request_header *h, struct kp_reader *r,
                               struct kp_writer *w)
{
    (void)f, (void)r;
    if (h->request_api_key == KP_API_METADATA) fake_metadata(h, w, NULL, 0);
    else kp_create_topics_response_write(w, h->request_api_version, &(struct kp_create_topics_response){0});
    return ANSWER;
}

TEST(with_zookeeper_a_change_of_topics_goes_to_the_current_controller)
{
    for (int zookeeper = 0; zookeeper < 2; zookeeper++) {
        struct client_call call;
        struct kp_create_topics_request req = {0};
        struct kp_create_topics_response resp;
        int rc = 1;
        start(SERVERS, true, 0);
        fake_zookeeper = zookeeper;
        for (int i = 0; i < SERVERS; i++) fakes[i].act = topics_create;
        client_call_init(&call);
        call.key = KP_API_CREATE_TOPICS;
        call.req = &req;
        call.resp = &resp;
        call.done = noted;
        call.arg = &rc;
        for (fake_controller = 1; fake_controller < SERVERS; fake_controller++) {
            client_send(client, &call);
            turn_until(&done_n, fake_controller);
            CHECK(rc == 0 && call.answered_by == (zookeeper ? fake_controller : BOOTSTRAP_NODE));
        }
        client_call_fini(&call);
        stop();
    }
}

TEST_MAIN
