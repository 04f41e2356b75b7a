/* Groups, ACLs and quotas. A restore adds what the cluster lacks. What the cluster has may be newer than the
 * backup, so it stays, and the plan names it. */
#include "copies/restore.h"
#include "auth/acl.h"
#include "base/grow.h"

#include <stdlib.h>

#define OTHER_ACLS_SHOWN_MAX 50

struct planning {
    struct restore *restore;
    struct kp_backup_point wanted;
    bool withholds_grants;
    int64_t other_acls;
};

/* ---- what the backup has, under the topics' new names ---- */
struct commit_route restore_route(const struct restore *r, const struct restore_topic *t,
                                  struct restore_range range)
{
    const struct kp_backup_point_topic *stored = t->from->stored;
    return (struct commit_route){.from = stamp_of(r->plan.point.cluster_id, stored->name, stored->id),
                                 .to = stamp_of(r->cluster_id, t->name, t->id),
                                 .start = range.start,
                                 .end = range.end};
}

static void groups_want(struct restore *r, struct kp_backup_point *wanted)
{
    const struct kp_backup_point *point = &r->plan.point;
    wanted->groups = arena_zalloc(&r->arena, (size_t)point->groups_n, sizeof *wanted->groups);
    for (int32_t i = 0; r->with_groups && i < point->groups_n; i++) {
        const struct kp_backup_point_group *stored = &point->groups[i];
        struct kp_backup_point_group g = *stored;
        g.positions = arena_zalloc(&r->arena, (size_t)g.positions_n, sizeof *g.positions);
        g.positions_n = 0;
        for (int32_t k = 0; k < stored->positions_n; k++) {
            struct kp_backup_point_position p = stored->positions[k];
            const struct backup_part *part = backup_plan_part(&r->plan, &p);
            if (!part) continue;
            const struct restore_topic *t = part->topic->arg;
            struct commit_route route = restore_route(r, t, (struct restore_range){part->start, part->end});
            route.to = route.from; /* restore_groups takes it from there */
            commit_move(&route, &r->arena, &p.offset, &p.metadata);
            p.topic = t->name;
            g.positions[g.positions_n++] = p;
        }
        bool refused = g.share && g.positions_n && r->connected && !r->has_share_groups;
        r->refused_n += refused;
        if (refused)
            restore_warn(r, "group %.*s is left out, because the cluster has no share groups",
                         SLICE_ARGS(g.name));
        else if (g.positions_n || r->is_whole) wanted->groups[wanted->groups_n++] = g;
    }
}

/* ---- differences ---- */
static struct kp_backup_point_group *group_changed(struct planning *x, struct slice name)
{
    struct restore *r = x->restore;
    struct kp_backup_point_group *g = &r->changes.groups[r->changes.groups_n];
    if (r->changes.groups_n && slice_eq(g[-1].name, name)) return g - 1;
    const struct kp_backup_point_group *wanted = state_group(&x->wanted, name);
    *g = (struct kp_backup_point_group){
        .name = name,
        .share = wanted->share,
        .settings = arena_zalloc(&r->arena, (size_t)wanted->settings_n, sizeof *g->settings),
        .positions = arena_zalloc(&r->arena, (size_t)wanted->positions_n, sizeof *g->positions)};
    r->changes.groups_n++;
    return g;
}

static void acl_plan(struct planning *x, const struct state_difference *d)
{
    struct restore *r = x->restore;
    if (!d->source.acl) {
        if (r->with_acls && x->other_acls++ < OTHER_ACLS_SHOWN_MAX) restore_warn_of(r, "", d, ", and stays");
    } else if (x->withholds_grants && d->source.acl->permission == ACL_ALLOW)
        restore_warn_of(r, "", d, ", and may have been revoked. To restore it, add --regrant");
    else r->changes.acls[r->changes.acls_n++] = *d->source.acl;
}

static void difference_plan(void *arg, const struct state_difference *d)
{
    struct planning *x = arg;
    struct restore *r = x->restore;
    if (d->subject == STATE_TOPIC) return;
    if (d->subject == STATE_ACL) acl_plan(x, d);
    else if (!d->source.any) {
        if (d->subject == STATE_GROUP_SETTING && state_group(&x->wanted, d->name))
            restore_warn_of(r, "", d, ", and stays");
    } else if (d->copy.any && d->subject == STATE_POSITION && r->produces)
        restore_warn(r, "group %.*s keeps the position that it has in %.*s-%d", SLICE_ARGS(d->name),
                     SLICE_ARGS(d->copy.position->topic), d->copy.position->partition);
    else if (d->copy.any) restore_warn_of(r, "", d, ", and stays so");
    else if (d->subject == STATE_QUOTA) r->changes.quotas[r->changes.quotas_n++] = *d->source.quota;
    else if (d->subject == STATE_GROUP_SETTING && !r->is_whole)
        restore_warn_of(r, "", d, ", and is not restored with --topic");
    else {
        struct kp_backup_point_group *g = group_changed(x, d->name);
        if (d->subject == STATE_POSITION) g->positions[g->positions_n++] = *d->source.position;
        else g->settings[g->settings_n++] = *d->source.setting;
    }
}

/* ---- ACLs ---- */
static bool acl_is_among(const struct kp_backup_point *s, const struct kp_backup_point_acl *acl)
{
    return s->acls_n && bsearch(acl, s->acls, (size_t)s->acls_n, sizeof *acl, state_acl_order);
}

/* Whether the cluster has had the backup's ACLs, so that one which it lacks was probably revoked. */
static bool had_acls(struct restore *r)
{
    int32_t existing = 0;
    bool has_some = false, has_denial = false;
    if (r->present.acls_n)
        qsort(r->present.acls, (size_t)r->present.acls_n, sizeof *r->present.acls, state_acl_order);
    for (int32_t i = 0; i < r->topics_n; i++)
        existing += r->topics[i].finished || (r->was_produced && r->topics[i].existing_partitions);
    for (int32_t i = 0; i < r->plan.point.acls_n; i++) {
        if (!acl_is_among(&r->present, &r->plan.point.acls[i])) continue;
        has_some = true; /* which may be the administrator's right on a new cluster */
        has_denial |= r->plan.point.acls[i].permission == ACL_DENY;
    }
    return r->is_source || has_denial || (existing && existing == r->topics_n) ||
           (has_some && (existing || r->has_copies || r->has_source_id));
}

static bool acl_covers(const struct kp_backup_point_acl *acl, struct slice topic)
{
    return state_acl_first_topic(acl, &topic, 1) != NULL;
}

static bool some_topic_is_renamed(const struct restore *r)
{
    for (const struct restore_topic *t = r->topics; t < r->topics + r->topics_n; t++)
        if (!slice_eq(t->name, t->from->stored->name)) return true;
    return false;
}

struct denials {
    struct kp_backup_point_acl *v;
    int n, cap;
};

/* Adds a denial on the name of each restored topic that `acl` would no longer protect. */
static void denial_follow(struct restore *r, const struct kp_backup_point_acl *acl, struct denials *out)
{
    if (acl->permission != ACL_DENY || acl->resource_type != ACL_TOPIC) return;
    bool exists = r->with_acls || acl_is_among(&r->present, acl);
    for (const struct restore_topic *t = r->topics; t < r->topics + r->topics_n; t++) {
        if (!acl_covers(acl, t->from->stored->name) || (exists && acl_covers(acl, t->name))) continue;
        struct kp_backup_point_acl own = *acl;
        own.pattern_type = ACL_LITERAL;
        own.resource_name = t->name;
        if (acl_is_among(&r->present, &own) || acl_is_among(&r->changes, &own)) continue;
        out->v = grown(out->v, out->n, &out->cap, sizeof own);
        out->v[out->n++] = own;
    }
}

static void acls_sort(struct kp_backup_point_acl *v, int32_t n)
{
    if (n) qsort(v, (size_t)n, sizeof *v, state_acl_order);
}

/* The cluster's denials count too, since it may have closed the original after the point. */
static void denials_add(struct restore *r)
{
    struct kp_backup_point *changes = &r->changes;
    struct denials found = {0};
    if (!r->with_denials) return;
    acls_sort(r->present.acls, r->present.acls_n);
    acls_sort(changes->acls, changes->acls_n);
    for (int32_t i = 0; i < r->plan.point.acls_n; i++) denial_follow(r, &r->plan.point.acls[i], &found);
    for (int32_t i = 0; i < r->present.acls_n; i++) denial_follow(r, &r->present.acls[i], &found);
    acls_sort(found.v, found.n);

    struct kp_backup_point_acl *all =
        arena_zalloc(&r->arena, (size_t)changes->acls_n + (size_t)found.n, sizeof *all);
    for (int32_t i = 0; i < changes->acls_n; i++) all[i] = changes->acls[i];
    changes->acls = all;
    for (const struct kp_backup_point_acl *e = found.v; found.n && e < found.v + found.n; e++) {
        if (e > found.v && state_acl_order(e - 1, e) == 0) continue;
        all[changes->acls_n++] = *e;
        restore_note(r, "an ACL denied %.*s access to %.*s, so the restored topic %.*s gets that denial",
                     SLICE_ARGS(e->principal),
                     SLICE_ARGS(restore_topic_named(r, e->resource_name)->from->stored->name),
                     SLICE_ARGS(e->resource_name));
    }
    free(found.v);
}

static bool topic_is_listed(const struct kp_backup_point *s, struct slice topic)
{
    for (int32_t i = 0; i < s->acls_n; i++)
        if (acl_covers(&s->acls[i], topic)) return true;
    return false;
}

/* Whether the original may have been closed to somebody. On an open cluster, any ACL does that. */
static bool topic_was_protected(const struct restore *r, const struct restore_topic *t,
                                enum state_access source)
{
    const struct slice original = t->from->stored->name;
    return source == STATE_ACCESS_CLOSED || topic_is_listed(&r->plan.point, original) ||
           topic_is_listed(&r->present, original) ||
           (source == STATE_ACCESS_UNKNOWN && (r->access == STATE_ACCESS_OPEN || r->plan.point.acls_n));
}

/* No ACL can stand for a source's default of denying, so the cluster must have it too. A cluster that does
 * not tell its default counts as open. */
static int default_access_check(struct restore *r, enum state_access source)
{
    const char *reason = r->access == STATE_ACCESS_OPEN      ? "has allow.everyone.if.no.acl.found=true"
                         : r->access == STATE_ACCESS_UNKNOWN ? "does not show this login whether it has "
                                                               "allow.everyone.if.no.acl.found=true"
                                                             : "has no authorizer";
    if (!r->with_denials || !r->connected || r->access == STATE_ACCESS_CLOSED) return 0;
    strbuf_reset(&r->admin->why);
    if (state_access_exposes(source, r->access, true)) {
        strbuf_printf(&r->admin->why,
                      "the source denied what no ACL allowed, but this cluster %s, so anyone could use the "
                      "copy. Change that, or add --skip acls",
                      reason);
        return ERR_POLICY_VIOLATION;
    }
    for (const struct restore_topic *t = r->topics; t < r->topics + r->topics_n; t++) {
        if (t->finished || t->was_produced || topic_is_listed(&r->changes, t->name) ||
            topic_is_listed(&r->present, t->name) || !topic_was_protected(r, t, source))
            continue;
        strbuf_printf(
            &r->admin->why,
            "anyone could use %.*s, because this login sees no ACL for it and this cluster %s, while "
            "the original may have been protected. Give the topic an ACL here%s, or add --skip acls",
            SLICE_ARGS(t->name), reason,
            r->access == STATE_ACCESS_UNKNOWN ? " and the login Describe and DescribeConfigs on the cluster"
                                              : "");
        return ERR_POLICY_VIOLATION;
    }
    return 0;
}

/* Names the access that arises because the backup's ACLs and topics meet the cluster's. */
static void access_warn(struct restore *r)
{
    struct kp_backup_point *point = &r->plan.point;
    struct slice *restored = arena_zalloc(&r->arena, (size_t)r->topics_n, sizeof *restored);
    bool is_open = r->access == STATE_ACCESS_OPEN;
    if (is_open)
        restore_warn(r, "anyone may use the topics and groups without ACLs, because the cluster has "
                        "allow.everyone.if.no.acl.found=true");
    if (!point->acls_n) return;
    qsort(point->acls, (size_t)point->acls_n, sizeof *point->acls, state_acl_order);
    for (int32_t i = 0; i < r->topics_n; i++) restored[i] = r->topics[i].name;
    for (int32_t i = 0; !r->with_acls && i < r->present.acls_n; i++) {
        const struct kp_backup_point_acl *e = &r->present.acls[i];
        const struct slice *name = state_acl_first_topic(e, restored, r->topics_n);
        if (name && !acl_is_among(point, e))
            restore_warn(r, "the cluster's ACL of %.*s on %.*s is not in the backup, and applies to %.*s",
                         SLICE_ARGS(e->principal), SLICE_ARGS(e->resource_name), SLICE_ARGS(*name));
    }
    for (int32_t i = 0; i < r->changes.acls_n; i++) {
        const struct kp_backup_point_acl *e = &r->changes.acls[i];
        const struct slice *name = state_acl_first_topic(e, r->own_topics, r->own_topics_n);
        if (name)
            restore_warn(r, "the backup's ACL of %.*s on %.*s also applies to the cluster's own topic %.*s",
                         SLICE_ARGS(e->principal), SLICE_ARGS(e->resource_name), SLICE_ARGS(*name));
    }
    if (is_open && r->changes.acls_n)
        restore_warn(r, "the restored ACLs can lock this login out halfway, unless it is a super user or "
                        "they name it. To be safe, restore with --skip acls first, and then with --regrant");
}

/* ---- asking the cluster ---- */
/* Its consumers would start wherever auto.offset.reset says, unless they do not know the topic or have it
 * already. */
static int group_is_in_use(struct restore *r, struct kp_backup_point_group *g, const char *reason)
{
    for (int32_t i = 0; i < g->positions_n; i++) {
        const struct restore_topic *t = restore_topic_named(r, g->positions[i].topic);
        if (!t->finished && slice_eq(t->name, t->from->stored->name))
            return cluster_refused(r->admin, KERR_NON_EMPTY_GROUP,
                                   slice_cstr(arena_printf(&r->arena, "%s, or add --skip groups", reason)),
                                   "group %.*s cannot be changed", SLICE_ARGS(g->name));
    }
    restore_warn(r, "group %.*s is in use, so it gets no positions or settings", SLICE_ARGS(g->name));
    g->positions_n = g->settings_n = 0;
    return 0;
}

#define RUNNING "it has running consumers. Stop them"

static int groups_check_idle(struct restore *r)
{
    struct census c = {.parts = CENSUS_GROUPS};
    int rc = state_census(r->admin, &c);
    if (rc == 0 && c.groups_result.status == CENSUS_FAILED)
        rc = state_refused(r->admin, c.groups_result, STATE_UNLISTED);
    for (const struct census_group *x = c.groups; rc == 0 && x < c.groups + c.groups_n; x++) {
        struct kp_backup_point_group *g = state_group(&r->changes, x->name);
        if (!g || !g->positions_n) continue;
        if (x->state.n && !slice_eq_cstr(x->state, "Empty") && !slice_eq_cstr(x->state, "Dead"))
            rc = group_is_in_use(r, g, RUNNING);
        else if (g->share != x->share) rc = group_is_in_use(r, g, "it is of another type here. Delete it");
    }
    cluster_forget(r->admin);
    return rc;
}

int restore_unless_granted(struct restore *r, int rc)
{
    bool denied = rc == ERR_GROUP_AUTHORIZATION_FAILED || rc == ERR_TOPIC_AUTHORIZATION_FAILED ||
                  rc == ERR_CLUSTER_AUTHORIZATION_FAILED;
    if (!denied || !r->with_acls || !r->plan.point.acls_n) return rc;
    restore_warn(r, "unless the restored ACLs allow it, %s", strbuf_cstr(&r->admin->why));
    strbuf_reset(&r->admin->why);
    return 0;
}

static int group_check(struct restore *r, struct kp_backup_point_group *g)
{
    int rc = g->positions_n ? restore_unless_granted(r, state_check_positions(r->admin, g)) : 0;
    int32_t kept = 0;
    for (int32_t i = 0; rc == 0 && i < g->settings_n; i++) {
        rc = restore_unless_granted(r, state_check_group_setting(r->admin, g->name, g->settings[i]));
        if (rc == 0) g->settings[kept++] = g->settings[i];
        if (rc != ERR_INVALID_CONFIG && rc != ERR_INVALID_REQUEST && rc != ERR_UNKNOWN_SERVER_ERROR) continue;
        restore_warn(r, "%.*s is left out: %s", SLICE_ARGS(g->settings[i].name), strbuf_cstr(&r->admin->why));
        r->refused_n++;
        rc = 0;
    }
    g->settings_n = kept;
    return rc;
}

static int changes_check(struct restore *r)
{
    int64_t since_ms = 0;
    int rc;
    do rc = r->changes.groups_n ? groups_check_idle(r) : 0;
    while (cluster_retries(r->admin, rc, &since_ms));
    if (rc == 0 && r->changes.acls_n) rc = state_check_acls(r->admin);
    if (rc == 0) state_prefetch_group_checks(r->admin, &r->changes);
    for (int32_t i = 0; rc == 0 && i < r->changes.groups_n; i++) rc = group_check(r, &r->changes.groups[i]);
    caller_prefetch_end(&r->admin->c);
    return rc ? rc : restore_unless_granted(r, state_check_quotas(r->admin, &r->changes));
}

int restore_state_plan(struct restore *r)
{
    const struct kp_backup_point *point = &r->plan.point;
    struct planning x = {.restore = r,
                         .wanted = {.acls = point->acls,
                                    .acls_n = r->with_acls ? point->acls_n : 0,
                                    .quotas = point->quotas,
                                    .quotas_n = r->with_quotas ? point->quotas_n : 0}};
    groups_want(r, &x.wanted);
    int rc = r->connected && x.wanted.groups_n ? state_read_groups(r->admin, &r->present, &r->arena) : 0;
    if (rc == 0 && r->connected &&
        (r->is_whole || point->acls_n || r->access == STATE_ACCESS_OPEN ||
         r->access == STATE_ACCESS_UNKNOWN || some_topic_is_renamed(r)))
        rc = state_read_access(r->admin, &r->present, &r->arena);
    if (rc) return rc;
    x.withholds_grants = had_acls(r) && !r->regrants;
    r->changes = (struct kp_backup_point){
        .groups = arena_zalloc(&r->arena, (size_t)x.wanted.groups_n, sizeof *point->groups),
        .acls = arena_zalloc(&r->arena, (size_t)x.wanted.acls_n, sizeof *point->acls),
        .quotas = arena_zalloc(&r->arena, (size_t)x.wanted.quotas_n, sizeof *point->quotas)};
    state_compare(&x.wanted, &r->present, difference_plan, &x);
    if (x.other_acls > OTHER_ACLS_SHOWN_MAX)
        restore_warn(r, "%s of the cluster are not in the backup, and stay",
                     text_of_count(x.other_acls, "ACL").text);
    denials_add(r);
    access_warn(r);
    rc = r->connected ? changes_check(r) : 0;
    return rc ? rc : default_access_check(r, (enum state_access)point->default_access);
}

int restore_denials_plan(struct restore *r)
{
    if (!r->connected || !some_topic_is_renamed(r)) return 0;
    int rc = state_read_access(r->admin, &r->present, &r->arena);
    if (rc) return rc;
    denials_add(r);
    return default_access_check(r, STATE_ACCESS_OPEN); /* only this cluster's ACLs are known */
}

int restore_groups(struct restore *r)
{
    for (int32_t i = 0; i < r->changes.groups_n; i++) {
        struct kp_backup_point_group *g = &r->changes.groups[i];
        for (struct kp_backup_point_position *p = g->positions; p < g->positions + g->positions_n; p++) {
            const struct restore_topic *t = restore_topic_named(r, p->topic);
            struct commit_route route = restore_route(r, t, t->ranges[p->partition]);
            route.renumbered = r->produces;
            commit_move(&route, &r->arena, &p->offset, &p->metadata);
        }
    }

    int rc = 0;
    state_prefetch_group_writes(r->admin, &r->changes);
    for (int32_t i = 0; rc == 0 && i < r->changes.groups_n; i++) {
        rc = state_write_group(r->admin, &r->changes.groups[i]);
        if (rc == ERR_NON_EMPTY_GROUP) rc = group_is_in_use(r, &r->changes.groups[i], RUNNING);
    }
    caller_prefetch_end(&r->admin->c);
    return rc;
}
