#include "share/window.h"
#include "base/prng.h"
#include "base/test.h"

#include <stdlib.h>

#define RECORDS 280
#define BATCH 7
#define LOCK_MS 40

/* The same rules, record by record. */
struct model {
    struct window w;
    struct share_progress stored;
    struct prng dice;
    int64_t now_ms;
    struct cell {
        uint64_t member;
        int64_t until_ms;
        int deliveries;
        bool complete;
    } now[RECORDS], saved[RECORDS];
};

static int64_t roll(struct model *m, int64_t n)
{
    return (int64_t)prng_below(&m->dice, (uint64_t)n);
}

static void cell_release(const struct model *m, struct cell *c)
{
    c->member = 0;
    c->complete |= c->deliveries >= m->w.rules.deliveries_max;
}

static void model_take(struct model *m, uint64_t member)
{
    int64_t most = 1 + roll(m, 20);
    bool exact = roll(m, 2);
    struct window_taking t = {
        .member = member, .now_ms = m->now_ms, .records_max = most, .batch_size = 10, .exact = exact};
    for (int64_t at = window_next(&m->w, 0); at < RECORDS && !t.full; at = window_next(&m->w, at + BATCH)) {
        at -= at % BATCH;
        window_take(&m->w, &t, at, at + BATCH - 1);
    }
    window_taken(&m->w, &t);
    CHECK(!exact || t.records <= most);
    CHECK(m->w.end - m->w.start < m->w.rules.locks_max + BATCH);
    for (size_t i = 0; i < t.ranges_n; i++)
        for (int64_t o = t.ranges[i].first_offset; o <= t.ranges[i].last_offset; o++) {
            struct cell *c = &m->now[o];
            CHECK(!c->member && !c->complete);
            CHECK_INT(c->deliveries, m->saved[o].deliveries);
            *c = (struct cell){member, m->now_ms + LOCK_MS, c->deliveries + 1, false};
            CHECK_INT(t.ranges[i].delivery_count, c->deliveries);
            CHECK(c->deliveries < m->w.rules.deliveries_max || t.records == 1);
        }
    free(t.ranges);
}

static void model_acknowledge(struct model *m, uint64_t member)
{
    int8_t types[4];
    int64_t first = m->w.start + roll(m, 20), n = 1 + roll(m, NELEMS(types));
    const struct kp_share_fetch_request_acknowledgement_batch b = {first, first + n - 1, types, (int32_t)n};
    const char *why;
    bool held = first + n <= RECORDS;
    for (int64_t i = 0; i < n; i++) {
        types[i] = (int8_t)roll(m, SHARE_ACK_RENEW + 1);
        held = held && m->now[first + i].member == member;
    }
    CHECK_INT(window_acknowledge(&m->w, member, (struct window_acks){&b, 1}, m->now_ms, &why) == 0, held);
    for (int64_t i = 0; held && i < n; i++) {
        struct cell *c = &m->now[first + i];
        c->until_ms = m->now_ms + LOCK_MS;
        if (types[i] == SHARE_ACK_RENEW) continue;
        c->complete = types[i] != SHARE_ACK_RELEASE;
        cell_release(m, c);
    }
}

static void model_release(struct model *m, uint64_t member)
{
    window_release(&m->w, member, m->now_ms);
    for (struct cell *c = m->now; c < m->now + RECORDS; c++)
        if (c->member && (c->member == member || c->until_ms <= m->now_ms)) cell_release(m, c);
}

static void model_save(struct model *m)
{
    struct arena a;
    struct share_progress change;
    int complete = 0;
    arena_init(&a);
    window_unsaved(&m->w, &a, &change);
    CHECK_INT(share_merge(&m->stored, &change), 0);
    arena_fini(&a);
    m->w.saved = m->w.changes;
    for (int i = 0; i < RECORDS; i++) {
        if (!m->now[i].member) m->saved[i] = m->now[i];
        complete += m->now[i].complete;
    }
    CHECK_INT(m->stored.start_offset + m->stored.delivery_complete_count, complete);
    CHECK_INT(change.delivery_complete_count, m->stored.delivery_complete_count);
}

TEST(random_members_and_new_leaders_agree_with_a_model_and_finish)
{
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct model m = {.w.rules = {LOCK_MS, 2 + (int32_t)(seed % 4), 30, true, false}};
        prng_init(&m.dice, test_seed(seed));
        for (; m.now_ms < 100000 && m.stored.start_offset < RECORDS; m.now_ms++) {
            uint64_t member = 1 + (uint64_t)roll(&m, 3);
            int64_t what = roll(&m, 100);
            if (what < 25) model_take(&m, member);
            else if (what < 75) model_acknowledge(&m, member);
            else if (what < 85) model_release(&m, what < 77 ? member : 0);
            else if (what < 99) model_save(&m);
            else {
                CHECK_INT(window_load(&m.w, &m.stored), 0);
                memcpy(m.now, m.saved, sizeof m.now);
            }
        }
        CHECK_INT(m.stored.start_offset, RECORDS);
        window_clear(&m.w);
        free(m.stored.state_batches);
    }
}

TEST(a_late_write_does_not_undo_an_acceptance)
{
    struct share_batch accepted = {5, 6, SHARE_ACKNOWLEDGED, 1};
    struct share_batch late[] = {{6, 9, SHARE_AVAILABLE, 2}, {0, 7, SHARE_AVAILABLE, 1}};
    struct share_progress p = {0};
    CHECK_INT(share_merge(&p, &(struct share_progress){.start_offset = 3,
                                                       .state_batches = &accepted,
                                                       .state_batches_n = 1}),
              0);
    CHECK_INT(share_merge(&p, &(struct share_progress){.state_batches = late, .state_batches_n = 2}), 0);
    CHECK_INT(p.start_offset, 3);
    CHECK_INT(p.delivery_complete_count, 2);
    CHECK_INT(p.state_batches_n, 3);
    CHECK_INT(p.state_batches[2].first_offset, 7);
    CHECK_INT(p.state_batches[2].delivery_count, 2);
    free(p.state_batches);
}

TEST_MAIN
