#include "copies/state.h"
#include "base/text.h"

#include <stdlib.h>
#include <strings.h>

#define TOPICS_AT_ONCE 1000
#define REQUESTS_AT_ONCE 200
#define OMISSIONS_MAX 16
#define NAMES_SHOWN_MAX 100

struct reading {
    struct admin *admin;
    struct kp_backup_point *point;
    struct arena *arena;
    int32_t at;                                 /* the first topic of the next attempt */
    const struct kp_backup_point_topic *denied; /* one whose settings the login may not describe */
};

/* ---- asking ---- */
static void requests_send(struct caller *c, struct census_request *q)
{
    while (q) {
        struct client_call *calls[REQUESTS_AT_ONCE];
        int n = 0;
        for (const struct census_request *x = q; x && n < REQUESTS_AT_ONCE; x = x->next) {
            calls[n] = caller_prepare(c, x->node, x->key, x->req, x->resp);
            calls[n++]->version_max = x->version_max;
        }
        caller_wait(c);
        for (int i = 0; i < n; i++, q = q->next) {
            q->rc = caller_result(calls[i]);
            q->why = strbuf_cstr(&calls[i]->why);
            q->version = calls[i]->version;
        }
    }
}

int state_census(struct admin *a, struct census *c)
{
    struct kp_metadata_response *m = arena_alloc(&a->c.arena, sizeof *m);
    int rc = c->parts & CENSUS_GROUPS ? cluster_metadata(a, true, m) : 0;
    c->arena = &a->c.arena;
    c->cluster = m;
    while (rc == 0 && census_step(c)) requests_send(&a->c, c->requests);
    return rc;
}

int state_refused(struct admin *a, struct census_result result, const char *what)
{
    strbuf_reset(&a->why);
    strbuf_printf(&a->why, "%s: %s", what, result.why);
    return result.rc;
}

/* Asks about n of the point's topics. */
static int reading_ask(struct reading *r, unsigned parts, int32_t n, struct census *out)
{
    struct slice *names = arena_zalloc(&r->admin->c.arena, (size_t)n, sizeof *names);
    for (int32_t i = 0; i < n; i++) names[i] = r->point->topics[r->at + i].name;
    *out = (struct census){.parts = parts, .topics = names, .topics_n = n, .checks_coordinators = true};
    return state_census(r->admin, out);
}

/* ---- settings ---- */
static struct slice kept(struct reading *r, struct slice s)
{
    return s.n ? arena_slice_dup(r->arena, s) : KP_EMPTY;
}

static void omit(struct reading *r, const char *sentence)
{
    struct kp_backup_point *p = r->point;
    if (!p->omissions) p->omissions = arena_zalloc(r->arena, OMISSIONS_MAX, sizeof *p->omissions);
    for (int32_t i = 0; i < p->omissions_n; i++)
        if (slice_eq_cstr(p->omissions[i], sentence)) return;
    if (p->omissions_n < OMISSIONS_MAX)
        p->omissions[p->omissions_n++] =
            kept(r, slice_of(sentence, min_size(strlen(sentence), KP_STRING_BYTES_MAX)));
}

bool state_omits(const struct kp_backup_point *point, const char *what)
{
    for (int32_t i = 0; i < point->omissions_n; i++) {
        struct slice sentence = point->omissions[i];
        if (slice_eq_cstr(text_take_until(&sentence, ','), what)) return true;
    }
    return false;
}

static int patiently(struct reading *r, int (*attempt)(struct reading *r))
{
    int64_t since_ms = 0;
    int rc;
    do {
        rc = attempt(r);
        cluster_forget(r->admin);
    } while (cluster_retries(r->admin, rc, &since_ms));
    return rc;
}

static int32_t settings_take(struct reading *r, const struct kp_describe_configs_response_result *from,
                             struct kp_backup_point_setting **out)
{
    bool hidden = false;
    int32_t n = state_settings_of(from, r->arena, out, &hidden);
    if (hidden) omit(r, "settings whose values the cluster hides");
    return n;
}

static int topic_settings_attempt(struct reading *r)
{
    struct census c;
    int rc = reading_ask(r, CENSUS_TOPIC_SETTINGS,
                         (int32_t)min_i64(TOPICS_AT_ONCE, r->point->topics_n - r->at), &c);
    for (int32_t i = 0; rc == 0 && i < c.topics_n; i++) {
        const struct census_settings *x = &c.topic_settings[i];
        struct kp_backup_point_topic *t = &r->point->topics[r->at + i];
        if (x->configs) t->settings_n = settings_take(r, x->configs, &t->settings);
        else if (x->result.status == CENSUS_DENIED) r->denied = t;
        else if (x->result.status != CENSUS_ABSENT) /* the copy notices a deletion */
            rc = state_refused(r->admin, x->result,
                               arena_printf(c.arena, "the settings of %.*s cannot be read (DESCRIBE_CONFIGS)",
                                            SLICE_ARGS(t->name)));
    }
    return rc;
}

int state_read_settings(struct admin *a, struct kp_backup_point *point, struct arena *arena)
{
    struct reading r = {.admin = a, .point = point, .arena = arena};
    int rc = 0;
    omit(&r, "the brokers' settings");
    for (; rc == 0 && r.at < point->topics_n; r.at += TOPICS_AT_ONCE)
        rc = patiently(&r, topic_settings_attempt);
    if (rc || !r.denied) return rc;
    return cluster_refused(a, KERR_TOPIC_AUTHORIZATION_FAILED, (struct slice){0},
                           "the settings of %.*s cannot be read (DESCRIBE_CONFIGS)",
                           SLICE_ARGS(r.denied->name));
}

/* ---- ACLs, quotas and users ---- */
/* A refusal that will last becomes an omission, and a failure is returned. */
static int result_take(struct reading *r, struct census_result result, const char *what)
{
    struct arena *a = &r->admin->c.arena;
    if (result.status == CENSUS_DENIED)
        omit(r, arena_printf(a, "%s, because the login may not describe them", what));
    if (result.status == CENSUS_UNSUPPORTED)
        omit(r, arena_printf(a, "%s, because the cluster has no API for them", what));
    return result.status == CENSUS_FAILED
               ? state_refused(r->admin, result, arena_printf(a, "%s cannot be read", what))
               : 0;
}

static void users_omit(struct reading *r, const struct kp_describe_user_scram_credentials_response *users)
{
    struct strbuf text = {0};
    strbuf_add_cstr(&text, "the passwords of the SCRAM users ");
    for (int32_t i = 0; i < min_i64(users->results_n, NAMES_SHOWN_MAX); i++) {
        strbuf_add_cstr(&text, i ? ", " : "");
        text_add_printable(&text, users->results[i].user);
    }
    if (users->results_n > NAMES_SHOWN_MAX)
        strbuf_printf(&text, " and %d more", users->results_n - NAMES_SHOWN_MAX);
    if (users->results_n) omit(r, text.s);
    strbuf_fini(&text);
}

static int access_attempt(struct reading *r)
{
    struct census c;
    int rc = reading_ask(r, CENSUS_ACLS | CENSUS_QUOTAS | CENSUS_USERS, 0, &c);
    if (rc == 0) rc = result_take(r, c.acls_result, STATE_ACLS);
    if (rc == 0) rc = result_take(r, c.quotas_result, STATE_QUOTAS);
    if (rc == 0) rc = result_take(r, c.users_result, "the names of SCRAM users");
    if (rc) return rc;
    state_acls_of(&c.acls, r->arena, r->point);
    state_quotas_of(&c.quotas, r->arena, r->point);
    users_omit(r, &c.users);
    return 0;
}

int state_read_access(struct admin *a, struct kp_backup_point *point, struct arena *arena)
{
    struct reading r = {.admin = a, .point = point, .arena = arena};
    omit(&r, "delegation tokens and transactional ids");
    return patiently(&r, access_attempt);
}

/* Returns whether some broker has told any of these settings. */
static bool broker_settings_read(struct admin *a, struct slice *keys, int32_t keys_n,
                                 struct kp_describe_configs_response *resp)
{
    struct kp_metadata_response m;
    *resp = (struct kp_describe_configs_response){0};
    int rc = cluster_metadata(a, false, &m);
    if (rc == 0 && m.brokers_n) {
        struct kp_describe_configs_request_resource broker = {
            STATE_RESOURCE_BROKER, slice_cstr(arena_printf(&a->c.arena, "%d", m.brokers->node_id)), keys,
            keys_n};
        rc =
            cluster_call(a, m.brokers->node_id, KP_API_DESCRIBE_CONFIGS, -1,
                         &(struct kp_describe_configs_request){.resources = &broker, .resources_n = 1}, resp);
    }
    strbuf_reset(&a->why);
    return rc == 0 && resp->results_n && resp->results->configs_n;
}

int32_t state_read_default_replicas(struct admin *a)
{
    struct slice key = slice_cstr("default.replication.factor");
    struct kp_describe_configs_response resp;
    int64_t n;
    bool told = broker_settings_read(a, &key, 1, &resp) && text_i64(resp.results->configs->value, &n);
    return told && n > 0 && n <= INT16_MAX ? (int32_t)n : 3;
}

enum state_access state_read_default_access(struct admin *a)
{
    struct kp_metadata_response m;
    struct kp_describe_configs_response resp;
    bool told = cluster_metadata(a, false, &m) == 0 && m.brokers_n &&
                cluster_call(a, m.brokers->node_id, KP_API_DESCRIBE_CONFIGS, -1,
                             state_access_request(m.brokers->node_id, &a->c.arena), &resp) == 0;
    strbuf_reset(&a->why);
    return told ? state_access_of(&resp) : STATE_ACCESS_UNKNOWN;
}

/* ---- groups ---- */
static struct kp_backup_point_group positions_take(struct reading *r, const struct census_group *from)
{
    struct kp_backup_point_group g = {
        .name = kept(r, from->name),
        .share = from->share,
        .positions = arena_zalloc(r->arena, (size_t)from->positions_n, sizeof *g.positions)};
    size_t mark_n = strlen(STATE_BACKUP_MARK);
    for (const struct census_position *p = from->positions; p < from->positions + from->positions_n; p++)
        if (p->metadata.n < mark_n || memcmp(p->metadata.p, STATE_BACKUP_MARK, mark_n) != 0)
            g.positions[g.positions_n++] = (struct kp_backup_point_position){
                state_topic(r->point, p->topic)->name, p->partition, p->offset, kept(r, p->metadata)};
    return g;
}

/* After a failure, the point has the groups that could be read. */
static int groups_take(struct reading *r, const struct census *c)
{
    struct kp_backup_point_group *v =
        arena_zalloc(c->arena, (size_t)c->groups_n + (size_t)c->group_settings_n, sizeof *v);
    int n = 0, rc = c->unused_groups_result.status == CENSUS_UNSUPPORTED
                        ? 0
                        : result_take(r, c->unused_groups_result, STATE_UNUSED_GROUPS);
    for (const struct census_group *g = c->groups; g < c->groups + c->groups_n; g++) {
        if (rc == 0) rc = result_take(r, g->result, STATE_POSITIONS);
        if (!g->positions_n) continue;
        v[n] = positions_take(r, g);
        n += v[n].positions_n > 0;
    }
    for (const struct census_settings *x = c->group_settings; x < c->group_settings + c->group_settings_n;
         x++) {
        /* Kafka 3 reports the types of groups, but has no settings for them. */
        if (rc == 0 && x->result.status != CENSUS_UNSUPPORTED)
            rc = result_take(r, x->result, STATE_GROUP_SETTINGS);
        if (!x->configs) continue;
        v[n] = (struct kp_backup_point_group){.name = kept(r, x->name)};
        v[n].settings_n = settings_take(r, x->configs, &v[n].settings);
        n += v[n].settings_n > 0;
    }
    r->point->groups_n = 0;
    state_groups_overlay(r->point, v, n, r->arena);
    return rc;
}

static int groups_attempt(struct reading *r)
{
    struct census c;
    int rc = reading_ask(r, CENSUS_GROUPS | CENSUS_POSITIONS | CENSUS_GROUP_SETTINGS, r->point->topics_n, &c);
    if (rc) return rc;
    rc = groups_take(r, &c);
    if (c.groups_result.status == CENSUS_FAILED)
        return state_refused(r->admin, c.groups_result, STATE_UNLISTED);
    if (c.groups_result.status == CENSUS_DOUBTFUL)
        omit(r, arena_printf(c.arena, STATE_DOUBTED_GROUPS ", because %s", c.groups_result.why));
    if (c.coordinators_hidden) omit(r, STATE_HIDDEN_GROUPS ", because the login does not see " LISTING_TOPIC);
    return rc;
}

int state_read_groups(struct admin *a, struct kp_backup_point *point, struct arena *arena)
{
    struct reading r = {.admin = a, .point = point, .arena = arena};
    point->groups_n = 0;
    int rc = patiently(&r, groups_attempt);
    if (rc == 0) strbuf_reset(&a->why);
    return rc;
}
