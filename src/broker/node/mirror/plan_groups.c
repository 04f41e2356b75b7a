/* A mirror's decisions on groups. A setting or position follows the source until it is changed here; from
 * then on it is kept and named. Values from before a failback count as older than the source's. */
#include "mirror/plan.h"
#include "base/text.h"
#include "state/commit.h"

#include <stdlib.h>

typedef const struct kp_mirror_status_response_position position;

/* ---- settings ---- */
struct group_settings {
    struct plan *plan;
    struct kp_alter_mirror_request *out;
    struct conf_override *after; /* the group's settings with the changes so far */
    size_t after_n;
};

static bool values_equal(struct slice a, struct slice b)
{
    return a.p ? b.p && slice_eq(a, b) : !b.p;
}

static struct slice setting_memo(const struct plan *p, struct slice group, struct slice setting)
{
    return slice_cstr(arena_printf(p->arena, MIRROR_MEMO_GROUP "%.*s/%.*s", TEXT(setting), TEXT(group)));
}

static void override_set(struct group_settings *x, struct slice name, struct slice value)
{
    for (size_t i = 0; i < x->after_n; i++)
        if (slice_eq(x->after[i].name, name)) x->after[i] = x->after[--x->after_n];
    if (value.p) x->after[x->after_n++] = (struct conf_override){name, value};
}

/* A setting that depends on a later one is refused in this round, and accepted in the next. */
static void plan_group_settings_cb(void *arg, const struct state_difference *d)
{
    static const struct kp_backup_point_setting none;
    struct group_settings *x = arg;
    struct plan *p = x->plan;
    struct kp_alter_mirror_request *out = x->out;
    const struct kp_backup_point_setting *there = d->source.any ? d->source.setting : &none,
                                         *here = d->copy.any ? d->copy.setting : &none;
    struct slice name = d->source.any ? there->name : here->name, memo = setting_memo(p, d->name, name);
    struct slice copied = image_config(p->mirror.stored, memo);
    struct strbuf why = {0};
    bool follows = values_equal(copied, here->value) || (p->mirror.failback && !copied.p && there->value.p);
    if (!follows || out->memos_n >= MIRROR_CHANGES_MAX) {
        plan_say_difference(&p->notes, "Left alone: ", d, "");
        return;
    }
    override_set(x, name, there->value);
    if (conf_group_check(p->conf, x->after, x->after_n, &why)) {
        override_set(x, name, here->value);
        plan_say(&p->notes, "Group %.*s: the setting %.*s is not copied: %s", TEXT(d->name), TEXT(name),
                 strbuf_cstr(&why));
    } else {
        out->group_settings =
            plan_grow(p, out->group_settings, out->group_settings_n, sizeof *out->group_settings);
        out->group_settings[out->group_settings_n++] = (struct kp_alter_mirror_request_group_setting){
            d->name, arena_slice_dup(p->arena, name), there->value};
        plan_memo(p, memo, there->value, out);
    }
    strbuf_fini(&why);
}

void plan_group_settings(struct plan *p, const struct kp_describe_configs_response_result *source,
                         struct kp_alter_mirror_request *out)
{
    const struct image_configs *local = image_configs(p->im, STATE_RESOURCE_GROUP, source->resource_name);
    struct kp_backup_point_group there = {.name = source->resource_name}, here = there;
    bool hidden = false;
    there.settings_n = state_settings_of(source, p->arena, &there.settings, &hidden);
    if (hidden)
        plan_say(&p->notes, "Group %.*s has a setting whose value the source hides.", TEXT(there.name));
    size_t n = local ? (size_t)local->n : 0;
    struct group_settings x = {p, out, arena_zalloc(p->arena, n + (size_t)there.settings_n, sizeof *x.after),
                               n};
    here.settings = arena_zalloc(p->arena, n, sizeof *here.settings);
    for (size_t i = 0; i < n; i++) {
        const struct image_config *c = &local->v[i];
        here.settings[here.settings_n++] = (struct kp_backup_point_setting){c->name, c->value, false};
        x.after[i] = (struct conf_override){c->name, c->value};
        if (values_equal(c->value, state_setting(there.settings, there.settings_n, (const char *)c->name.p)))
            plan_memo(p, setting_memo(p, there.name, c->name), c->value, out);
    }
    state_compare(&(struct kp_backup_point){.groups = &there, .groups_n = 1},
                  &(struct kp_backup_point){.groups = &here, .groups_n = 1}, plan_group_settings_cb, &x);
}

/* ---- positions ---- */
struct plan_position {
    position *at;
    bool matched; /* the source has one too */
};

static int position_order(const void *a, const void *b)
{
    position *x = ((const struct plan_position *)a)->at, *y = ((const struct plan_position *)b)->at;
    int order = slice_cmp(x->group_id, y->group_id);
    if (!order) order = memcmp(x->topic_id.b, y->topic_id.b, sizeof x->topic_id.b);
    return order ? order : (x->index > y->index) - (x->index < y->index);
}

void plan_position_add(struct plan *p, position *at)
{
    p->positions = plan_grow(p, p->positions, p->positions_n, sizeof *p->positions);
    p->positions[p->positions_n++].at = at;
}

void plan_positions_sort(struct plan *p)
{
    if (p->positions_n) qsort(p->positions, (size_t)p->positions_n, sizeof *p->positions, position_order);
}

static position *position_match(struct plan *p, struct slice group, struct uuid topic_id, int32_t index)
{
    position wanted = {.group_id = group, .topic_id = topic_id, .index = index};
    const struct plan_position key = {.at = &wanted};
    struct plan_position *x =
        p->positions_n ? bsearch(&key, p->positions, (size_t)p->positions_n, sizeof key, position_order)
                       : NULL;
    if (x) x->matched = true;
    return x ? x->at : NULL;
}

static const struct kp_mirror_status_response_progress *progress_of(const struct plan_topic *t, int32_t index)
{
    return t && t->follows && index >= 0 && index < t->partitions_n ? t->partitions[index].progress : NULL;
}

static bool predates_failback(const struct plan *p, position *here)
{
    if (!p->mirror.failback) return false;
    const struct import x = import_of(p->im, here->topic_id);
    if (!x.began_ms || (x.shared_below && here->commit_ms <= x.began_ms)) return true;

    /* A consumer may commit a dropped record later. Only an epoch shows that it has read a new one instead.
     */
    const struct kp_mirror_status_response_progress *at =
        progress_of(plan_find_id(p, here->topic_id), here->index);
    bool may_follow_dropped =
        here->leader_epoch < 0 ? here->offset != here->copied : here->leader_epoch < x.shared_below;
    return may_follow_dropped && at && at->shared_end >= 0 && here->offset > at->shared_end;
}

/* The group has committed here: beyond the source's offset, or after that offset was copied. */
static bool is_newer(const struct plan *p, position *here, int64_t offset)
{
    return here->offset != here->copied && (here->offset > offset || here->copied == offset) &&
           !predates_failback(p, here);
}

static bool is_fresh(const struct plan *p, position *here, const struct kp_mirror_status_request_offset *o)
{
    return !p->sync && here->offset == o->offset && here->copied == o->offset &&
           here->leader_epoch == o->leader_epoch && slice_eq(here->metadata, o->metadata);
}

static bool plan_offset(struct plan *p, struct slice group, const struct plan_topic *t,
                        const struct census_position *from, struct kp_mirror_status_request_offset *to)
{
    const struct kp_mirror_status_response_progress *at = progress_of(t, from->partition);
    if (!at) return false;
    int64_t end = at->high_watermark;
    /* The position may be in another log, so it vouches for no record. */
    if (!plan_is_confirmed(&t->partitions[from->partition]))
        end =
            position_match(p, group, t->id, from->partition) ? min_i64(end, from->offset) : at->start_offset;
    const struct commit_route route = {.from = stamp_of(p->source_cluster_id, t->name, t->source->topic_id),
                                       .to = stamp_of(p->cluster_id, t->name, t->id),
                                       .start = at->start_offset,
                                       .end = end};
    int64_t offset = from->offset;
    struct slice metadata = from->metadata;
    commit_move(&route, p->arena, &offset, &metadata);
    ASSERT(offset <= at->high_watermark || offset == at->start_offset); /* invariant 1 of round.c */
    /* A Java consumer waits for a leader whose epoch has reached the committed one. */
    bool exact = offset == from->offset && from->leader_epoch < at->leader_epoch;
    *to = (struct kp_mirror_status_request_offset){
        t->id, from->partition, offset, exact ? from->leader_epoch : -1, metadata, -1};
    return true;
}

static void offset_add(const struct plan *p, struct kp_mirror_status_request_offset o,
                       struct kp_mirror_status_request_group *out)
{
    out->offsets = plan_grow(p, out->offsets, out->offsets_n, sizeof o);
    out->offsets[out->offsets_n++] = o;
}

bool plan_offsets(struct plan *p, const struct census_group *source,
                  struct kp_mirror_status_request_group *out)
{
    bool reads = false, kept = false, limited = false, held = false;
    for (int32_t i = 0; i < source->positions_n; i++) {
        const struct census_position *from = &source->positions[i];
        const struct plan_topic *t = plan_find(p, from->topic);
        struct kp_mirror_status_request_offset o;
        if (!plan_offset(p, out->group_id, t, from, &o)) continue;
        position *here = position_match(p, out->group_id, t->id, o.index);
        int64_t source_end = t->partitions[o.index].source_end;
        reads = true;
        limited |= from->offset < o.offset || (source_end >= 0 && from->offset > source_end);
        if (here && o.offset >= here->offset && !plan_is_confirmed(&t->partitions[o.index])) {
            held |= o.offset > here->offset;
            if (here->offset != here->copied) continue;
            /* The copied position stays until the partition is confirmed. */
            o.offset = here->offset;
            o.leader_epoch = here->leader_epoch;
            o.metadata = here->metadata;
        }
        if (here) o.replaces = here->offset;
        if (here && is_newer(p, here, o.offset)) kept = true;
        else if (!here || !is_fresh(p, here, &o)) offset_add(p, o, out);
    }
    if (kept && !p->mirror.id) /* earlier releases did not mark the offsets that they copied */
        plan_say(&p->notes,
                 "Group %.*s keeps offsets that differ from the source's. If it was reset there, reset it "
                 "here too.",
                 TEXT(out->group_id));
    else if (kept)
        plan_say(&p->notes, "Group %.*s keeps the newer offsets that it committed here.",
                 TEXT(out->group_id));
    if (held)
        plan_say(&p->notes, "Group %.*s keeps older offsets where the source has not confirmed the copy.",
                 TEXT(out->group_id));
    if (limited)
        plan_say(&p->notes, "Group %.*s has offsets outside the log, and gets the nearest ones within it.",
                 TEXT(out->group_id));
    return reads;
}

/* Takes back what a position says of the records that a failback has dropped. */
static void leftover_lower(const struct plan *p, const struct plan_topic *t, position *here,
                           int64_t shared_end, struct kp_mirror_status_request_group *out)
{
    const struct stamp topic = stamp_of(p->cluster_id, t->name, t->id);
    struct kp_mirror_status_request_offset o = {t->id, here->index,    here->offset,
                                                -1,    here->metadata, here->offset};
    commit_move(&(struct commit_route){topic, topic, .end = shared_end}, p->arena, &o.offset, &o.metadata);
    if (o.offset != here->offset || !slice_eq(o.metadata, here->metadata)) offset_add(p, o, out);
}

bool plan_leftovers(struct plan *p, int32_t *it, struct kp_mirror_status_request_group *out)
{
    bool any = false;
    if (*it >= p->positions_n) return false;
    *out = (struct kp_mirror_status_request_group){.group_id = p->positions[*it].at->group_id};
    for (; *it < p->positions_n && slice_eq(p->positions[*it].at->group_id, out->group_id); ++*it) {
        position *here = p->positions[*it].at;
        const struct plan_topic *t = plan_find_id(p, here->topic_id);
        const struct kp_mirror_status_response_progress *at = progress_of(t, here->index);
        if (!at || p->positions[*it].matched) continue;
        any = true;
        if (at->shared_end >= 0 && here->offset >= 0 && predates_failback(p, here))
            leftover_lower(p, t, here, at->shared_end, out);
    }
    if (any)
        plan_say(&p->notes, "Group %.*s has offsets that the source does not show.%s", TEXT(out->group_id),
                 p->mirror.failback ? " Those in dropped records go back to the first of them." : "");
    return true;
}

bool plan_group_would_skip(struct plan *p, const struct kp_mirror_status_request_group *g)
{
    for (const struct kp_mirror_status_request_offset *o = g->offsets; o < g->offsets + g->offsets_n; o++) {
        position *here = position_match(p, g->group_id, o->topic_id, o->index);
        const struct kp_mirror_status_response_progress *at =
            progress_of(plan_find_id(p, o->topic_id), o->index);
        if (here && at && at->shared_end >= 0 && here->offset > max_i64(at->shared_end, o->offset) &&
            predates_failback(p, here))
            return true;
    }
    return false;
}

/* ---- share groups ---- */
static int name_order(const void *a, const void *b)
{
    return slice_cmp(*(const struct slice *)a, *(const struct slice *)b);
}

/* Returns the position to store. Like any other, it advances only in a confirmed copy, and until then a new
 * group stays at the start. It leaves the start at once, also without `moves`. */
static int64_t share_offset(const struct plan_topic *t, const struct census_position *x, struct slice memo,
                            bool moves)
{
    const struct kp_mirror_status_response_progress *at = progress_of(t, x->partition);
    int64_t start = at ? at->start_offset : 0, stored;
    if (!memo.p || !text_i64(memo, &stored)) stored = min_i64(start, x->offset);
    if (!moves && stored > start) return stored;
    return at && plan_is_confirmed(&t->partitions[x->partition]) ? x->offset : min_i64(stored, x->offset);
}

void plan_shares(struct plan *p, const struct census_group *groups, int32_t n, bool complete, bool moves,
                 struct kp_alter_mirror_request *out)
{
    struct slice *names = NULL;
    int32_t names_n = 0;
    for (int32_t g = 0; g < n; g++)
        for (int32_t i = 0; groups[g].share && i < groups[g].positions_n; i++) {
            const struct census_position *x = &groups[g].positions[i];
            const struct plan_topic *t = plan_find(p, x->topic);
            char id[UUID_TEXT_BYTES];
            if (!t || !t->follows) continue;
            uuid_format(t->id, id);
            struct slice name = slice_cstr(arena_printf(p->arena, MIRROR_MEMO_SHARE "%s/%d/%.*s", id,
                                                        x->partition, TEXT(groups[g].name)));
            names = plan_grow(p, names, names_n, sizeof name);
            names[names_n++] = name;
            int64_t offset = share_offset(t, x, image_config(p->mirror.stored, name), moves);
            plan_memo(p, name, slice_cstr(arena_printf(p->arena, "%lld", (long long)offset)), out);
        }
    if (names) qsort(names, (size_t)names_n, sizeof *names, name_order);
    for (int i = 0; complete && i < p->mirror.stored->n; i++) {
        struct slice name = p->mirror.stored->v[i].name, rest = name;
        if (mirror_take_prefix(&rest, MIRROR_MEMO_SHARE) &&
            !(names && bsearch(&name, names, (size_t)names_n, sizeof name, name_order)))
            plan_memo(p, name, (struct slice){0}, out);
    }
}
