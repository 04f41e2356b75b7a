/* Replication throttles (KIP-73): a rate on each broker, and on each topic the replicas that it applies to.
 * The marked lists are written before the rates and removed after them, so a run that is killed at any moment
 * leaves no rate without a mark. */
#include "rebalance/rebalance_int.h"
#include "conf/conf.h"
#include "kp/describe_cluster.h"
#include "kp/describe_configs.h"

#include <stdio.h>

static const char *const rates[] = {"leader.replication.throttled.rate",
                                    "follower.replication.throttled.rate",
                                    "replica.alter.log.dirs.io.max.bytes.per.second"};

/* value NULL removes the rates. */
static int rates_put(struct admin *a, int32_t id, const char *value)
{
    const struct admin_setting v[] = {{rates[0], value}, {rates[1], value}, {rates[2], value}};
    char name[12];
    snprintf(name, sizeof name, "%d", id);
    int rc = admin_configure(a, ADMIN_BROKER, slice_cstr(name), id, v, (int)NELEMS(v));
    return admin_context(a, rc, "cannot %s the throttle of broker %d", value ? "set" : "remove", id);
}

static int lists_put(struct admin *a, struct slice topic, const char *leaders, const char *followers)
{
    const struct admin_setting v[] = {{LEADER_THROTTLED_REPLICAS, leaders},
                                      {FOLLOWER_THROTTLED_REPLICAS, followers}};
    int rc = admin_configure(a, ADMIN_TOPIC, topic, CALLER_ANY_NODE, v, (int)NELEMS(v));
    if (rc == ERR_UNKNOWN_TOPIC_OR_PARTITION) return 0;
    return admin_context(a, rc, "cannot %s the throttle of topic %.*s", leaders ? "set" : "remove",
                         TEXT(topic));
}

static void list_add(struct strbuf *list, const struct survey *s, int32_t partition, int32_t broker)
{
    strbuf_printf(list, ",%d:%d", s->cluster.partitions[partition].index, s->cluster.brokers[broker].id);
}

/* Any replica that the partition has may be its leader, and every new one follows. */
static void lists_add(struct strbuf *leaders, struct strbuf *followers, const struct survey *s,
                      const struct balance_move *m)
{
    const struct balance_partition *p = &s->cluster.partitions[m->partition];
    const struct survey_partition *more = &s->partitions[m->partition];
    for (int32_t k = 0; k < p->replicas_n; k++) list_add(leaders, s, m->partition, p->replicas[k].broker);
    for (int32_t k = 0; k < more->departing_n; k++)
        list_add(leaders, s, m->partition, more->departing[k].broker);
    for (const struct balance_replica *r = m->replicas; r < m->replicas + m->replicas_n; r++)
        if (!balance_find(p->replicas, p->replicas_n, r->broker) ||
            balance_find(more->arriving, more->arriving_n, r->broker))
            list_add(followers, s, m->partition, r->broker);
}

int throttles_set(struct job *j, const struct balance_move *v, int32_t n)
{
    struct survey *s = &j->survey;
    struct slice topic = s->cluster.partitions[v->partition].topic;
    struct strbuf leaders, followers;
    char rate[24];
    if (!j->throttle) return 0;
    int32_t known = s->throttled_n;
    while (known > 0 && !slice_eq(s->throttled[known - 1], topic)) known--;
    if (!known) s->throttled[s->throttled_n++] = topic;
    strbuf_init(&leaders);
    strbuf_init(&followers);
    strbuf_add_cstr(&leaders, THROTTLE_MARK);
    strbuf_add_cstr(&followers, THROTTLE_MARK);
    for (int32_t i = 0; i < n; i++) lists_add(&leaders, &followers, s, &v[i]);
    int rc = lists_put(j->admin, topic, strbuf_cstr(&leaders), strbuf_cstr(&followers));
    strbuf_fini(&leaders);
    strbuf_fini(&followers);
    if (rc || j->throttling) return rc;
    snprintf(rate, sizeof rate, "%lld", (long long)j->throttle);
    for (int32_t b = 0; rc == 0 && b < s->cluster.brokers_n; b++) {
        if (!s->brokers[b].live) continue;
        rc = rates_put(j->admin, s->cluster.brokers[b].id, rate);
        j->rates_written |= rc != ERR_CLUSTER_AUTHORIZATION_FAILED;
    }
    j->throttling = rc == 0;
    return rc;
}

/* Returns whether a broker has a rate of its own. */
static bool rates_present(struct admin *a, int32_t id, bool if_unknown)
{
    struct slice keys[] = {slice_cstr(rates[0]), slice_cstr(rates[1]), slice_cstr(rates[2])};
    char name[12];
    snprintf(name, sizeof name, "%d", id);
    struct kp_describe_configs_request_resource broker = {ADMIN_BROKER, slice_cstr(name), keys,
                                                          (int32_t)NELEMS(keys)};
    struct kp_describe_configs_request q = {.resources = &broker, .resources_n = 1};
    struct kp_describe_configs_response r;
    if (caller_call(&a->c, id, KP_API_DESCRIBE_CONFIGS, -1, &q, &r, &a->why) || !r.results_n ||
        r.results[0].error_code)
        return if_unknown;
    for (int32_t i = 0; i < r.results[0].configs_n; i++)
        if (r.results[0].configs[i].config_source == CONF_SOURCE_DYNAMIC_BROKER) return true;
    return false;
}

bool throttles_lost(struct job *j, int32_t broker)
{
    if (j->throttling && !rates_present(j->admin, j->survey.cluster.brokers[broker].id, true))
        j->throttling = false;
    return j->rates_written && !j->throttling;
}

int throttles_remove(struct job *j)
{
    struct survey *s = &j->survey;
    struct admin *a = j->admin;
    struct kp_describe_cluster_response now;
    bool any = s->throttled_n > 0;
    int rc = admin_cluster(a, false, &now);
    if (rc == 0 && s->hidden_moves_n)
        job_say(j, "The brokers keep any throttle for the moves of topics that you may not describe.");
    for (int32_t i = 0; rc == 0 && !s->hidden_moves_n && i < now.brokers_n; i++) {
        if (!j->rates_written && !rates_present(a, now.brokers[i].broker_id, s->throttled_n > 0)) continue;
        rc = rates_put(a, now.brokers[i].broker_id, NULL);
        if (rc == ERR_CLUSTER_AUTHORIZATION_FAILED && !j->rates_written)
            rc = 0; /* without lists, rates do nothing */
        any = true;
    }
    for (int32_t b = 0; rc == 0 && j->throttling && b < s->cluster.brokers_n; b++) {
        int32_t i = 0, id = s->cluster.brokers[b].id;
        while (i < now.brokers_n && now.brokers[i].broker_id != id) i++;
        if (s->brokers[b].live && i == now.brokers_n)
            job_say(j,
                    "Broker %d is down. Its throttle no longer applies to any replica, and the next run "
                    "removes it.",
                    id);
    }
    for (int32_t i = 0; rc == 0 && i < s->throttled_n; i++) rc = lists_put(a, s->throttled[i], NULL, NULL);
    if (rc) return rc;
    if (any && !s->hidden_moves_n) job_say(j, "Removed the throttle.");
    s->throttled_n = 0;
    s->own_throttle = j->throttling = j->rates_written = false;
    return 0;
}
