#include "ctl/ctl.h"
#include "base/props.h"
#include "base/text.h"
#include "base/strbuf.h"
#include "base/topic_name.h"
#include "ctl/brokers.h"
#include "ctl/copies.h"
#include "ctl/elect.h"
#include "ctl/imports.h"
#include "ctl/placement.h"
#include "ctl/replicas.h"
#include "kp/import.h"
#include "kp/metadata_records.h"
#include "tiered/event.h"

#include <stdlib.h>

void ctl_set_config(int8_t type, struct slice resource, struct slice name, struct slice value,
                    struct ctl_records *rs)
{
    struct kp_config_record r = {
        .resource_type = type, .resource_name = resource, .name = name, .value = value};
    ctl_put(rs, &kp_config_record_message, 0, &r);
}

/* A partition that commits nothing, for want of a leader or of in-sync replicas, keeps its candidates. Its
 * new minimum is at least the lower of the old one and `least`. */
static void candidates_restore(const struct image *im, const struct image_topic *t, int32_t least,
                               struct ctl_records *rs)
{
    for (int32_t i = 0; t && i < t->parts_n; i++) {
        const struct image_part *p = &t->parts[i];
        struct kp_partition_change_record r;
        if (!p->elr_n && !p->last_elr_n) continue;
        if (p->leader >= 0 && p->isr_n >= elect_min_isr(im, t, p, (int32_t)min_i64(least, p->replicas_n)))
            continue;
        kp_partition_change_record_init(&r);
        r.topic_id = t->id;
        r.partition_id = i;
        r.eligible_leader_replicas = p->elr;
        r.eligible_leader_replicas_n = p->elr_n;
        r.last_known_elr = p->last_elr;
        r.last_known_elr_n = p->last_elr_n;
        ctl_put(rs, &kp_partition_change_record_message, ctl_partition_version(image_metadata_version(im)),
                &r);
    }
}

/* Replicas that were eligible because fewer than before were enough would lead without what was acknowledged
 * since (KIP-966). */
void ctl_alter_config(const struct image *im, int8_t type, struct slice resource, struct slice name,
                      struct slice value, struct ctl_records *rs)
{
    struct kp_clear_elr_record r = {.topic_name = type == 2 ? resource : KP_EMPTY};
    bool current = type == 2 || rs->n == 0; /* otherwise the request may have lowered a topic's own value */
    ctl_set_config(type, resource, name, value, rs);
    if (!elect_keeps_elr(im) || !slice_eq_cstr(name, "min.insync.replicas")) return;
    ctl_put(rs, &kp_clear_elr_record_message, 0, &r);
    int64_t n;
    int32_t least = current && text_i64(java_trim(value), &n) && n >= 1 && n <= INT32_MAX ? (int32_t)n : 1;
    /* A controller of Apache Kafka would elect one candidate, and keep the others while it commits alone. */
    if (least == 1 && imports_some_controller_lacks(im, CTL_LOG_ENDS_FEATURE)) return;
    if (type == 2) candidates_restore(im, image_topic(im, resource), least, rs);
    else MAP_FOREACH(it, const struct image_topic, t, &im->by_id) candidates_restore(im, t, least, rs);
}

void ctl_count_dirs(const struct image *im, struct ctl_now *now)
{
    for (int i = 0; i < now->dirs_n; i++) now->dirs[i].parts_n = 0;
    if (now->dirs_n < 2) return; /* no choice, no need */
    MAP_FOREACH(it, struct image_topic, t, &im->by_id)
    for (int32_t i = 0; i < t->parts_n; i++)
        for (int32_t k = 0; t->parts[i].dirs && k < t->parts[i].replicas_n; k++)
            for (int d = 0; t->parts[i].replicas[k] == now->node_id && d < now->dirs_n; d++)
                now->dirs[d].parts_n += uuid_eq(now->dirs[d].id, t->parts[i].dirs[k]);
}

/* A new partition on these brokers; those that live are in sync, and the first of them leads. */
static void put_partition(const struct image *im, struct ctl_now *now, struct uuid topic, int32_t index,
                          int32_t *replicas, int32_t n, struct ctl_records *rs)
{
    struct kp_partition_record r;
    int32_t *isr = xcalloc((size_t)n, sizeof *isr);
    struct uuid *dirs = xcalloc((size_t)n, sizeof *dirs);
    kp_partition_record_init(&r);
    r.isr_n = 0;
    for (int32_t i = 0; i < n; i++) {
        if (elect_active(im, replicas[i])) isr[r.isr_n++] = replicas[i];
        dirs[i] = placement_dir(im, now, replicas[i]);
    }
    ASSERT(r.isr_n > 0); /* no assignment without an active broker gets here */
    r.partition_id = index;
    r.topic_id = topic;
    r.replicas = replicas;
    r.replicas_n = r.directories_n = n;
    r.isr = isr;
    r.leader = isr[0];
    r.leader_epoch = 0;
    r.partition_epoch = 0;
    r.directories = dirs;
    ctl_put(rs, &kp_partition_record_message, ctl_partition_version(image_metadata_version(im)), &r);
    free(isr);
    free(dirs);
}

static int check_placement(const struct image *im, struct ctl_now *now, int32_t replicas_n,
                           struct strbuf *why)
{
    struct placement p;
    placement_init(&p, im, now->prng);
    int rc = placement_check(&p, replicas_n, why);
    placement_fini(&p);
    return rc;
}

/* Partitions from..to-1 on brokers that are chosen here; check_placement has allowed it. */
static void place_partitions(const struct image *im, struct ctl_now *now, struct uuid topic, int32_t from,
                             int32_t to, int32_t replicas_n, struct ctl_records *rs)
{
    struct placement p;
    int32_t *replicas = xcalloc((size_t)replicas_n, sizeof *replicas);
    placement_init(&p, im, now->prng);
    for (int32_t i = from; i < to; i++) {
        placement_next(&p, replicas_n, replicas);
        put_partition(im, now, topic, i, replicas, replicas_n, rs);
    }
    placement_fini(&p);
    free(replicas);
}

int ctl_assign_dir(const struct image *im, struct ctl_now *now, struct uuid topic_id, int32_t index,
                   struct uuid dir, struct ctl_records *rs)
{
    const struct image_topic *t = image_topic_by_id(im, topic_id);
    struct arena a;
    struct elect e;
    arena_init(&a);
    elect_init(&e, im, now, &a);
    int rc = t ? ctl_replica_dir(&e, t, index, now->node_id, dir, rs) : ERR_UNKNOWN_TOPIC_OR_PARTITION;
    arena_fini(&a);
    return rc;
}

int ctl_check_replicas(const struct image *im, const int32_t *ids, int32_t n, struct strbuf *why)
{
    int rc = 0;
    if (n <= 0) {
        strbuf_add_cstr(why, "The manual partition assignment includes an empty replica list.");
        return ERR_INVALID_REPLICA_ASSIGNMENT;
    }
    int32_t *v = xcalloc((size_t)n, sizeof *v);
    memcpy(v, ids, (size_t)n * sizeof *v);
    qsort(v, (size_t)n, sizeof *v, ids_cmp);
    for (int32_t i = 0; i < n && rc == 0; i++) {
        if (i && v[i] == v[i - 1])
            strbuf_printf(why, "The manual partition assignment includes the broker %d more than once.",
                          v[i]);
        else if (!image_broker(im, v[i]))
            strbuf_printf(
                why, "The manual partition assignment includes broker %d, but no such broker is registered.",
                v[i]);
        else if (!placement_has_dir(image_broker(im, v[i])))
            strbuf_printf(why,
                          "The manual partition assignment includes broker %d, but all its log directories "
                          "are cordoned.",
                          v[i]);
        else continue;
        rc = ERR_INVALID_REPLICA_ASSIGNMENT;
    }
    free(v);
    return rc;
}

/* The same for a new partition, which begins with those that live. replicas_n: of the topic's others, 0 for
 * the first one. */
static int check_assignment(const struct image *im, int32_t index, const int32_t *ids, int32_t n,
                            int32_t replicas_n, struct strbuf *why)
{
    int rc = ctl_check_replicas(im, ids, n, why);
    if (rc) return rc;
    if (replicas_n && n != replicas_n) {
        strbuf_printf(why,
                      "The manual partition assignment includes a partition with %d replica(s), but this is "
                      "not consistent with previous partitions, which have %d replica(s).",
                      n, replicas_n);
        return ERR_INVALID_REPLICA_ASSIGNMENT;
    }
    for (int32_t i = 0; i < n; i++)
        if (elect_active(im, ids[i])) return 0;
    strbuf_printf(
        why,
        "All brokers specified in the manual partition assignment for partition %d are fenced or in "
        "controlled shutdown.",
        index);
    return ERR_INVALID_REPLICA_ASSIGNMENT;
}

/* Each of n indexes below n: then none is there twice. The first one that is missing is told after what is
 * wrong with the assignments before it. */
static int check_assignments(const struct image *im, const struct kp_create_topics_request_creatable_topic *t,
                             struct strbuf *why)
{
    int32_t n = t->assignments_n;
    bool *found = xcalloc((size_t)n, sizeof *found);
    int rc = 0;
    for (int32_t i = 0; i < n; i++) {
        int32_t index = t->assignments[i].partition_index;
        if (index >= 0 && index < n) found[index] = true;
    }
    for (int32_t i = 0; i < n && !rc; i++) {
        if (!found[i]) {
            strbuf_add_cstr(why, "partitions should be a consecutive 0-based integer sequence");
            rc = ERR_INVALID_REPLICA_ASSIGNMENT;
        } else
            rc =
                check_assignment(im, t->assignments[i].partition_index, t->assignments[i].broker_ids,
                                 t->assignments[i].broker_ids_n, i ? t->assignments[0].broker_ids_n : 0, why);
    }
    free(found);
    return rc;
}

int64_t ctl_partitions_asked(const struct kp_create_topics_request_creatable_topic *t,
                             const struct conf *conf)
{
    if (t->assignments_n > 0) return t->assignments_n;
    return t->num_partitions == -1 ? conf_i64(conf, CONF_NUM_PARTITIONS) : max_i64(t->num_partitions, 0);
}

static int check_new_name(const struct image *im, struct slice name, struct strbuf *why)
{
    int rc = topic_name_check(name, why);
    if (rc) return rc;
    if (slice_eq_cstr(name, "__cluster_metadata")) {
        strbuf_add_cstr(why, "Creation of internal topic __cluster_metadata is prohibited.");
        return ERR_INVALID_REQUEST;
    }
    if (image_topic(im, name)) {
        strbuf_printf(why, "Topic '%.*s' already exists.", (int)name.n, (const char *)name.p);
        return ERR_TOPIC_ALREADY_EXISTS;
    }
    const struct image_topic *other = image_topic_colliding(im, name);
    if (!other) return 0;
    strbuf_printf(why, "Topic '%.*s' collides with existing topic: %s", (int)name.n, (const char *)name.p,
                  other->name);
    return ERR_INVALID_TOPIC_EXCEPTION;
}

int32_t ctl_replicas_asked(const struct image *im, const struct kp_create_topics_request_creatable_topic *t,
                           const struct conf *conf)
{
    if (t->assignments_n > 0) return t->assignments[0].broker_ids_n;
    return t->replication_factor == -1 ? copies_default(im, conf) : t->replication_factor;
}

/* A topic that names the replicas of its partitions. */
static int check_assigned(const struct image *im, const struct kp_create_topics_request_creatable_topic *t,
                          struct strbuf *why)
{
    if (t->num_partitions != -1 || t->replication_factor != -1) {
        strbuf_add_cstr(
            why, t->num_partitions != -1
                     ? "A manual partition assignment was specified, but numPartitions was not set to -1."
                     : "A manual partition assignment was specified, but replication factor was not set "
                       "to -1.");
        return ERR_INVALID_REQUEST;
    }
    return check_assignments(im, t, why);
}

/* One that leaves them to us; -1 is the broker's default. */
static int check_asked(const struct image *im, struct ctl_now *now,
                       const struct kp_create_topics_request_creatable_topic *t, struct strbuf *why)
{
    struct strbuf reason;
    int32_t rf = ctl_replicas_asked(im, t, now->conf);
    if (t->replication_factor < -1 || t->replication_factor == 0) {
        strbuf_add_cstr(why, "Replication factor must be larger than 0, or -1 to use the default value.");
        return ERR_INVALID_REPLICATION_FACTOR;
    }
    if (t->num_partitions < -1 || t->num_partitions == 0) {
        strbuf_add_cstr(why, "Number of partitions was set to an invalid non-positive value.");
        return ERR_INVALID_PARTITIONS;
    }
    if (t->replication_factor == -1 && now->awaits_broker) {
        strbuf_printf(why,
                      "Node %d has not registered as a broker yet, so the topic would get too few replicas. "
                      "Start that node, or name a replication factor.",
                      now->awaited_broker);
        return ERR_NOT_ENOUGH_REPLICAS;
    }
    strbuf_init(&reason);
    int rc = check_placement(im, now, rf, &reason);
    if (rc) strbuf_printf(why, "Unable to replicate the partition %d time(s): %s", rf, strbuf_cstr(&reason));
    strbuf_fini(&reason);
    return rc;
}

static void put_assigned(const struct image *im, struct ctl_now *now, struct uuid id,
                         const struct kp_create_topics_request_creatable_topic *t, struct ctl_records *rs)
{
    int32_t *at = xcalloc((size_t)t->assignments_n, sizeof *at); /* of a partition, in the request */
    for (int32_t i = 0; i < t->assignments_n; i++) at[t->assignments[i].partition_index] = i;
    for (int32_t i = 0; i < t->assignments_n; i++)
        put_partition(im, now, id, i, t->assignments[at[i]].broker_ids, t->assignments[at[i]].broker_ids_n,
                      rs);
    free(at);
}

static int check_new_configs(const struct kp_create_topics_request_creatable_topic *t, struct strbuf *why)
{
    for (int32_t i = 0; i < t->configs_n; i++) {
        if (t->configs[i].value.p) continue;
        strbuf_printf(why, "Null value not supported for topic configs: %.*s", (int)t->configs[i].name.n,
                      (const char *)t->configs[i].name.p);
        return ERR_INVALID_CONFIG;
    }
    return 0;
}

static int check_topic(const struct image *im, struct ctl_now *now,
                       const struct kp_create_topics_request_creatable_topic *t, struct strbuf *why)
{
    int64_t n = ctl_partitions_asked(t, now->conf);
    int rc = check_new_name(im, t->name, why);
    if (rc == 0) rc = t->assignments_n > 0 ? check_assigned(im, t, why) : check_asked(im, now, t, why);
    if (rc == 0 && n > CTL_PARTITIONS_MAX) {
        strbuf_add_cstr(why, "Excessively large number of partitions per request.");
        rc = ERR_POLICY_VIOLATION;
    }
    return rc ? rc : check_new_configs(t, why);
}

static void put_topic(const struct image *im, struct ctl_now *now,
                      const struct kp_create_topics_request_creatable_topic *t, struct uuid id,
                      struct ctl_records *rs)
{
    int64_t n = ctl_partitions_asked(t, now->conf);
    struct kp_topic_record r = {.name = t->name, .topic_id = id};
    ctl_put(rs, &kp_topic_record_message, 0, &r);
    for (int32_t i = 0; i < t->configs_n; i++)
        ctl_set_config(2, t->name, t->configs[i].name, t->configs[i].value, rs);
    if (t->assignments_n > 0) put_assigned(im, now, id, t, rs);
    else place_partitions(im, now, id, 0, (int32_t)n, ctl_replicas_asked(im, t, now->conf), rs);
}

int ctl_create_topic(const struct image *im, struct ctl_now *now,
                     const struct kp_create_topics_request_creatable_topic *t, struct ctl_records *rs,
                     struct uuid *id_out, int32_t *parts_out, struct strbuf *why)
{
    int rc = check_topic(im, now, t, why);
    if (rc) return rc;
    *id_out = prng_id(now->prng);
    *parts_out = (int32_t)ctl_partitions_asked(t, now->conf);
    put_topic(im, now, t, *id_out, rs);
    return 0;
}

int ctl_create_topic_with_id(const struct image *im, struct ctl_now *now,
                             const struct kp_create_topics_request_creatable_topic *t, struct uuid id,
                             struct ctl_records *rs, struct strbuf *why)
{
    int rc = check_topic(im, now, t, why);
    if (rc == 0) put_topic(im, now, t, id, rs);
    return rc;
}

int ctl_delete_topic(const struct image *im, struct uuid id, struct ctl_records *rs)
{
    if (!image_topic_by_id(im, id)) return ERR_UNKNOWN_TOPIC_ID;
    struct kp_remove_topic_record r = {.topic_id = id};
    ctl_put(rs, &kp_remove_topic_record_message, 0, &r);
    ctl_forget_import(im, id, rs);
    return 0;
}

int ctl_create_partitions(const struct image *im, struct ctl_now *now,
                          const struct kp_create_partitions_request_topic *t, struct ctl_records *rs,
                          struct strbuf *why)
{
    const struct image_topic *topic = image_topic(im, t->name);
    const struct import x = topic ? import_of(im, topic->id) : (struct import){0};
    if (topic && (slice_eq_cstr(t->name, TIERED_TOPIC) || topic_name_is_internal(t->name))) {
        strbuf_printf(
            why,
            "%s cannot get more partitions: their number decides where each of its records is looked for.",
            topic->name);
        return ERR_POLICY_VIOLATION;
    }
    if (!import_runs(&x)) return ctl_grow_topic(im, now, t, rs, why);
    strbuf_add_cstr(why, "The topic has its source's partitions while it is mirrored or restored.");
    return ERR_POLICY_VIOLATION;
}

int ctl_grow_topic(const struct image *im, struct ctl_now *now,
                   const struct kp_create_partitions_request_topic *t, struct ctl_records *rs,
                   struct strbuf *why)
{
    struct image_topic *topic = image_topic(im, t->name);
    if (!topic) return ERR_UNKNOWN_TOPIC_OR_PARTITION;
    if (t->count == topic->parts_n) {
        strbuf_printf(why, "Topic already has %d partition(s).", topic->parts_n);
        return ERR_INVALID_PARTITIONS;
    }
    if (t->count < topic->parts_n) {
        strbuf_printf(why, "The topic %s currently has %d partition(s); %d would not be an increase.",
                      topic->name, topic->parts_n, t->count);
        return ERR_INVALID_PARTITIONS;
    }
    int32_t more = t->count - topic->parts_n;
    if (more > CTL_PARTITIONS_MAX) {
        strbuf_printf(why, "%d partitions are more than the %d that one request may create.", more,
                      CTL_PARTITIONS_MAX);
        return ERR_POLICY_VIOLATION;
    }
    if (t->assignments_n >= 0 && t->assignments_n != more) {
        strbuf_printf(
            why, "Attempted to add %d additional partition(s), but only %d assignment(s) were specified.",
            more, t->assignments_n);
        return ERR_INVALID_REPLICA_ASSIGNMENT;
    }
    int32_t from = topic->parts_n, replicas_n = topic->parts[0].replicas_n - topic->parts[0].removing_n;
    int rc = t->assignments_n < 0 ? check_placement(im, now, replicas_n, why) : 0;
    for (int32_t i = 0; i < t->assignments_n && rc == 0; i++)
        rc = check_assignment(im, from + i, t->assignments[i].broker_ids, t->assignments[i].broker_ids_n,
                              replicas_n, why);
    if (rc) return rc;
    for (int32_t i = 0; i < t->assignments_n; i++)
        put_partition(im, now, topic->id, from + i, t->assignments[i].broker_ids,
                      t->assignments[i].broker_ids_n, rs);
    if (t->assignments_n < 0) place_partitions(im, now, topic->id, from, t->count, replicas_n, rs);
    return 0;
}

/* A producer that reaches another cluster at its old address keeps its ID. If that cluster had given the same
 * ID away, it would drop the records as duplicates. So a cluster begins with one of these blocks, by chance.
 * It does so again after an import or a recovery, which lead every copy of a cluster to the same multiple of
 * IMPORT_PRODUCER_LEAP. */
#define FIRST_BLOCKS (IMPORT_PRODUCER_LEAP / 2 / CTL_PRODUCER_IDS)

void ctl_producer_ids(const struct image *im, int32_t broker, int64_t broker_epoch, struct uuid chance,
                      struct ctl_records *rs, int64_t *first)
{
    *first = im->next_producer_id;
    if (*first % IMPORT_PRODUCER_LEAP == 0)
        *first += (int64_t)(load_be64(chance.b + 8) % FIRST_BLOCKS) * CTL_PRODUCER_IDS;
    struct kp_producer_ids_record r = {
        .broker_id = broker, .broker_epoch = broker_epoch, .next_producer_id = *first + CTL_PRODUCER_IDS};
    ctl_put(rs, &kp_producer_ids_record_message, 0, &r);
}
