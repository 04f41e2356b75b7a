/* Any bytes as a snapshot and an update in __share_group_state; a leader then loads what the coordinator
 * makes of them. The first byte says where the snapshot ends. */
#include "share/share_coordinator.h"
#include "share/window.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static bool exists(void *arg, struct uuid topic, int32_t partition)
{
    (void)arg, (void)topic;
    return partition == 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    if (!n) return 0;
    size_t cut = min_size(data[0], n - 1);
    const struct slice values[] = {slice_of(data + 1, cut), slice_of(data + 1 + cut, n - 1 - cut)};
    uint8_t key[25] = {[3] = 1, [4] = 'g'};
    struct share_coordinator k;
    struct share_coordinator_step s;
    share_coordinator_init(&k, 1);
    share_coordinator_step_init(&s);
    s.exists = exists;
    s.log_end = 3;
    for (; key[1] < NELEMS(values); key[1]++)
        (void)!share_coordinator_load(&k, (struct batch_pair){slice_of(key, sizeof key), values[key[1]]},
                                      key[1]);
    (void)!share_coordinator_load(&k, (struct batch_pair){values[1], values[0]}, 2);
    k.refusal = KERR_NONE;

    struct share_op op = {
        .type = SHARE_READ, .key.group = slice_cstr("g"), .in.leader_epoch = INT32_MAX, .arena = &s.arena};
    struct window w = {.rules = {1, 5, 100, true, true}};
    struct window_taking t = {.member = 1, .records_max = 50};
    share_coordinator_ask(&k, &s, &op);
    ASSERT(window_load(&w, &op.out) == 0);
    int64_t next = window_next(&w, 0);
    if (next < INT64_MAX / 2) window_take(&w, &t, next, next + 99);
    window_taken(&w, &t);
    window_release(&w, 1, 0);
    window_archive(&w, INT64_MAX, w.changes);
    window_clear(&w);
    free(t.ranges);

    share_coordinator_sweep(&k, &s, 0);
    share_coordinator_unload(&k, &s);
    for (size_t i = 0; i < s.records_n; i++) ASSERT(share_coordinator_load(&k, s.records[i].pair, 0) == 0);
    share_coordinator_unload(&k, &s);
    share_coordinator_step_fini(&s);
    return 0;
}
