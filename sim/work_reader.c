/* Members of a consumer group that the coordinator assigns (KIP-848). Each says what it has, gives up what it
 * must, when it is done with it, and takes what it gets; some die, leave, or lose their answers. Nobody takes
 * a partition that another has whose session and rebalance timeout are not over, and in the end each
 * partition has one reader. */
#include "work_int.h"
#include "kp/consumer_group_heartbeat.h"

#include <stdio.h>

#define READERS 3
#define GROUP "readers"
#define SESSION_NS (45 * SIM_S) /* group.consumer.session.timeout.ms */
#define REBALANCE_MS 60000
#define ALL ((1u << PARTITIONS) - 1)

static struct reader {
    struct caller client;
    char id[24];
    int at, lives;
    int32_t epoch;    /* 0: it has to join */
    unsigned owned;   /* a bit for each partition */
    unsigned giving;  /* those of them that it must give up, and still works on */
    int64_t asked_ns; /* when its last request left */
    int64_t known_ns; /* when the last one left that was answered well: the session begins no earlier */
    int64_t free_ns;  /* the same for the last answer after which it had nothing to give up */
    bool unheard;     /* its last answer was lost or an error: it says all again, and is told all */
    int leaving;      /* the member epoch that it goes with; 0: it stays */
} reader[READERS];
static struct uuid topic_id;
static const char *topic;
static const bool *made, *quiet;
static bool active;

static void reader_go(void *arg, uint64_t tag);
static void reader_soon(struct reader *m, int64_t ns)
{
    world_at(world.now_ns + ns, reader_go, m, 0);
}
static void begin_anew(struct reader *m, bool as_another)
{
    m->epoch = 0;
    m->owned = m->giving = 0;
    if (as_another) snprintf(m->id, sizeof m->id, "reader-%d-%d", m->at, ++m->lives);
}
static void take(struct reader *m, const struct kp_consumer_group_heartbeat_response_assignment *as)
{
    unsigned now = 0;
    for (int32_t t = 0; t < as->topic_partitions_n; t++) {
        topic_id = as->topic_partitions[t].topic_id;
        for (int32_t p = 0; p < as->topic_partitions[t].partitions_n; p++) {
            int32_t part = as->topic_partitions[t].partitions[p];
            if (part < 0 || part >= PARTITIONS) world_fail("a member was assigned partition %d", part);
            else now |= 1u << part;
        }
    }
    for (int i = 0; i < READERS; i++) {
        const struct reader *o = &reader[i];
        unsigned both = o->owned & now & ~m->owned;
        bool overdue = o->giving && world.now_ns - o->free_ns >= REBALANCE_MS * SIM_MS;
        if (o != m && both && !overdue && world.now_ns - o->known_ns < SESSION_NS && !damage.offsets)
            world_fail("%s was given partitions %x, which %s has", m->id, both, o->id);
    }
    m->giving = m->owned & ~now;
    m->owned |= now;
}
static void heard(struct probe *c, const void *resp)
{
    struct reader *m = c->arg;
    const struct kp_consumer_group_heartbeat_response *r = resp;
    int code = r ? r->error_code : KERR_REQUEST_TIMED_OUT;
    m->unheard = code != 0;
    if (code) caller_forget(&m->client);
    if (m->leaving) {
        m->leaving = 0;
        begin_anew(m, true);
    } else if (code == 0) {
        m->known_ns = m->asked_ns;
        m->epoch = r->member_epoch;
        if (r->assignment) take(m, r->assignment);
        if (!m->giving) m->free_ns = m->asked_ns;
    } else if (code == KERR_FENCED_MEMBER_EPOCH || code == KERR_UNKNOWN_MEMBER_ID ||
               code == KERR_GROUP_ID_NOT_FOUND)
        begin_anew(m, false);
    else if (!may_retry(code)) world_fail("ConsumerGroupHeartbeat of %s: error %d", m->id, code);
    reader_soon(m, code ? 200 * SIM_MS : 1000 * SIM_MS + (int64_t)world_below(4000) * SIM_MS);
}
static void reader_go(void *arg, uint64_t tag)
{
    struct reader *m = arg;
    struct kp_consumer_group_heartbeat_request q;
    struct kp_consumer_group_heartbeat_request_topic_partitions t;
    struct slice name = slice_cstr(topic);
    int32_t parts[PARTITIONS];
    (void)tag;
    if (caller_busy(&m->client) || world.failed) return;
    if (*quiet && *made && readers_settled()) {
        reader_soon(m, SIM_S); /* another member's response may still unsettle the group */
        return;
    }
    struct probe *to = caller_coordinator(&m->client, GROUP, 0, reader_go);
    if (!to) return;
    uint64_t what = *quiet ? 9 : world_below(60);
    if (what == 0) begin_anew(m, true);                       /* it dies, and another comes */
    if (what == 1 && m->epoch) m->leaving = -1, m->owned = 0; /* it says that it goes */
    if (world_below(2)) {
        m->owned &= ~m->giving;
        m->giving = 0;
    }
    kp_consumer_group_heartbeat_request_init(&q);
    q.group_id = slice_cstr(GROUP);
    q.member_id = slice_cstr(m->id);
    q.member_epoch = m->leaving ? m->leaving : m->epoch;
    if (!m->epoch || (m->unheard && !m->leaving)) {
        q.rebalance_timeout_ms = REBALANCE_MS;
        q.subscribed_topic_names = &name;
        q.subscribed_topic_names_n = 1;
    }
    t = (struct kp_consumer_group_heartbeat_request_topic_partitions){topic_id, parts, 0};
    for (int32_t p = 0; p < PARTITIONS; p++)
        if (m->owned >> p & 1) parts[t.partitions_n++] = p;
    q.topic_partitions = &t;
    q.topic_partitions_n = t.partitions_n > 0;
    m->asked_ns = world.now_ns;
    probe_call(to, KP_API_CONSUMER_GROUP_HEARTBEAT, 1, &q, heard);
}

/* ---- its part of a run ---- */
void readers_start(struct machine *const *brokers, int n, const char *of, const bool *is_made,
                   const bool *is_quiet)
{
    topic = of;
    made = is_made;
    quiet = is_quiet;
    memset(reader, 0, sizeof reader);
    memset(&topic_id, 0, sizeof topic_id);
    active = run.pace <= 1; /* in weeks there would be too many heartbeats */
    if (!active) return;
    for (int i = 0; i < READERS; i++) {
        reader[i].at = i;
        caller_init(&reader[i].client, brokers, n, NULL, &reader[i]);
        begin_anew(&reader[i], true);
        reader_soon(&reader[i], (int64_t)world_below(10) * SIM_S);
    }
}
bool readers_settled(void)
{
    unsigned owned = 0;
    if (damage.offsets || !*made || !active) return true; /* its coordinator may be gone for good */
    for (int i = 0; i < READERS; i++) {
        if (reader[i].giving || owned & reader[i].owned) return false;
        owned |= reader[i].owned;
    }
    return owned == ALL;
}
void readers_tell(char *to, size_t n)
{
    snprintf(to, n, "%x@%d %x@%d %x@%d", reader[0].owned, reader[0].epoch, reader[1].owned, reader[1].epoch,
             reader[2].owned, reader[2].epoch);
}
