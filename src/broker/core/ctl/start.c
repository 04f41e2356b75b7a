/* Records of a start: a new cluster's first ones, the registration of this node, what it takes over. */
#include "ctl/ctl.h"
#include "ctl/elect.h"
#include "ctl/copies.h"
#include "ctl/feature.h"
#include "ctl/imports.h"
#include "kp/metadata_records.h"

#include <stdio.h>
#include <stdlib.h>

int16_t ctl_register_version(int16_t mv)
{
    return mv >= MV_CORDON ? 4 : mv >= MV_DIRECTORIES ? 3 : mv >= MV_MIGRATION ? 2 : 1;
}

int16_t ctl_partition_version(int16_t mv)
{
    return mv >= MV_ELR ? 2 : mv >= MV_DIRECTORIES ? 1 : 0;
}

static void put_feature(const char *name, int16_t level, struct ctl_records *rs)
{
    struct kp_feature_level_record r = {slice_cstr(name), level};
    ctl_put(rs, &kp_feature_level_record_message, 0, &r);
}

void ctl_bootstrap_features(int16_t mv, struct ctl_records *rs)
{
    size_t n;
    const struct feature *f = features_known(&n);
    put_feature("metadata.version", mv, rs);
    for (size_t i = 0; i < n; i++)
        if (f[i].level && f[i].since <= mv) put_feature(f[i].name, feature_default(&f[i], mv), rs);
}

struct levels {
    int16_t mv, elr;
};
static void look(struct levels *l, struct slice record)
{
    struct kp_reader in = kp_reader_of(record);
    struct kp_feature_level_record r;
    struct arena a;
    arena_init(&a);
    (void)kp_read_uvarint(&in);
    uint32_t type = kp_read_uvarint(&in);
    int16_t version = (int16_t)kp_read_uvarint(&in);
    if (type == KP_FEATURE_LEVEL_RECORD_KEY && kp_feature_level_record_read(&in, &a, version, &r) == 0) {
        if (slice_eq_cstr(r.name, "metadata.version")) l->mv = r.feature_level;
        if (slice_eq_cstr(r.name, "eligible.leader.replicas.version")) l->elr = r.feature_level;
    }
    arena_fini(&a);
}

void ctl_bootstrap(const struct ctl_records *bootstrap, const struct ctl_now *now, struct ctl_records *rs)
{
    struct levels l = {0};
    for (int i = 0; i < bootstrap->n; i++) look(&l, ctl_record(bootstrap, i));
    if (l.mv >= MV_TRANSACTIONS) {
        struct kp_begin_transaction_record begin;
        kp_begin_transaction_record_init(&begin);
        begin.name = slice_cstr("Bootstrap records");
        ctl_put(rs, &kp_begin_transaction_record_message, 0, &begin);
    }
    for (int i = 0; i < bootstrap->n; i++) ctl_put_raw(rs, ctl_record(bootstrap, i));
    copies_found(now->conf, now->voters_n, l.elr > 0, rs);
    if (l.mv >= MV_TRANSACTIONS) {
        struct kp_end_transaction_record end;
        kp_end_transaction_record_init(&end);
        ctl_put(rs, &kp_end_transaction_record_message, 0, &end);
    }
}

/* ---- registration ---- */
void ctl_register_broker(const struct image *im, const struct ctl_now *now, struct uuid incarnation,
                         int64_t epoch, struct ctl_records *rs)
{
    const struct conf *conf = now->conf;
    struct kp_register_broker_record r;
    kp_register_broker_record_init(&r);
    r.broker_id = now->node_id;
    r.incarnation_id = incarnation;
    r.broker_epoch = epoch;
    r.end_points = xcalloc(conf->advertised_n, sizeof *r.end_points);
    for (size_t i = 0; i < conf->advertised_n; i++) {
        const struct conf_listener *l = &conf->advertised[i];
        if (l->controller) continue;
        r.end_points[r.end_points_n++] = (struct kp_register_broker_record_broker_endpoint){
            slice_cstr(l->name), slice_cstr(l->host), (uint16_t)l->port, (int16_t)l->security};
    }
    struct feature f[FEATURES_OFFERED_MAX];
    r.features_n = features_offered(conf, f);
    r.features = xcalloc((size_t)r.features_n, sizeof *r.features);
    for (int32_t i = 0; i < r.features_n; i++)
        r.features[i] =
            (struct kp_register_broker_record_broker_feature){slice_cstr(f[i].name), f[i].min, f[i].max};
    r.rack = slice_cstr(conf_has(conf, CONF_BROKER_RACK) ? conf_str(conf, CONF_BROKER_RACK) : NULL);
    r.fenced = false;
    r.log_dirs = xcalloc((size_t)now->dirs_n, sizeof *r.log_dirs);
    for (int i = 0; i < now->dirs_n; i++) r.log_dirs[r.log_dirs_n++] = now->dirs[i].id;
    ctl_put(rs, &kp_register_broker_record_message, ctl_register_version(image_metadata_version(im)), &r);
    free(r.end_points);
    free(r.features);
    free(r.log_dirs);
}

void ctl_register_controller(const struct image *im, const struct ctl_now *now, struct uuid incarnation,
                             struct ctl_records *rs)
{
    const struct conf *conf = now->conf;
    struct kp_register_controller_record r;
    if (image_metadata_version(im) < MV_CONTROLLERS) return;
    kp_register_controller_record_init(&r);
    r.controller_id = now->node_id;
    r.incarnation_id = incarnation;
    r.end_points = xcalloc(conf->listeners_n, sizeof *r.end_points);
    for (size_t i = 0; i < conf->listeners_n; i++) {
        const struct conf_listener *l = &conf->listeners[i];
        if (!l->controller) continue;
        const struct conf_listener e = conf_controller_endpoint(conf, l);
        r.end_points[r.end_points_n++] = (struct kp_register_controller_record_controller_endpoint){
            slice_cstr(e.name), slice_cstr(e.host), (uint16_t)e.port, (int16_t)e.security};
    }
    struct feature f[FEATURES_OFFERED_MAX];
    r.features_n = features_offered(conf, f);
    r.features = xcalloc((size_t)r.features_n, sizeof *r.features);
    for (int32_t i = 0; i < r.features_n; i++)
        r.features[i] = (struct kp_register_controller_record_controller_feature){slice_cstr(f[i].name),
                                                                                  f[i].min, f[i].max};
    if (r.end_points_n) ctl_put(rs, &kp_register_controller_record_message, 0, &r);
    free(r.end_points);
    free(r.features);
}

/* ---- taking over ---- */
/* The replicas that stay eligible when this node alone is in sync; their number. */
static int32_t eligible(const struct image *im, const struct ctl_now *now, const struct image_topic *t,
                        const struct image_part *p, int32_t *out)
{
    int32_t n = 0;
    if (image_feature(im, "eligible.leader.replicas.version") < 1 ||
        elect_min_isr(im, t, p, p->replicas_n) <= 1)
        return 0;
    for (int32_t i = 0; i < p->replicas_n; i++) {
        int32_t id = p->replicas[i];
        if (id != now->node_id &&
            (ids_have(ids_of(p->isr, p->isr_n), id) || ids_have(ids_of(p->elr, p->elr_n), id)))
            out[n++] = id;
    }
    return n;
}

static void take_partition(const struct image *im, const struct ctl_now *now, const struct image_topic *t,
                           int32_t index, bool new_epoch, ctl_where_cb *where, void *arg,
                           struct ctl_records *rs)
{
    const struct image_part *p = &t->parts[index];
    struct kp_partition_change_record r;
    int16_t mv = image_metadata_version(im);
    int32_t self = now->node_id, at = 0;
    bool changed = false, online = false;
    while (at < p->replicas_n && p->replicas[at] != self) at++;
    struct uuid *dirs = xcalloc((size_t)p->replicas_n, sizeof *dirs);
    int32_t *elr = xcalloc((size_t)p->replicas_n, sizeof *elr), elr_n = 0;
    kp_partition_change_record_init(&r);
    r.partition_id = index;
    r.topic_id = t->id;
    if (at < p->replicas_n) {
        struct uuid told = p->dirs ? p->dirs[at] : DIR_UNASSIGNED;
        struct uuid lies = where(arg, t, index, told);
        online = !uuid_is_zero(lies);
        if (online && mv >= MV_DIRECTORIES && !(p->dirs && uuid_eq(told, lies))) {
            for (int32_t i = 0; i < p->replicas_n; i++) dirs[i] = p->dirs ? p->dirs[i] : DIR_MIGRATING;
            dirs[at] = lies;
            r.directories = dirs;
            r.directories_n = p->replicas_n;
            changed = true;
        }
    }
    if (online && (ids_have(ids_of(p->isr, p->isr_n), self) || ids_have(ids_of(p->elr, p->elr_n), self))) {
        elr_n = eligible(im, now, t, p, elr);
        if (new_epoch || p->leader != self || p->isr_n != 1) {
            r.leader = self;
            r.isr = &self;
            r.isr_n = 1;
            changed = true;
        }
        if (mv >= MV_ELR && (!ids_same(ids_of(elr, elr_n), ids_of(p->elr, p->elr_n)) || p->last_elr_n)) {
            r.eligible_leader_replicas = elr;
            r.eligible_leader_replicas_n = elr_n;
            r.last_known_elr = elr;
            r.last_known_elr_n = 0;
            changed = true;
        }
    } else if (p->leader != -1) {
        r.leader = -1;
        changed = true;
    }
    if (changed) ctl_put(rs, &kp_partition_change_record_message, ctl_partition_version(mv), &r);
    free(dirs);
    free(elr);
}

void ctl_take_over(const struct image *im, const struct ctl_now *now, bool crashed, ctl_where_cb *where,
                   void *arg, struct ctl_records *rs)
{
    for (int i = 0; i < im->brokers_n; i++) {
        const struct image_broker *b = &im->brokers[i];
        struct kp_broker_registration_change_record r;
        if (b->id == now->node_id || b->fenced) continue;
        kp_broker_registration_change_record_init(&r);
        r.broker_id = b->id;
        r.broker_epoch = b->epoch;
        r.fenced = 1;
        ctl_put(rs, &kp_broker_registration_change_record_message, 0, &r);
    }
    MAP_FOREACH(it, struct image_topic, t, &im->by_id)
    {
        const struct import x = import_of(im, t->id); /* imported batches have their source's epochs */
        for (int32_t i = 0; i < t->parts_n; i++)
            take_partition(im, now, t, i, crashed && !import_runs(&x), where, arg, rs);
    }
}

void ctl_raise_epochs(const struct image *im, const struct ctl_now *now, struct ctl_records *rs)
{
    int16_t version = ctl_partition_version(image_metadata_version(im));
    MAP_FOREACH(it, struct image_topic, t, &im->by_id)
    {
        const struct import x = import_of(im, t->id);
        for (int32_t i = 0; i < t->parts_n && !import_runs(&x); i++) {
            struct kp_partition_change_record r;
            if (t->parts[i].leader != now->node_id) continue;
            kp_partition_change_record_init(&r);
            r.partition_id = i;
            r.topic_id = t->id;
            r.leader = now->node_id;
            ctl_put(rs, &kp_partition_change_record_message, version, &r);
        }
    }
}
