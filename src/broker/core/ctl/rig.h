/* For tests: an active controller without a disk. What it decides is applied to its image at once, by the
 * same checks as in a broker. */
#ifndef MOLDAU_CTL_RIG_H
#define MOLDAU_CTL_RIG_H

#include "base/test.h"
#include "ctl/brokers.h"
#include "ctl/feature.h"
#include "ctl/imports.h"
#include "ctl/replicas.h"
#include "kp/broker_heartbeat.h"
#include "kp/broker_registration.h"
#include "kp/metadata_records.h"

struct rig {
    struct image im;
    struct conf conf;
    struct prng prng;
    struct sessions sessions;
    struct ctl_now now;
    struct ctl_records rs;
    struct strbuf text;
    /* Brokers that report log ends, a bit for each id, and the report in the next heartbeat. */
    uint64_t reporters;
    struct kp_broker_heartbeat_request_log_end *end;
    char why[IMAGE_WHY_BYTES];
};
#define RIG_SESSION_MS 9000
#define RIG_ELR "eligible.leader.replicas.version"

/* The image would take it, and took it. */
static inline int rig_apply(struct rig *r)
{
    int rc = 0;
    struct image_draft d;
    image_draft_init(&d, &r->im);
    for (int i = 0; i < r->rs.n && rc == 0; i++)
        rc = image_draft_put(&d, ctl_record(&r->rs, i), r->now.offset + i, r->why);
    image_draft_fini(&d);
    for (int i = 0; i < r->rs.n && rc == 0; i++)
        rc = image_apply(&r->im, ctl_record(&r->rs, i), r->now.offset++, r->why);
    ctl_records_cut(&r->rs, 0);
    return rc;
}

/* elr: eligible leader replicas are kept. */
static inline void rig_init(struct rig *r, uint64_t seed, bool elr)
{
    *r = (struct rig){0};
    image_init(&r->im);
    conf_init(&r->conf);
    strbuf_init(&r->text);
    ctl_records_init(&r->rs);
    prng_init(&r->prng, seed);
    sessions_init(&r->sessions, RIG_SESSION_MS);
    int rc = conf_finish(&r->conf, &r->text);
    r->now = (struct ctl_now){
        .prng = &r->prng, .conf = &r->conf, .node_id = 1000, .ms = 1000000, .sessions = &r->sessions};
    ctl_bootstrap_features(MV_LATEST, &r->rs);
    struct kp_feature_level_record f = {slice_cstr(RIG_ELR), elr};
    ctl_put(&r->rs, &kp_feature_level_record_message, 0, &f);
    if (!rc) rc = rig_apply(r);
    ASSERT(rc == 0);
}

static inline void rig_fini(struct rig *r)
{
    image_fini(&r->im);
    conf_fini(&r->conf);
    strbuf_fini(&r->text);
    ctl_records_fini(&r->rs);
    sessions_fini(&r->sessions);
}

static inline struct uuid rig_id(int32_t broker, int n)
{
    return (struct uuid){{[0] = 7, [1] = (uint8_t)n, [14] = (uint8_t)(broker >> 8), [15] = (uint8_t)broker}};
}

/* A broker registers as its nth incarnation; previous_epoch as it found it on its disk, -1: nothing. */
static inline int rig_register(struct rig *r, int32_t id, int n, const char *rack, int64_t previous_epoch)
{
    struct kp_broker_registration_request q;
    struct kp_broker_registration_request_listener l = {slice_cstr("PLAINTEXT"), slice_cstr("host"), 9092, 0};
    struct kp_broker_registration_request_feature f[24] = {
        {slice_cstr("metadata.version"), MV_FIRST, MV_LATEST}};
    struct uuid dir = rig_id(id, 200);
    int64_t epoch;
    size_t known;
    const struct feature *k = features_known(&known);
    ASSERT(known + 2 < NELEMS(f));
    for (size_t i = 0; i < known; i++)
        f[i + 1] = (struct kp_broker_registration_request_feature){slice_cstr(k[i].name), k[i].min, k[i].max};
    kp_broker_registration_request_init(&q);
    q.broker_id = id;
    q.incarnation_id = rig_id(id, n);
    q.listeners = &l;
    q.features = f;
    q.log_dirs = &dir;
    q.listeners_n = q.log_dirs_n = 1;
    q.features_n = (int32_t)known + 1;
    if (id >= 0 && id < 64 && r->reporters >> id & 1) {
        f[q.features_n++] =
            (struct kp_broker_registration_request_feature){slice_cstr(CTL_LOG_ENDS_FEATURE), 0, 1};
        f[q.features_n++] = (struct kp_broker_registration_request_feature){slice_cstr(CTL_IMPORT_FEATURE), 0,
                                                                            CTL_IMPORT_LEVEL};
    }
    q.rack = slice_cstr(rack);
    q.previous_broker_epoch = previous_epoch;
    strbuf_reset(&r->text);
    int rc = ctl_broker_registration(&r->im, &r->now, &q, &r->rs, &epoch, &r->text);
    if (rc) ctl_records_cut(&r->rs, 0);
    if (rc == 0) rc = rig_apply(r);
    return rc ? rc : image_broker(&r->im, id)->epoch == epoch ? 0 : -1;
}

static inline struct ctl_heartbeat rig_beat(struct rig *r, int32_t id, bool fence, bool stop)
{
    struct kp_broker_heartbeat_request q;
    struct ctl_heartbeat out;
    kp_broker_heartbeat_request_init(&q);
    q.broker_id = id;
    q.broker_epoch = image_broker(&r->im, id)->epoch;
    q.current_metadata_offset = r->now.offset - 1;
    q.log_ends = r->end;
    q.log_ends_n = r->end != NULL;
    r->end = NULL;
    q.want_fence = fence;
    q.want_shut_down = stop;
    int rc = ctl_broker_heartbeat(&r->im, &r->now, &q, &r->rs, &out);
    ASSERT(rc == 0);
    rc = rig_apply(r);
    if (rc) printf("  %s\n", r->why);
    ASSERT(rc == 0);
    return out;
}

/* Brokers 1..n, registered and unfenced, without racks. */
static inline void rig_brokers(struct rig *r, int32_t n)
{
    for (int32_t id = 1; id <= n; id++) {
        int rc = rig_register(r, id, 1, NULL, -1);
        ASSERT(rc == 0);
        (void)rig_beat(r, id, false, false);
    }
}

/* One topic "t" with a partition on these brokers. */
static inline void rig_create(struct rig *r, int32_t *replicas, int32_t n)
{
    struct kp_create_topics_request_creatable_topic t;
    struct kp_create_topics_request_creatable_replica_assignment a = {0, replicas, n};
    struct uuid id;
    int32_t parts;
    kp_create_topics_request_creatable_topic_init(&t);
    t.name = slice_cstr("t");
    t.num_partitions = t.replication_factor = -1;
    t.assignments = &a;
    t.assignments_n = 1;
    int rc = ctl_create_topic(&r->im, &r->now, &t, &r->rs, &id, &parts, &r->text);
    ASSERT(rc == 0);
    rc = rig_apply(r);
    ASSERT(rc == 0);
}

static inline void rig_say(struct rig *r, const char *what, const int32_t *v, int32_t n)
{
    if (!n) return;
    strbuf_add_cstr(&r->text, what);
    for (int32_t i = 0; i < n; i++) strbuf_printf(&r->text, i ? ",%d" : " %d", v[i]);
}

static inline const struct image_part *rig_part(const struct rig *r)
{
    return &image_topic(&r->im, slice_cstr("t"))->parts[0];
}

/* The partition in words; lists that are empty are left out. */
static inline const char *rig_state(struct rig *r)
{
    const struct image_part *p = rig_part(r);
    strbuf_reset(&r->text);
    strbuf_printf(&r->text, "leader %d", p->leader);
    rig_say(r, " isr", p->isr, p->isr_n);
    rig_say(r, " elr", p->elr, p->elr_n);
    rig_say(r, " last", p->last_elr, p->last_elr_n);
    rig_say(r, " replicas", p->replicas, p->replicas_n);
    rig_say(r, " adding", p->adding, p->adding_n);
    rig_say(r, " removing", p->removing, p->removing_n);
    if (p->recovering) strbuf_add_cstr(&r->text, " recovering");
    return strbuf_cstr(&r->text);
}

#endif
