#include "metrics/activity.h"
#include "base/test.h"

TEST_MAIN

TEST(a_busy_client_survives_a_flood_of_names)
{
    struct activity a = {.seed = 1};
    struct activity_ref first = activity_request(&a, "User:alice", slice_cstr("busy"));
    struct activity_ref idle = activity_request(&a, "User:alice", (struct slice){0});
    for (int i = 0; i < 100000; i++) {
        char name[16];
        snprintf(name, sizeof name, "c%d", i);
        activity_add(&a, activity_request(&a, "User:bob", slice_cstr(name)), 1, 10, 0);
        if (i % 100 == 0)
            activity_add(&a, activity_request(&a, "User:alice", slice_cstr("busy")), 0, 0, 5000);
    }
    CHECK(a.n == ACTIVITY_CLIENTS_MAX && a.by_name.n == ACTIVITY_CLIENTS_MAX);
    CHECK(a.slots[first.slot]->serial == first.serial);
    CHECK(a.slots[first.slot]->counts.bytes_out == 5000000);
    activity_add(&a, idle, 0, 0, 7);
    CHECK(a.slots[idle.slot]->counts.bytes_out == 0);
    CHECK(a.total.bytes_out == 5000007 && a.total.bytes_in == 1000000);
    activity_fini(&a);
}

TEST(long_names_are_cut)
{
    struct activity a = {.seed = 1};
    uint8_t name[30000] = {0};
    struct activity_ref ref = activity_request(&a, "User:alice", slice_of(name, sizeof name));
    CHECK(a.slots[ref.slot]->client_id.n == ACTIVITY_NAME_BYTES);
    CHECK(slice_eq_cstr(a.slots[ref.slot]->user, "alice"));
    activity_fini(&a);
}
