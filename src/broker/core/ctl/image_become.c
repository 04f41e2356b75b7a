/* An image that runs takes over what another one says, by records: so whoever listens to it hears of every
 * change, as if they had come one by one. For a node that was away while the log was trimmed. */
#include "ctl/ctl.h"
#include "ctl/image_int.h"
#include "ctl/recovery.h"
#include "kp/metadata_records.h"

#include <stdlib.h>

static void drop_topics(const struct image *im, const struct image *to, struct ctl_records *rs)
{
    MAP_FOREACH(it, struct image_topic, t, &im->by_id)
    {
        struct kp_remove_topic_record r = {.topic_id = t->id};
        const struct image_topic *other = image_topic_by_id(to, t->id);
        /* Only a recovery from an older copy takes partitions away. */
        if (!other || other->parts_n < t->parts_n) ctl_put(rs, &kp_remove_topic_record_message, 0, &r);
    }
}

static void drop_configs(const struct image *im, const struct image *to, struct ctl_records *rs)
{
    MAP_FOREACH(it, struct image_configs, c, &im->configs)
    {
        const struct image_configs *other = image_configs(to, c->type, c->resource);
        for (int i = 0; i < c->n; i++)
            if (!image_config(other, c->v[i].name).p)
                ctl_set_config(c->type, c->resource, c->v[i].name, (struct slice){0}, rs);
    }
}

static void drop_brokers_and_features(const struct image *im, const struct image *to, struct ctl_records *rs)
{
    for (int i = 0; i < im->brokers_n; i++) {
        struct kp_unregister_broker_record r = {im->brokers[i].id, im->brokers[i].epoch};
        if (!image_broker(to, r.broker_id)) ctl_put(rs, &kp_unregister_broker_record_message, 0, &r);
    }
    for (int i = 0; i < im->features_n; i++) {
        struct kp_feature_level_record r = {slice_cstr(im->features[i].name), 0};
        if (!image_feature(to, im->features[i].name)) ctl_put(rs, &kp_feature_level_record_message, 0, &r);
    }
}

static void drop_fact(const struct image_fact *f, struct ctl_records *rs)
{
    const struct slice key = slice_of(f->bytes, f->key_n);
    struct arena a;
    arena_init(&a);
    if (f->kind == IMAGE_ACL) {
        struct kp_remove_access_control_entry_record r;
        memcpy(r.id.b, key.p, sizeof r.id.b);
        ctl_put(rs, &kp_remove_access_control_entry_record_message, 0, &r);
    } else if (f->kind == IMAGE_SCRAM) { /* its key: the mechanism in a byte, the user */
        struct kp_remove_user_scram_credential_record r = {slice_of(key.p + 1, key.n - 1), (int8_t)key.p[0]};
        ctl_put(rs, &kp_remove_user_scram_credential_record_message, 0, &r);
    } else if (f->kind == IMAGE_CONTROLLER) {
        struct kp_unregister_controller_record r = {.controller_id = (int32_t)load_be32(key.p)};
        ctl_put(rs, &kp_unregister_controller_record_message, 0, &r);
    } else if (f->kind == IMAGE_TOKEN) {
        struct kp_remove_delegation_token_record r = {.token_id = key};
        ctl_put(rs, &kp_remove_delegation_token_record_message, 0, &r);
    } else if (f->kind == IMAGE_QUOTA) {
        struct kp_client_quota_record r;
        int rc = image_quota_read(&a, f, &r);
        ASSERT(rc == 0); /* it was applied */
        r.remove = true;
        ctl_put(rs, &kp_client_quota_record_message, 0, &r);
    }
    arena_fini(&a);
}

static void drop_facts(const struct image *im, const struct image *to, struct ctl_records *rs)
{
    for (int kind = 0; kind < IMAGE_KINDS_N; kind++) {
        int n;
        struct image_fact **v = image_facts(im, (enum image_kind)kind, &n);
        for (int i = 0; i < n; i++) {
            const struct slice key = slice_of(v[i]->bytes, v[i]->key_n);
            if (!image_fact(to, (enum image_kind)kind, key)) drop_fact(v[i], rs);
        }
        free(v);
    }
}

int image_become(struct image *im, struct image *to, int64_t offset, char why[IMAGE_WHY_BYTES])
{
    struct ctl_records rs;
    int rc = 0;
    ctl_records_init(&rs);
    if (im->in_transaction) {
        struct kp_abort_transaction_record r;
        kp_abort_transaction_record_init(&r);
        ctl_put(&rs, &kp_abort_transaction_record_message, 0, &r);
    }
    drop_topics(im, to, &rs);
    drop_configs(im, to, &rs);
    drop_facts(im, to, &rs);
    drop_brokers_and_features(im, to, &rs);
    image_write(to, &rs);
    im->reverting = recoveries_before(offset + 1) != recoveries_before(im->offset + 1);
    for (int i = 0; i < rs.n && rc == 0; i++) rc = image_apply(im, ctl_record(&rs, i), offset, why);
    im->reverting = false;
    if (rc == 0) im->next_producer_id = to->next_producer_id;
    ctl_records_fini(&rs);
    return rc;
}
