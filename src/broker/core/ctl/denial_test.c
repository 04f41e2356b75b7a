#include "ctl/denial.h"
#include "base/test.h"
#include "kp/metadata_records.h"

TEST_MAIN

static void node_put(enum denial d, int32_t id, bool is_broker, struct ctl_records *rs)
{
    struct kp_register_broker_record_broker_feature bf = {slice_cstr(DENIAL_FEATURE), 0, (int16_t)d};
    struct kp_register_controller_record_controller_feature cf = {slice_cstr(DENIAL_FEATURE), 0, (int16_t)d};
    struct kp_register_broker_record b = {
        .broker_id = id, .features = &bf, .features_n = d != DENIAL_UNKNOWN};
    struct kp_register_controller_record c = {
        .controller_id = id, .features = &cf, .features_n = b.features_n};
    if (is_broker) ctl_put(rs, &kp_register_broker_record_message, 1, &b);
    else ctl_put(rs, &kp_register_controller_record_message, 0, &c);
}

/* nodes: one letter for each id from 0, d (denies), a (admits) or u (unknown); capitals are controllers. */
static bool binds(const char *nodes, int32_t id, bool is_broker)
{
    struct image im;
    struct ctl_records rs;
    image_init(&im);
    ctl_records_init(&rs);
    for (const char *p = nodes; *p; p++)
        node_put(strchr("dD", *p)   ? DENIAL_DENIES
                 : strchr("aA", *p) ? DENIAL_ADMITS
                                    : DENIAL_UNKNOWN,
                 (int32_t)(p - nodes), *p >= 'a', &rs);
    for (int i = 0; i < rs.n; i++) denial_note(&im, ctl_record(&rs, i));

    bool result = denial_binds(&im, id, is_broker);
    ctl_records_fini(&rs);
    image_fini(&im);
    return result;
}

TEST(denial_binds_old_and_new_nodes_until_one_admits)
{
    CHECK(binds("dD", 0, true) && binds("dD", 1, false));
    CHECK(binds("dD", 9, true) && binds("dD", 9, false));
    CHECK(!binds("dDa", 0, true) && !binds("dDA", 0, true) && !binds("dDa", 1, false));
    CHECK(!binds("", 0, true));
}

TEST(a_node_of_unknown_default_is_free_but_frees_no_other)
{
    CHECK(!binds("udD", 0, true) && !binds("UdD", 0, false));
    CHECK(binds("duU", 0, true) && binds("duU", 9, true));
    CHECK(!binds("uU", 9, true));
}

TEST(brokers_alone_bind_no_controller)
{
    CHECK(!binds("dd", 9, false));
}

TEST(a_former_controller_counts_as_the_broker_that_it_is_now)
{
    struct image im;
    struct ctl_records rs;
    image_init(&im);
    ctl_records_init(&rs);
    node_put(DENIAL_ADMITS, 1, false, &rs);
    node_put(DENIAL_DENIES, 1, true, &rs);
    node_put(DENIAL_DENIES, 2, true, &rs);
    node_put(DENIAL_DENIES, 2, false, &rs);
    for (int i = 0; i < rs.n; i++) denial_note(&im, ctl_record(&rs, i));

    CHECK(denial_binds(&im, 1, true) && denial_binds(&im, 2, true) && denial_binds(&im, 2, false));
    CHECK(
        !denial_binds(&im, 1, false)); /* it may as well be a former broker that now is an open controller */
    ctl_records_fini(&rs);
    image_fini(&im);
}
