#include "part/gather.h"
#include "base/prng.h"
#include "base/test.h"

TEST_MAIN

#define SENDERS_MAX 64
#define SYNCS 6000
#define US 1000
#define TIMER_NS (1000 * US) /* the end of a wait is noticed so late, unless a write comes */

struct load {
    int senders_n; /* each has one write under way */
    int sync_us;
    int pause_us;   /* a sender writes again after a response within this time */
    int spacing_us; /* the mean time between writes of others, who do not wait for responses; 0: none */
    int absences;   /* one in so many pauses is up to 20 ms long; 0: none is */
    bool bursts;    /* the senders write only when all have their responses */
};

struct model {
    struct load load;
    struct prng prng;
    struct sender {
        enum { PAUSING, WAITING, SYNCING, ANSWERED } state;
        int64_t due_ns;
    } senders[SENDERS_MAX];
    int64_t now_ns, other_ns, ends_ns, timer_ns;
    int64_t waiting_n, syncing_n;
};

static int64_t draw_ns(struct model *m, int64_t us_max)
{
    return m->now_ns + 1 + (int64_t)prng_below(&m->prng, (uint64_t)us_max * US);
}

static int64_t next_event_ns(const struct model *m)
{
    int64_t ns = min_i64(m->other_ns, min_i64(m->ends_ns, m->timer_ns));
    for (int i = 0; i < m->load.senders_n; i++)
        if (m->senders[i].state == PAUSING) ns = min_i64(ns, m->senders[i].due_ns);
    return ns;
}

static int take_writes(struct model *m)
{
    int n = m->other_ns == m->now_ns;
    if (n) m->other_ns = draw_ns(m, 2 * m->load.spacing_us);
    for (struct sender *s = m->senders; s < m->senders + m->load.senders_n; s++) {
        if (s->state != PAUSING || s->due_ns > m->now_ns) continue;
        s->state = WAITING;
        n++;
    }
    m->waiting_n += n;
    return n;
}

static void sync_begin(struct model *m)
{
    for (int i = 0; i < m->load.senders_n; i++)
        if (m->senders[i].state == WAITING) m->senders[i].state = SYNCING;
    m->syncing_n = m->waiting_n;
    m->waiting_n = 0;
    m->ends_ns = m->now_ns + (int64_t)m->load.sync_us * US;
    m->timer_ns = INT64_MAX;
}

static void sync_end(struct model *m)
{
    int answered_n = 0;
    for (int i = 0; i < m->load.senders_n; i++) {
        if (m->senders[i].state == SYNCING) m->senders[i].state = ANSWERED;
        answered_n += m->senders[i].state == ANSWERED;
    }
    for (int i = 0; i < m->load.senders_n && (!m->load.bursts || answered_n == m->load.senders_n); i++) {
        if (m->senders[i].state != ANSWERED) continue;
        bool absent = m->load.absences && prng_below(&m->prng, (uint64_t)m->load.absences) == 0;
        m->senders[i] = (struct sender){PAUSING, draw_ns(m, absent ? 20000 : m->load.pause_us)};
    }
    m->syncing_n = 0;
    m->ends_ns = INT64_MAX;
}

/* Returns the mean time from a write to its response. */
static double latency(struct load l, bool gathers)
{
    struct gather g = {0};
    struct model m = {l, .other_ns = l.spacing_us ? 0 : INT64_MAX, .ends_ns = INT64_MAX,
                      .timer_ns = INT64_MAX};
    int64_t writes_n = 0, waited_ns = 0;
    prng_init(&m.prng, test_seed(1));
    for (int i = 0; i < l.senders_n; i++) m.senders[i].due_ns = i;

    for (int syncs_n = 0; syncs_n < SYNCS;) {
        int64_t now_ns = next_event_ns(&m);
        waited_ns += (m.waiting_n + m.syncing_n) * (now_ns - m.now_ns);
        m.now_ns = now_ns;
        int came_n = take_writes(&m);
        writes_n += came_n;
        gather_count(&g, now_ns, came_n);
        if (now_ns == m.ends_ns) {
            if (gathers) gather_sync_ended(&g, now_ns);
            sync_end(&m);
            syncs_n++;
        }

        if (m.syncing_n || !m.waiting_n) continue;
        if (gather_holds(&g, now_ns)) m.timer_ns = g.until_ns + TIMER_NS;
        else {
            gather_sync_began(&g, now_ns, m.waiting_n);
            sync_begin(&m);
        }
    }
    return (double)waited_ns / (double)writes_n;
}

static double ratio(struct load l)
{
    return latency(l, true) / latency(l, false);
}

TEST(senders_that_return_soon_share_one_sync)
{
    for (int n = 2; n <= SENDERS_MAX; n *= 3)
        CHECK(ratio((struct load){.senders_n = n, .sync_us = 3000, .pause_us = 300}) < 0.6);
    CHECK(ratio((struct load){.senders_n = 20, .sync_us = 3000, .pause_us = 300, .spacing_us = 2000}) < 0.7);
}

TEST(a_single_sender_never_waits)
{
    CHECK(ratio((struct load){.senders_n = 1, .sync_us = 3000, .pause_us = 300}) <= 1);
    CHECK(ratio((struct load){.senders_n = 1, .sync_us = 150, .pause_us = 1000}) <= 1);
}

TEST(other_loads_lose_little)
{
    const double most = 1.04;
    for (int us = 150; us <= 4000; us *= 5) {
        for (int spacing = us / 8; spacing < 100 * us; spacing *= 3)
            CHECK(ratio((struct load){.sync_us = us, .spacing_us = spacing}) < most);
        for (int n = 2; n <= 20; n *= 3) {
            CHECK(ratio((struct load){.senders_n = n, .sync_us = us, .pause_us = 2 * us}) < most);
            CHECK(ratio((struct load){.senders_n = n, .sync_us = us, .pause_us = 8 * us}) < most);
            CHECK(ratio((struct load){.senders_n = n, .sync_us = us, .pause_us = 100, .bursts = true}) <
                  most);
        }
    }
}

TEST(senders_that_are_sometimes_late_do_not_slow_down_the_others)
{
    for (int n = 2; n <= 20; n *= 3)
        for (int absences = 4; absences <= 1000; absences *= 2)
            CHECK(ratio((struct load){.senders_n = n, .sync_us = 150, .pause_us = 80, .absences = absences}) <
                  1.04);
}

TEST(the_rare_backlogs_of_a_light_load_hardly_ever_wait)
{
    struct gather g = {0};
    int64_t now_ns = 0;
    int waits_n = 0;
    for (int i = 1; i <= 100 * 1000; i++) {
        gather_sync_began(&g, now_ns, 1);
        gather_sync_ended(&g, now_ns += 200 * US);
        bool has_backlog = i % 1000 == 0;
        if (has_backlog && !gather_holds(&g, now_ns)) continue;
        waits_n += has_backlog;
        CHECK(!gather_holds(&g, now_ns += TIMER_NS));
    }
    CHECK(waits_n > 0 && waits_n <= 5);
}

static int64_t wait_ns_after(struct gather *g, int64_t *now_ns, int64_t sync_ns)
{
    gather_sync_began(g, *now_ns, 3);
    *now_ns += sync_ns;
    gather_sync_ended(g, *now_ns);
    return g->until_ns - *now_ns;
}

TEST(a_stall_hardly_lengthens_the_wait)
{
    const int64_t usual_ns = 200 * US, stall_ns = 2000000 * US;
    struct gather g = {0};
    int64_t now_ns = 0;
    CHECK_INT(wait_ns_after(&g, &now_ns, usual_ns), usual_ns);
    CHECK(wait_ns_after(&g, &now_ns, stall_ns) < 5 * usual_ns);
    for (int i = 0; i < 100; i++) CHECK(wait_ns_after(&g, &now_ns, stall_ns) <= GATHER_NS_MAX);
}
