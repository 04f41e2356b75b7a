/* Decisions about the cluster itself: which brokers are registered, at which levels its features stand. */
#include "ctl/ctl.h"
#include "ctl/elect.h"
#include "ctl/feature.h"
#include "kp/metadata_records.h"
#include "kp/update_features.h"

#include <stdio.h>
#include <stdlib.h>

int ctl_unregister_broker(const struct image *im, struct ctl_now *now, int32_t id, struct ctl_records *rs,
                          struct strbuf *why)
{
    struct arena a;
    struct elect e;
    const struct image_broker *b = image_broker(im, id);
    if (!b) {
        strbuf_printf(why, "Broker ID %d is not currently registered", id);
        return ERR_BROKER_ID_NOT_REGISTERED;
    }
    if (id == ctl_own_broker(now)) { /* it would have no leader for any partition, itself included */
        strbuf_printf(why, "Broker %d is handling this request and cannot be unregistered while it runs.",
                      id);
        return ERR_INVALID_REQUEST;
    }
    arena_init(&a);
    elect_init(&e, im, now, &a);
    e.gone = id;
    elect_all(&e, rs);
    arena_fini(&a);
    struct kp_unregister_broker_record r = {.broker_id = id, .broker_epoch = b->epoch};
    ctl_put(rs, &kp_unregister_broker_record_message, 0, &r);
    return 0;
}

int ctl_unregister_controller(const struct image *im, int32_t id, struct ctl_records *rs, struct strbuf *err)
{
    uint8_t key[4];
    store_be32(key, (uint32_t)id);
    if (image_metadata_version(im) < MV_UNREGISTER) {
        strbuf_add_cstr(err, "The current MetadataVersion is too old to support controller unregistration.");
        return ERR_UNSUPPORTED_VERSION;
    }
    if (!image_fact(im, IMAGE_CONTROLLER, slice_of(key, sizeof key))) {
        strbuf_printf(err, "Controller ID %d is not currently registered.", id);
        return ERR_CONTROLLER_ID_NOT_REGISTERED;
    }
    struct kp_unregister_controller_record r = {.controller_id = id};
    ctl_put(rs, &kp_unregister_controller_record_message, 0, &r);
    return 0;
}

/* ---- features ---- */
enum { UPGRADE = 1, SAFE_DOWNGRADE = 2, UNSAFE_DOWNGRADE = 3 };
#define METADATA_VERSION "metadata.version"
#define KRAFT_VERSION "kraft.version"
#define ALL_FAILED "The update failed for all features since the following feature had an error: "
#define ELR_VERSION "eligible.leader.replicas.version"

typedef const struct kp_update_features_request_feature_update_key update;

static int invalid(struct strbuf *why, update *u, const char *reason)
{
    strbuf_add_cstr(why, ALL_FAILED "Invalid update version ");
    strbuf_printf(why, "%d for feature ", u->max_version_level);
    strbuf_add(why, u->feature.p, u->feature.n);
    strbuf_printf(why, ". %s", reason);
    return ERR_INVALID_UPDATE_VERSION;
}

/* A controller that replays a level beyond its range exits, and may take the quorum with it. */
static bool controller_objects(const struct image_fact *f, update *u, char text[160])
{
    struct image_range r = image_controller_range(f, u->feature);
    snprintf(text, 160, "Controller %d only supports versions %d-%d", (int32_t)load_be32(f->bytes), r.min,
             r.max);
    return u->max_version_level < r.min || u->max_version_level > r.max;
}

static bool is_unregistered(const struct image *im, int32_t voter, char text[160])
{
    snprintf(text, 160, "controller %d has not registered, and may not support this feature", voter);
    return !image_controller(im, voter);
}

/* Returns NULL if this code, every registered node and every voter are known to support the level. */
static const char *not_supported(const struct image *im, const struct ctl_now *now, update *u, char text[160])
{
    size_t n;
    const int self = (int)conf_i64(now->conf, CONF_NODE_ID);
    int16_t min = MV_FIRST, max = MV_LATEST;
    const struct feature *f = features_known(&n);
    for (size_t i = 0; i < n; i++)
        if (slice_eq_cstr(u->feature, f[i].name)) min = f[i].min, max = f[i].max;
    snprintf(text, 160, "Local controller %d only supports versions %d-%d", self, min, max);
    if (u->max_version_level < min || u->max_version_level > max) return text;
    for (int i = 0; i < im->brokers_n; i++) {
        const struct image_range *r = NULL;
        for (int k = 0; k < im->brokers[i].features_n; k++)
            if (slice_eq(im->brokers[i].features[k].name, u->feature)) r = &im->brokers[i].features[k];
        snprintf(text, 160, "Broker %d does not support this feature.", im->brokers[i].id);
        if (!r && u->max_version_level) return text;
        if (!r || (u->max_version_level >= r->min && u->max_version_level <= r->max)) continue;
        snprintf(text, 160, "Broker %d only supports versions %d-%d", im->brokers[i].id, r->min, r->max);
        return text;
    }
    int facts_n = 0;
    bool objects = false;
    struct image_fact **facts = image_facts(im, IMAGE_CONTROLLER, &facts_n);
    for (int i = 0; i < facts_n && !objects; i++)
        objects = (int32_t)load_be32(facts[i]->bytes) != self && controller_objects(facts[i], u, text);
    free(facts);
    for (int i = 0; i < now->voters.n && !objects && image_metadata_version(im) >= MV_CONTROLLERS; i++)
        objects = now->voters.v[i] != self && is_unregistered(im, (int32_t)now->voters.v[i], text);
    return objects ? text : NULL;
}

static int16_t level_now(const struct image *im, struct slice name)
{
    if (slice_eq_cstr(name, METADATA_VERSION)) return image_metadata_version(im);
    if (slice_eq_cstr(name, KRAFT_VERSION)) return im->kraft_version;
    for (int i = 0; i < im->features_n; i++)
        if (slice_eq_cstr(name, im->features[i].name)) return im->features[i].level;
    return 0;
}

/* What is asked of each feature that this code knows, metadata.version first; of one named twice, what is
 * said last. */
#define SLOTS_MAX 16
struct updates {
    update *of[SLOTS_MAX];
    int16_t mv; /* once the whole request is done */
};

static int updates_gather(struct updates *x, const struct image *im,
                          const struct kp_update_features_request *q, struct strbuf *why)
{
    size_t n;
    const struct feature *f = features_known(&n);
    *x = (struct updates){.mv = image_metadata_version(im)};
    ASSERT(n < SLOTS_MAX);
    for (int32_t i = 0; i < q->feature_updates_n; i++) {
        update *u = &q->feature_updates[i];
        size_t k = 0;
        if (!slice_eq_cstr(u->feature, METADATA_VERSION))
            for (k = 1; k <= n && !slice_eq_cstr(u->feature, f[k - 1].name);) k++;
        if (k > n) return invalid(why, u, "The controller does not support this feature.");
        x->of[k] = u;
    }
    if (x->of[0]) x->mv = x->of[0]->max_version_level;
    return 0;
}

static int check_dependencies(update *u, int16_t mv, struct strbuf *why)
{
    size_t n;
    const struct feature *f = features_known(&n);
    for (size_t i = 0; i < n; i++) {
        char text[160];
        if (!slice_eq_cstr(u->feature, f[i].name)) continue;
        int16_t needs = feature_needs(&f[i], u->max_version_level);
        if (mv >= needs) return 0;
        snprintf(text, sizeof text, "%s could not be set to %d because it depends on %s level %d", f[i].name,
                 u->max_version_level, METADATA_VERSION, needs);
        return invalid(why, u, text);
    }
    return 0;
}

static bool some_isr_is_empty(const struct image *im)
{
    MAP_FOREACH(it, const struct image_topic, t, &im->by_id)
    for (int32_t i = 0; i < t->parts_n; i++)
        if (!t->parts[i].isr_n) return true;
    return false;
}

static int check_update(const struct image *im, const struct ctl_now *at, int16_t mv, update *u,
                        struct strbuf *why)
{
    char text[160];
    int16_t now = level_now(im, u->feature), to = u->max_version_level;
    if (u->upgrade_type < UPGRADE || u->upgrade_type > UNSAFE_DOWNGRADE)
        return invalid(why, u, "The controller does not support the given upgrade type.");
    if (to < 0) return invalid(why, u, "A feature version cannot be less than 0.");
    const char *reason = not_supported(im, at, u, text);
    if (reason) return invalid(why, u, reason);
    if (to < now && u->upgrade_type == UPGRADE)
        return invalid(
            why, u,
            "Can't downgrade the version of this feature without setting the upgrade type to either "
            "safe or unsafe downgrade.");
    if (to > now && u->upgrade_type != UPGRADE) return invalid(why, u, "Can't downgrade to a newer version.");
    if (slice_eq_cstr(u->feature, METADATA_VERSION)) {
        if (to >= now || !feature_changes_metadata(now, to)) return 0;
        strbuf_printf(why, ALL_FAILED "Unsupported metadata.version downgrade from %d to %d. %s", now, to,
                      u->upgrade_type == UNSAFE_DOWNGRADE
                          ? "Unsafe metadata downgrade is not supported in this version."
                          : "Refusing to perform the requested downgrade because it might delete metadata "
                            "information.");
        return ERR_INVALID_UPDATE_VERSION;
    }
    if (slice_eq_cstr(u->feature, KRAFT_VERSION) && to < now)
        return invalid(why, u, "The voters are stored in the log and may no longer match the configuration.");
    if (slice_eq_cstr(u->feature, ELR_VERSION) && to < now && some_isr_is_empty(im))
        return invalid(why, u,
                       "Partitions without a leader would not get one again. Start their brokers first.");
    return check_dependencies(u, mv, why);
}

/* Such replicas were eligible before the feature was switched off, and may have missed commits since. */
static bool some_elr_is_left(const struct image *im)
{
    MAP_FOREACH(it, struct image_topic, t, &im->by_id)
    for (int32_t i = 0; i < t->parts_n; i++)
        if (t->parts[i].elr_n || t->parts[i].last_elr_n) return true;
    return false;
}

/* Where eligible replicas begin to count, min.insync.replicas is one number for the whole cluster (KIP-966).
 */
static void put_elr(const struct image *im, const struct ctl_now *now, struct ctl_records *rs)
{
    struct slice name = slice_cstr("min.insync.replicas");
    if (some_elr_is_left(im))
        ctl_put(rs, &kp_clear_elr_record_message, 0, &(struct kp_clear_elr_record){KP_EMPTY});
    MAP_FOREACH(it, struct image_configs, c, &im->configs)
    if (c->type == 4 && c->resource.n && image_config(c, name).p)
        ctl_set_config(4, c->resource, name, (struct slice){0}, rs);
    if (image_config(image_configs(im, 4, KP_EMPTY), name).p) return;
    char n[24];
    snprintf(n, sizeof n, "%lld", (long long)conf_i64(now->conf, CONF_MIN_INSYNC_REPLICAS));
    ctl_set_config(4, KP_EMPTY, name, slice_cstr(n), rs);
}

int ctl_update_features(const struct image *im, const struct ctl_now *now,
                        const struct kp_update_features_request *q, struct ctl_records *rs,
                        struct strbuf *why)
{
    struct updates x;
    int rc = updates_gather(&x, im, q, why);
    for (int i = SLOTS_MAX;
         i-- > 0 && rc == 0;) /* Kafka names another feature's error before metadata.version's */
        if (x.of[i]) rc = check_update(im, now, x.mv, x.of[i], why);
    for (int i = 0; i < SLOTS_MAX && rc == 0; i++) {
        update *u = x.of[i];
        if (!u) continue;
        if (slice_eq_cstr(u->feature, KRAFT_VERSION)) continue; /* a control record says its level */
        struct kp_feature_level_record r = {u->feature, u->max_version_level};
        ctl_put(rs, &kp_feature_level_record_message, 0, &r);
        if (slice_eq_cstr(u->feature, ELR_VERSION) && u->max_version_level && !level_now(im, u->feature))
            put_elr(im, now, rs);
    }
    return rc;
}
