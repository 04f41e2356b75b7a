/* A mirror's decisions on ACLs and quotas. Each difference is either removed or named. */
#include "mirror/plan.h"
#include "auth/cidr.h"
#include "base/hash.h"
#include "base/text.h"
#include "ctl/feature.h"
#include "kp/client_quota_record.h"

#include <stdlib.h>

#define ADOPTIONS_MAX 1000 /* in a round */
#define DENIALS_MAX 5000   /* that a mirror remembers */
#define DENIAL_MEMO_MS (30 * 86400000LL)
#define GUARD_PRINCIPAL "User:moldau-nobody"
#define MEMO_OPENED MIRROR_MEMO_PREFIX "opened/" /* TOPIC_ID: the mirror has removed its last ACL */
#define MEMO_GRANT MIRROR_MEMO_PREFIX "grant/"   /* HASH: the last round has deferred this right */
#define MEMO_DENIAL MIRROR_MEMO_PREFIX "denial/" /* HASH: a denial that the source has removed */

/* ---- ACLs ---- */
static const struct acl any_acl = {
    ACL_RESOURCE_ANY, ACL_PATTERN_ANY, ACL_OPERATION_ANY, ACL_PERMISSION_ANY, {0}, {0}, {0}};

static struct kp_backup_point_acl acl_state(const struct acl *e)
{
    return (struct kp_backup_point_acl){e->resource, e->name,      e->pattern,   e->principal,
                                        e->host,     e->operation, e->permission};
}

static bool resource_is_copied(int8_t type)
{
    return type == ACL_TOPIC || type == ACL_GROUP || type == ACL_TRANSACTIONAL_ID;
}

bool plan_acl_is_sound(const struct kp_alter_mirror_request_acl *e)
{
    return resource_is_copied(e->resource_type) && e->resource_name.n &&
           (e->pattern_type == ACL_LITERAL || e->pattern_type == ACL_PREFIXED) && e->operation >= ACL_ALL &&
           e->operation < ACL_OPERATIONS_END &&
           (e->permission_type == ACL_DENY || e->permission_type == ACL_ALLOW) && e->principal.n > 1 &&
           memchr(e->principal.p + 1, ':', e->principal.n - 1) && e->host.n &&
           (!memchr(e->host.p, '/', e->host.n) || cidr_valid(e->host));
}

static bool acl_covers_selection(const struct plan *p, const struct kp_backup_point_acl *r)
{
    if (r->resource_type != ACL_TOPIC) return false;
    if (r->pattern_type == ACL_LITERAL)
        return slice_eq_cstr(r->resource_name, "*") || plan_find(p, r->resource_name);
    int low = 0, high = p->topics_n; /* the first name that is not below the prefix */
    while (low < high) {
        int middle = low + (high - low) / 2;
        if (slice_cmp(p->topics[middle].name, r->resource_name) < 0) low = middle + 1;
        else high = middle;
    }
    return low < p->topics_n && p->topics[low].name.n >= r->resource_name.n &&
           slice_eq(slice_of(p->topics[low].name.p, r->resource_name.n), r->resource_name);
}

/* With a choice of topics, only the ACLs that cover one of them are copied. */
static bool acl_is_wanted(const struct plan *p, const struct kp_backup_point_acl *r)
{
    return r->resource_type != ACL_TOPIC || !p->mirror.topics.p || acl_covers_selection(p, r);
}

/* It is stored in ids, so it must be the same in every cluster and release. */
static int64_t acl_hash(const struct kp_backup_point_acl *e)
{
    const int8_t numbers[] = {e->resource_type, e->pattern_type, e->operation, e->permission};
    uint64_t hash = hash_bytes(0, numbers, sizeof numbers);
    hash = hash_bytes(hash, e->resource_name.p, e->resource_name.n);
    hash = hash_bytes(hash, e->principal.p, e->principal.n);
    return (int64_t)hash_bytes(hash, e->host.p, e->host.n);
}

static int hash_order(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(int64_t));
}

static bool is_grant_among(const struct kp_backup_point_acl *e, const int64_t *hashes, int32_t n)
{
    int64_t hash = acl_hash(e);
    return n > 0 && e->permission == ACL_ALLOW && bsearch(&hash, hashes, (size_t)n, sizeof hash, hash_order);
}

static int by_acl_id(const void *a, const void *b)
{
    const struct kp_alter_mirror_request_acl *x = a, *y = b;
    return memcmp(x->id.b, y->id.b, sizeof x->id.b);
}

struct acl_diff {
    struct plan *plan;
    const struct acls *local;
    const struct kp_backup_point *source;
    struct kp_alter_mirror_request *out;
    const struct state_difference *difference;
    int64_t *revoked; /* here */
    int32_t revoked_n, others;
    struct slice *kept; /* the sorted names of the topics for which topic_stays */
    int32_t kept_n;
    bool returns;          /* this is a failback to topics that are still here */
    struct slice *waiting; /* the sorted names of those that it has not begun */
    int32_t waiting_n;
    struct slice *foreign; /* the sorted names of the topics that are not this mirror's */
    struct slice *moved;   /* those of them that were copied here, or that it selects */
    int32_t foreign_n, moved_n;
    struct slice *retired, *live; /* the sorted names of this mirror's copies that stay, and of the others */
    int32_t retired_n, live_n;
    int32_t denials_n; /* memos */
};

/* In a failback, the source's copied rights came from here. */
static bool was_removed_here(const struct acl_diff *x, const struct kp_backup_point_acl *e)
{
    return is_grant_among(e, x->revoked, x->revoked_n) ||
           (x->returns && is_grant_among(e, x->plan->copied, x->plan->copied_n));
}

/* Whether a selected topic's name belongs to a topic here that the mirror leaves alone. */
static bool is_namesake(const struct acl_diff *x, struct slice name)
{
    const struct plan_topic *t = plan_find(x->plan, name);
    const struct kp_backup_point_acl literal = {
        .resource_type = ACL_TOPIC, .pattern_type = ACL_LITERAL, .resource_name = name};
    return t && state_acl_first_topic(&literal, x->foreign, x->foreign_n) &&
           !(x->plan->mirror.failback && plan_is_related(x->plan, t));
}

/* A denial is still copied, since it may limit a wildcard. But as a topic's only ACL, it could lock everyone
 * out. */
static bool acl_spares_namesake(const struct acl_diff *x, const struct kp_backup_point_acl *e)
{
    return (e->permission == ACL_ALLOW || x->local->allow_unlisted) && e->resource_type == ACL_TOPIC &&
           e->pattern_type == ACL_LITERAL && is_namesake(x, e->resource_name);
}

static bool acl_grants_one_topic(const struct kp_backup_point_acl *e)
{
    return e->permission == ACL_ALLOW && e->resource_type == ACL_TOPIC && e->pattern_type == ACL_LITERAL &&
           !slice_eq_cstr(e->resource_name, "*");
}

/* The right is meant for another topic of this name. */
static bool acl_spares_kept(const struct acl_diff *x, const struct kp_backup_point_acl *e)
{
    return acl_grants_one_topic(e) && state_acl_first_topic(e, x->kept, x->kept_n);
}

static struct slice acl_memo(const struct plan *p, const char *prefix, const struct kp_backup_point_acl *e)
{
    return slice_cstr(arena_printf(p->arena, "%s%016llx", prefix, (unsigned long long)acl_hash(e)));
}

/* A round reads the topics before the ACLs, so only the next one shows that a change was not made for a
 * topic's deletion or for its successor. The memo tells that round to go ahead. */
static void acl_defer(struct acl_diff *x, struct slice memo, struct slice value)
{
    struct plan *p = x->plan;
    plan_memo(p, memo, value, x->out);
    if (!p->defers)
        plan_say(p->sync ? &p->problems : &p->notes, "Some changes of ACLs wait for the next comparison.");
    p->defers = true;
}

static void acl_change(struct acl_diff *x, struct kp_alter_mirror_request_acl e)
{
    x->out->acls = plan_grow(x->plan, x->out->acls, x->out->acls_n, sizeof e);
    x->out->acls[x->out->acls_n++] = e;
}

static void acl_remove(struct acl_diff *x, const struct acl_id *id)
{
    struct kp_alter_mirror_request_acl removal = {.remove = true};
    memcpy(removal.id.b, id->b, sizeof id->b);
    acl_change(x, removal);
}

/* The controller refuses a repeated id, which two equal entries would get. */
static void acl_changes_sort(struct kp_alter_mirror_request *out)
{
    if (out->acls_n) qsort(out->acls, (size_t)out->acls_n, sizeof *out->acls, by_acl_id);
    int32_t n = 0;
    for (int32_t i = 0; i < out->acls_n; i++)
        if (!n || by_acl_id(&out->acls[n - 1], &out->acls[i])) out->acls[n++] = out->acls[i];
    out->acls_n = n;
}

/* Returns the entry with an id that belongs to the mirror. */
static struct kp_alter_mirror_request_acl acl_owned(const struct plan *p, const struct kp_backup_point_acl *s)
{
    struct kp_alter_mirror_request_acl e = {.resource_type = s->resource_type,
                                            .resource_name = s->resource_name,
                                            .pattern_type = s->pattern_type,
                                            .principal = s->principal,
                                            .host = s->host,
                                            .operation = s->operation,
                                            .permission_type = s->permission};
    store_be64(e.id.b, mirror_acl_prefix(&p->mirror));
    store_be64(e.id.b + 8, (uint64_t)acl_hash(s));
    return e;
}

/* The removal of one of the cluster's own rights shows only in a failback. It is stored, so that the source
 * removes its copy when it fails back in turn. */
static void acl_withhold(struct acl_diff *x, const struct state_difference *d)
{
    struct plan *p = x->plan;
    plan_say_difference(&p->notes, "Not copied again: ", d, ", because it was removed here");
    if (is_grant_among(d->source.acl, x->revoked, x->revoked_n)) return;
    x->out->revoked = plan_grow(p, x->out->revoked, x->out->revoked_n, sizeof *x->out->revoked);
    x->out->revoked[x->out->revoked_n++] = acl_hash(d->source.acl);
}

/* The users of any topic may need a group or a transactional id. */
static bool acl_may_serve(const struct kp_backup_point_acl *e, const struct slice *topics, int32_t n)
{
    return e->resource_type == ACL_TOPIC ? state_acl_first_topic(e, topics, n) != NULL : n > 0;
}

/* A right that only one side of a failback has may have been granted there or revoked on the other side. Only
 * a mirror that has followed it can tell. */
static bool acl_is_in_doubt(const struct acl_diff *x, const struct kp_backup_point_acl *e)
{
    return x->out && e->permission == ACL_ALLOW && resource_is_copied(e->resource_type) &&
           acl_may_serve(e, x->waiting, x->waiting_n);
}

static void acl_doubt_report(struct acl_diff *x)
{
    x->plan->acls_uncopied = true;
    plan_say_difference(&x->plan->problems, "The failback waits: ", x->difference,
                        ", and may have been revoked. Grant or revoke it on both sides");
}

static void acl_missing(struct acl_diff *x, const struct state_difference *d)
{
    struct plan *p = x->plan;
    const struct kp_backup_point_acl *s = d->source.acl;
    const struct kp_alter_mirror_request_acl e = acl_owned(p, s);
    x->others += !resource_is_copied(s->resource_type);
    if (!x->out || !resource_is_copied(s->resource_type))
        plan_say_difference(&p->details, "Not copied: ", d, "");
    else if (!plan_acl_is_sound(&e) ||
             (memchr(e.host.p, '/', e.host.n) && image_metadata_version(p->im) < MV_CIDR))
        plan_say(&p->problems, "An ACL of %.*s on %.*s is not valid here.", TEXT(e.principal),
                 TEXT(e.resource_name));
    else if (was_removed_here(x, s)) acl_withhold(x, d);
    else if (acl_is_in_doubt(x, s)) acl_doubt_report(x);
    else if (acl_spares_namesake(x, s))
        plan_say_difference(&p->details, "Not copied: ", d, ", because the topic here is not a copy");
    else if (acl_spares_kept(x, s))
        plan_say_difference(&p->notes, "Not copied: ", d,
                            ", because the topic here does not follow the source");
    else if (acl_grants_one_topic(s) && state_acl_first_topic(s, x->live, x->live_n) &&
             !image_config(p->mirror.stored, acl_memo(p, MEMO_GRANT, s)).p)
        acl_defer(x, acl_memo(p, MEMO_GRANT, s), slice_cstr("1"));
    else acl_change(x, e);
}

/* A failback also removes a right that the source is known to have had: one that it had copied from here, or
 * that was copied here with one of its topics. */
static bool failback_removes(const struct plan *p, struct uuid id, const struct kp_backup_point_acl *e)
{
    const struct plan_topic *t = e->resource_type == ACL_TOPIC && e->pattern_type == ACL_LITERAL
                                     ? plan_find(p, e->resource_name)
                                     : NULL;
    if (!p->mirror.failback || e->permission != ACL_ALLOW || !acl_is_wanted(p, e)) return false;
    return is_grant_among(e, p->revoked, p->revoked_n) ||
           (mirror_acl_is_copied(id) && t && t->origin &&
            slice_eq(t->origin->source_cluster_id, p->cluster_id));
}

static bool acl_has_mirror(const struct plan *p, const struct acl_id *id)
{
    struct mirror m;
    for (size_t it = 0; mirror_next(p->im, &it, &m);)
        if (load_be64(id->b) == mirror_acl_prefix(&m) && mirror_runs(&m)) return true;
    return load_be64(id->b) == mirror_acl_prefix(&p->mirror);
}

/* Whether a mirror that has ended copied it. */
static bool acl_is_orphan(const struct acl_diff *x, const struct acl_id *id)
{
    struct uuid uuid;
    memcpy(uuid.b, id->b, sizeof id->b);
    return mirror_acl_is_copied(uuid) && !acl_has_mirror(x->plan, id);
}

/* Whether an orphan that the source has may follow it. Its removal must neither open a foreign topic, nor
 * lock out the applications of an earlier wave. */
static bool orphan_follows(const struct acl_diff *x, const struct kp_backup_point_acl *e)
{
    bool protects = e->permission == ACL_DENY || x->local->allow_unlisted;
    return protects ? !acl_may_serve(e, x->foreign, x->foreign_n) : !acl_may_serve(e, x->moved, x->moved_n);
}

/* Whether an orphan that the source lacks counts as revoked. It may have come from another source. */
static bool orphan_has_lapsed(const struct acl_diff *x, const struct kp_backup_point_acl *e)
{
    if (e->permission != ACL_ALLOW) return false;
    if (!x->foreign_n) return acl_is_wanted(x->plan, e);
    return acl_covers_selection(x->plan, e) && !acl_may_serve(e, x->foreign, x->foreign_n);
}

/* The source may remove a denial long before its topic, so it goes only after a memo has it. */
static void denial_remove(struct acl_diff *x, const struct acl_id *id, const struct kp_backup_point_acl *e)
{
    struct plan *p = x->plan;
    struct slice memo = acl_memo(p, MEMO_DENIAL, e);
    if (!state_acl_first_topic(e, x->live, x->live_n) || slice_eq_cstr(e->principal, GUARD_PRINCIPAL) ||
        image_config(p->mirror.stored, memo).p) {
        acl_remove(x, id);
        return;
    }

    struct strbuf value = {0};
    strbuf_printf(&value, "%lld %d %d %.*s %zu ", (long long)p->wall_ms, e->pattern_type, e->operation,
                  TEXT(e->resource_name), e->host.n);
    strbuf_add_slice(&value, e->host);
    strbuf_add_slice(&value, e->principal);
    if (x->denials_n < DENIALS_MAX && value.n <= KP_STRING_BYTES_MAX) {
        x->denials_n++;
        acl_defer(x, memo, strbuf_slice(&value));
    } else
        plan_say_difference(&p->details, "Left alone: ", x->difference,
                            ", and the mirror cannot remember it");
    strbuf_fini(&value);
}

static bool denial_parse(struct slice memo, int64_t *removed_ms, struct kp_backup_point_acl *out)
{
    int64_t pattern, operation, host_bytes;
    if (!text_i64(text_take_until(&memo, ' '), removed_ms) ||
        !text_i64(text_take_until(&memo, ' '), &pattern) ||
        !text_i64(text_take_until(&memo, ' '), &operation))
        return false;
    struct slice name = text_take_until(&memo, ' ');
    if (!text_i64(text_take_until(&memo, ' '), &host_bytes) || (uint64_t)host_bytes >= memo.n) return false;
    struct slice host = slice_of(memo.p, (size_t)host_bytes),
                 principal = slice_of(memo.p + host.n, memo.n - host.n);
    *out = (struct kp_backup_point_acl){ACL_TOPIC,         name,    (int8_t)pattern, principal, host,
                                        (int8_t)operation, ACL_DENY};
    return true;
}

/* Gives a remembered denial back to the copies that stay, each by its name, so that other topics remain
 * accessible. Returns whether the memo is still needed. */
static bool denial_restore(struct acl_diff *x, struct slice memo)
{
    const struct plan *p = x->plan;
    struct kp_backup_point_acl e;
    int64_t removed_ms;
    bool restores = false;
    if (!denial_parse(memo, &removed_ms, &e) ||
        (x->source->acls_n &&
         bsearch(&e, x->source->acls, (size_t)x->source->acls_n, sizeof e, state_acl_order)))
        return false;

    for (const struct slice *t = state_acl_first_topic(&e, x->retired, x->retired_n);
         t && t < x->retired + x->retired_n && state_acl_first_topic(&e, t, 1) &&
         x->out->acls_n < MIRROR_CHANGES_MAX;
         t++) {
        const struct kp_backup_point_acl literal = {ACL_TOPIC, *t,          ACL_LITERAL, e.principal,
                                                    e.host,    e.operation, ACL_DENY};
        struct kp_alter_mirror_request_acl change = acl_owned(p, &literal);
        if (!plan_acl_is_sound(&change) ||
            image_fact(p->im, IMAGE_ACL, slice_of(change.id.b, sizeof change.id.b)))
            continue;
        change.resource_name = arena_slice_dup(p->arena, *t);
        change.principal = arena_slice_dup(p->arena, e.principal);
        change.host = arena_slice_dup(p->arena, e.host);
        acl_change(x, change);
        restores = true;
    }
    return restores || x->out->acls_n >= MIRROR_CHANGES_MAX ||
           (removed_ms > p->wall_ms - DENIAL_MEMO_MS && state_acl_first_topic(&e, x->live, x->live_n));
}

static bool acl_surplus(void *arg, const struct acl_id *id, const struct acl *entry)
{
    struct acl_diff *x = arg;
    struct plan *p = x->plan;
    const struct kp_backup_point_acl *e = x->difference->copy.acl;
    struct uuid uuid;
    (void)entry;
    memcpy(uuid.b, id->b, sizeof id->b);
    bool lapsed = acl_is_orphan(x, id) && orphan_has_lapsed(x, e);
    bool follows = x->out && (load_be64(id->b) == mirror_acl_prefix(&p->mirror) || lapsed ||
                              failback_removes(p, uuid, e));
    if (!follows && !acl_is_wanted(p, e)) return true;
    const struct slice *kept =
        e->permission == ACL_DENY ? state_acl_first_topic(e, x->kept, x->kept_n) : NULL;
    if (kept)
        plan_say_difference(&p->notes, "Left alone: ", x->difference,
                            plan_find(p, *kept) ? ", and protects a copy that stays"
                                                : ", and protects a topic that is not mirrored");
    else if (follows && e->permission == ACL_DENY) denial_remove(x, id, e);
    else if (follows) acl_remove(x, id);
    else if (!acl_has_mirror(p, id) && acl_is_in_doubt(x, e)) acl_doubt_report(x);
    else plan_say_difference(&p->details, "Left alone: ", x->difference, "");
    return true;
}

static void plan_acls_cb(void *arg, const struct state_difference *d)
{
    struct acl_diff *x = arg;
    const struct kp_backup_point_acl *e = d->copy.acl;
    x->difference = d;
    if (e)
        acls_each(x->local,
                  &(struct acl){e->resource_type, e->pattern_type, e->operation, e->permission,
                                e->resource_name, e->principal, e->host},
                  acl_surplus, x);
    else if (acl_is_wanted(x->plan, d->source.acl)) acl_missing(x, d);
}

static bool acl_describe(void *arg, const struct acl_id *id, const struct acl *e)
{
    struct kp_backup_point *s = arg;
    (void)id;
    s->acls[s->acls_n++] = acl_state(e);
    return true;
}

/* A failback takes over the ACLs that both clusters have, so that they follow the source like copied ones.
 * Another mirror takes over only orphans. The removal and the addition must travel in one request.
 */
static bool acl_adopt(void *arg, const struct acl_id *id, const struct acl *entry)
{
    struct acl_diff *x = arg;
    const struct kp_backup_point_acl here = acl_state(entry),
                                     *there = bsearch(&here, x->source->acls, (size_t)x->source->acls_n,
                                                      sizeof here, state_acl_order);
    if (x->out->acls_n >= 2 * ADOPTIONS_MAX) return false;
    bool adopts = x->plan->mirror.failback ? !acl_has_mirror(x->plan, id) : acl_is_orphan(x, id);
    if (!there || !adopts || !acl_is_wanted(x->plan, there)) return true;
    if (!x->plan->mirror.failback && !orphan_follows(x, there)) {
        plan_say(&x->plan->details,
                 "The ACL of %.*s on %.*s does not follow the source, because other topics here may need it.",
                 TEXT(there->principal), TEXT(there->resource_name));
        return true;
    }
    const struct kp_alter_mirror_request_acl e = acl_owned(x->plan, there);
    if (!plan_acl_is_sound(&e)) return true;
    acl_remove(x, id);
    acl_change(x, e);
    return true;
}

static bool topic_has_mirror(const struct plan *p, const struct image_topic *t)
{
    struct mirror m;
    const struct import x = import_of(p->im, t->id);
    return mirror_of(&x).n && mirror_find(p->im, mirror_of(&x), &m) && mirror_runs(&m);
}

/* Whether a topic here does not follow the source, although the mirror's ACLs may be its protection. A
 * failback takes over the cluster's own ACLs, and so those of the topics that it does not select. */
static bool topic_stays(const struct plan *p, const struct image_topic *local)
{
    const struct plan_topic *t = plan_find(p, slice_cstr(local->name));
    if (!t)
        return p->mirror.failback && state_topic_is_copied(slice_cstr(local->name), false, true) &&
               !topic_has_mirror(p, local);
    const struct import x = import_of(p->im, local->id);
    if (!t->source) return true;
    if (p->mirror.failback && !topic_has_mirror(p, local) && !plan_is_related(p, t)) return true;
    /* Without an id, a stopped copy cannot be told from that of an earlier topic. */
    return uuid_is_zero(x.source_id) ? import_runs(&x) && x.stopped.p
                                     : !uuid_eq(x.source_id, t->source->topic_id);
}

static void topics_classify(struct acl_diff *x)
{
    const struct plan *p = x->plan;
    x->kept = arena_zalloc(p->arena, p->im->by_id.n, sizeof *x->kept);
    x->foreign = arena_zalloc(p->arena, p->im->by_id.n, sizeof *x->foreign);
    x->moved = arena_zalloc(p->arena, p->im->by_id.n, sizeof *x->moved);
    x->retired = arena_zalloc(p->arena, p->im->by_id.n, sizeof *x->retired);
    x->live = arena_zalloc(p->arena, p->im->by_id.n, sizeof *x->live);
    MAP_FOREACH(it, struct image_topic, t, &p->im->by_id)
    {
        const struct import import = import_of(p->im, t->id);
        struct slice name = slice_cstr(t->name);
        bool stays = topic_stays(p, t), owned = slice_eq(mirror_of(&import), p->mirror.name);
        if (stays) x->kept[x->kept_n++] = name;
        if (owned && stays) x->retired[x->retired_n++] = name;
        if (owned && !stays) x->live[x->live_n++] = name;
        if (owned || !state_topic_is_copied(name, false, true)) continue;
        x->foreign[x->foreign_n++] = name;
        if (import.state != IMPORT_NONE || plan_find(p, name)) x->moved[x->moved_n++] = name;
    }
    state_names_sort(x->foreign, x->foreign_n);
    state_names_sort(x->moved, x->moved_n);
    state_names_sort(x->kept, x->kept_n);
    state_names_sort(x->retired, x->retired_n);
    state_names_sort(x->live, x->live_n);
    x->waiting = arena_zalloc(p->arena, (size_t)p->topics_n, sizeof *x->waiting);
    for (int i = 0; p->mirror.failback && i < p->topics_n; i++) {
        const struct plan_topic *t = &p->topics[i];
        if (!plan_is_related(p, t)) continue;
        x->returns = true;
        if (!topic_has_mirror(p, image_topic(p->im, t->name))) x->waiting[x->waiting_n++] = t->name;
    }
}

void plan_unlisted(struct plan *p, const struct kp_describe_acls_response *source, const struct acls *local)
{
    struct kp_backup_point theirs = {0};
    struct slice *names = arena_zalloc(p->arena, (size_t)p->topics_n, sizeof *names),
                 *end = names + p->topics_n;
    for (int i = 0; i < p->topics_n; i++) {
        const struct acl_ask nobody = {.operation = ACL_READ,
                                       .resource = ACL_TOPIC,
                                       .name = p->topics[i].name,
                                       .principal = slice_cstr(GUARD_PRINCIPAL),
                                       .host = slice_cstr("*")};
        names[i] = p->topics[i].name;
        p->topics[i].exposed = acls_decide(local, &nobody).why == ACL_BY_DEFAULT;
    }
    state_acls_of(source, p->arena, &theirs);
    for (const struct kp_backup_point_acl *e = theirs.acls; e < theirs.acls + theirs.acls_n; e++)
        for (const struct slice *t = state_acl_first_topic(e, names, p->topics_n);
             t && t < end && state_acl_first_topic(e, t, 1); t++)
            p->topics[t - names].exposed = false;
}

/* ---- guards ----
 * With allow.everyone.if.no.acl.found, a topic's last ACL keeps all other users out. A topic that stays gets
 * a guard in its place: a denial for a user who does not exist. The ACL may go long before the source's
 * topic. A round reads the topics before the ACLs, so only the next one shows that a topic has outlived its
 * ACL, and until then it has a guard too. */
struct coverage {
    const struct kp_alter_mirror_request *changes;
    struct slice *topics;
    int32_t topics_n;
    bool *loses, *keeps; /* an ACL, for each topic */
};

static bool coverage_add(void *arg, const struct acl_id *id, const struct acl *entry)
{
    struct coverage *c = arg;
    const struct kp_backup_point_acl e = acl_state(entry);
    struct kp_alter_mirror_request_acl key = {0};
    memcpy(key.id.b, id->b, sizeof id->b);
    bool removed = c->changes->acls_n &&
                   bsearch(&key, c->changes->acls, (size_t)c->changes->acls_n, sizeof key, by_acl_id);
    for (const struct slice *t = state_acl_first_topic(&e, c->topics, c->topics_n);
         t && t < c->topics + c->topics_n && state_acl_first_topic(&e, t, 1); t++)
        (removed ? c->loses : c->keeps)[t - c->topics] = true;
    return true;
}

static void guard_plan(struct acl_diff *x, const struct image_topic *t, bool loses, bool keeps)
{
    struct plan *p = x->plan;
    char id[UUID_TEXT_BYTES];
    uuid_format(t->id, id);
    struct slice memo = slice_cstr(arena_printf(p->arena, MEMO_OPENED "%s", id));
    bool was_opened = image_config(p->mirror.stored, memo).p, opened = !keeps && (loses || was_opened);
    plan_memo(p, memo, slice_cstr(opened ? "1" : NULL), x->out);
    bool stays = opened && topic_stays(p, t), waits = opened && !stays && !was_opened;
    if (waits)
        plan_say(p->sync ? &p->problems : &p->notes,
                 "Topic %s has lost its last ACL, and is closed until the next comparison.", t->name);
    if (!stays && !waits) return;
    const struct kp_backup_point_acl guard = {ACL_TOPIC,       arena_slice_dup(p->arena, slice_cstr(t->name)),
                                              ACL_LITERAL,     slice_cstr(GUARD_PRINCIPAL),
                                              slice_cstr("*"), ACL_ALL,
                                              ACL_DENY};
    acl_change(x, acl_owned(p, &guard));
}

static void guards_plan(struct acl_diff *x)
{
    const struct plan *p = x->plan;
    size_t n = p->im->by_id.n;
    struct coverage c = {.changes = x->out,
                         .topics = arena_zalloc(p->arena, n, sizeof *c.topics),
                         .loses = arena_zalloc(p->arena, n, sizeof *c.loses),
                         .keeps = arena_zalloc(p->arena, n, sizeof *c.keeps)};
    MAP_FOREACH(it, struct image_topic, t, &p->im->by_id)
    {
        if (plan_find(p, slice_cstr(t->name)) || topic_stays(p, t))
            c.topics[c.topics_n++] = slice_cstr(t->name);
    }
    state_names_sort(c.topics, c.topics_n);
    acl_changes_sort(x->out);
    acls_each(x->local, &any_acl, coverage_add, &c);
    for (int32_t i = 0; i < c.topics_n; i++)
        guard_plan(x, image_topic(p->im, c.topics[i]), c.loses[i], c.keeps[i]);
}

/* ---- all ACLs ---- */
static void acl_memos_plan(struct acl_diff *x)
{
    const struct image_configs *stored = x->plan->mirror.stored;
    for (const struct image_config *c = stored->v; c < stored->v + stored->n; c++) {
        struct slice rest = c->name;
        if (mirror_take_prefix(&rest, MEMO_GRANT) ||
            (mirror_take_prefix(&rest, MEMO_DENIAL) && !denial_restore(x, c->value)))
            plan_memo(x->plan, c->name, (struct slice){0}, x->out);
    }
}

/* A wildcard or prefix also applies to the topics that this cluster has from elsewhere, and to the copies
 * that stay. */
static void other_topics_note(const struct acl_diff *x, const struct kp_backup_point *there)
{
    struct plan *p = x->plan;
    struct slice *names = arena_zalloc(p->arena, p->im->by_id.n, sizeof *names);
    int32_t n = 0;
    bool unrecorded = false;
    MAP_FOREACH(it, struct image_topic, t, &p->im->by_id)
    {
        const struct import import = import_of(p->im, t->id);
        const struct slice name = slice_cstr(t->name);
        if ((plan_find(p, name) && !is_namesake(x, name)) || strncmp(t->name, "__", 2) == 0) continue;
        if (slice_eq(import.source_cluster_id, p->source_cluster_id)) unrecorded |= !import.began_ms;
        else names[n++] = name;
    }
    state_names_sort(names, n);
    for (int32_t i = 0; i < there->acls_n; i++) {
        const struct kp_backup_point_acl *e = &there->acls[i];
        const struct slice *name = state_acl_first_topic(e, names, n),
                           *old = state_acl_first_topic(e, x->retired, x->retired_n);
        if (!(name || old) || !acl_is_wanted(p, e) || was_removed_here(x, e) || acl_spares_namesake(x, e) ||
            acl_spares_kept(x, e))
            continue;
        if (old && e->permission == ACL_ALLOW)
            plan_say(
                &p->details,
                "Topic %.*s keeps its old records, and the source's ACL of %.*s on %.*s applies to them.",
                TEXT(*old), TEXT(e->principal), TEXT(e->resource_name));
        if (name)
            plan_say(&p->details,
                     "Topic %.*s is not mirrored, but the source's ACL of %.*s on %.*s applies to it too.",
                     TEXT(*name), TEXT(e->principal), TEXT(e->resource_name));
    }
    if (unrecorded && there->acls_n)
        plan_say(&p->notes, "A restore or an earlier release has copied from this source. ACLs that you "
                            "removed since may have come back.");
}

void plan_acls(struct plan *p, const struct kp_describe_acls_response *source, const struct acls *local,
               struct kp_alter_mirror_request *out)
{
    struct kp_backup_point there = {0},
                           here = {.acls = arena_zalloc(p->arena, local->by_id.n, sizeof *here.acls)};
    struct acl_diff x = {.plan = p, .local = local, .source = &there, .out = out};
    x.revoked = mirrors_revoked(p->im, p->arena, &x.revoked_n);
    if (x.revoked_n > 1) qsort(x.revoked, (size_t)x.revoked_n, sizeof *x.revoked, hash_order);
    if (p->revoked_n > 1) qsort(p->revoked, (size_t)p->revoked_n, sizeof *p->revoked, hash_order);
    if (p->copied_n > 1) qsort(p->copied, (size_t)p->copied_n, sizeof *p->copied, hash_order);
    topics_classify(&x);
    for (int i = 0; i < p->mirror.stored->n; i++) {
        struct slice name = p->mirror.stored->v[i].name;
        x.denials_n += mirror_take_prefix(&name, MEMO_DENIAL);
    }
    state_acls_of(source, p->arena, &there);
    acls_each(local, &any_acl, acl_describe, &here);
    state_compare(&there, &here, plan_acls_cb, &x);
    if (out) other_topics_note(&x, &there);
    if (x.others)
        plan_say(&p->notes, "ACLs on the cluster, on tokens and on users are not copied: %d.", x.others);
    if (!out) return;

    if (local->allow_unlisted) guards_plan(&x);
    acl_memos_plan(&x);
    if (there.acls_n) acls_each(local, &any_acl, acl_adopt, &x);
    acl_changes_sort(out);
}

/* ---- quotas ---- */
static struct kp_backup_point_quota *quota_add(const struct plan *p, struct kp_backup_point *s,
                                               int32_t entity_n)
{
    s->quotas = plan_grow(p, s->quotas, s->quotas_n, sizeof *s->quotas);
    struct kp_backup_point_quota *q = &s->quotas[s->quotas_n++];
    q->entity = arena_zalloc(p->arena, (size_t)entity_n, sizeof *q->entity);
    q->entity_n = entity_n;
    return q;
}

static void quota_set(const struct plan *p, struct kp_backup_point_quota *q, struct slice key, double value)
{
    q->values = plan_grow(p, q->values, q->values_n, sizeof *q->values);
    q->values[q->values_n++] = (struct kp_backup_point_quota_value){key, value};
}

/* A fact's key is its entity and then its name, so the values of one entity come together. */
static void quotas_describe(const struct plan *p, struct kp_backup_point *out)
{
    struct kp_backup_point_quota *q = NULL;
    struct slice last = {0};
    int n;
    struct image_fact **facts = image_facts(p->im, IMAGE_QUOTA, &n);
    for (int i = 0; i < n; i++) {
        struct kp_client_quota_record r;
        if (image_quota_read(p->arena, facts[i], &r)) continue;
        struct slice entity = slice_of(facts[i]->bytes, facts[i]->key_n - r.key.n);
        if (!q || !slice_eq(entity, last)) q = quota_add(p, out, r.entity_n);
        for (int32_t k = 0; k < r.entity_n; k++)
            q->entity[k] =
                (struct kp_backup_point_quota_entity){r.entity[k].entity_type, r.entity[k].entity_name};
        quota_set(p, q, r.key, r.value);
        last = entity;
    }
    free(facts);
}

static void plan_quotas_cb(void *arg, const struct state_difference *d)
{
    struct plan *p = arg;
    struct state_difference named = *d; /* reading the values takes another right than reading notes */
    if (d->source.any) named.copy.any = NULL;
    plan_say_difference(&p->details, "Quotas are not copied: ", &named,
                        d->source.any && d->copy.any ? " or has other values" : "");
}

void plan_quotas(struct plan *p, const struct kp_describe_client_quotas_response *source)
{
    struct kp_backup_point there = {0}, here = {0};
    state_quotas_of(source, p->arena, &there);
    quotas_describe(p, &here);
    state_compare(&there, &here, plan_quotas_cb, p);
}
