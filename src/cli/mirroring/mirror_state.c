/* The parts of `moldau mirror` that read a cluster's state: the comparison of --verify, and the positions of
 * share groups, which are set only when a mirror ends. */
#include "mirroring/mirror_int.h"
#include "auth/acl.h"
#include "base/grow.h"
#include "copies/state.h"
#include "libs/pattern.h"

#include <stdio.h>
#include <stdlib.h>

int mirror_source_open(struct admin *from, const struct kp_describe_mirrors_response_description *mirror,
                       const char *source_config)
{
    struct slice address = mirror->address.n ? mirror->address : mirror->source;
    char *text = xstrndup(address.p, address.n);
    int rc = admin_connect(from, text, source_config);
    free(text);
    return rc;
}

/* Returns a state with only the mirror's topics. A partition's end_offset is where the copy ends, and its
 * copied_offset where the records from before a failback end; -1 means not known. */
static struct kp_backup_point topics_of(const struct mirror_survey *s, struct arena *a)
{
    struct kp_backup_point x = {.topics = arena_zalloc(a, (size_t)s->mirror->copies_n, sizeof *x.topics)};
    for (const struct mirror_topic *t = s->topics; t < s->topics + s->mirror->copies_n; t++) {
        if (t->copy->num_partitions && t->partitions[0] && t->partitions[0]->gone) continue;
        struct kp_backup_point_topic *to = &x.topics[x.topics_n++];
        to->name = arena_slice_dup(a, t->copy->name);
        to->partitions_n = t->copy->num_partitions;
        to->partitions = arena_zalloc(a, (size_t)to->partitions_n, sizeof *to->partitions);
        for (int32_t i = 0; i < to->partitions_n; i++) {
            to->partitions[i].end_offset = t->partitions[i] ? t->partitions[i]->high_watermark : -1;
            to->partitions[i].copied_offset = t->partitions[i] ? t->partitions[i]->shared_end : -1;
        }
    }
    qsort(x.topics, (size_t)x.topics_n, sizeof *x.topics, state_topic_order);
    return x;
}

static void difference_print(const char *prefix, const struct state_difference *d)
{
    struct strbuf text = {0};
    state_difference_print(d, &text);
    printf("%s%s.\n", prefix, text.s);
    strbuf_fini(&text);
}

/* ---- share groups ---- */
struct sharing {
    struct arena arena;
    struct kp_backup_point there, here;
    struct kp_backup_point_group *parts; /* of one position each */
    int parts_n, parts_cap;
};

static void part_add(struct sharing *x, struct slice group, struct slice topic, int32_t index, int64_t offset)
{
    struct kp_backup_point_position *p = arena_alloc(&x->arena, sizeof *p);
    *p = (struct kp_backup_point_position){
        .topic = arena_slice_dup(&x->arena, topic), .partition = index, .offset = offset};
    x->parts = grown(x->parts, x->parts_n, &x->parts_cap, sizeof *x->parts);
    x->parts[x->parts_n++] = (struct kp_backup_point_group){
        .name = arena_slice_dup(&x->arena, group), .share = true, .positions = p, .positions_n = 1};
}

static void mirror_shares_copy_cb(void *arg, const struct state_difference *d)
{
    struct sharing *x = arg;
    if (d->subject != STATE_POSITION) return;
    const struct kp_backup_point_position *there = d->source.position, *here = d->copy.position,
                                          *p = there ? there : here;
    const struct kp_backup_point_topic *t = state_topic(&x->here, p->topic);
    if (!state_group(there ? &x->there : &x->here, d->name)->share || !t || p->partition < 0 ||
        p->partition >= t->partitions_n)
        return;
    int64_t end = t->partitions[p->partition].end_offset,
            shared_end = t->partitions[p->partition].copied_offset;
    int64_t offset = min_i64(p->offset, there ? end : shared_end);
    if (offset < 0 || (here && (here->offset == offset || (here->offset > offset && shared_end < 0)))) {
        difference_print("Note: Left alone: ", d);
        return;
    }
    if (offset < p->offset || (here && offset < here->offset))
        printf("Note: Share group %.*s goes back to offset %lld of %.*s-%d.\n", MIRROR_TEXT(d->name),
               (long long)offset, MIRROR_TEXT(p->topic), p->partition);
    part_add(x, d->name, p->topic, p->partition, offset);
}

static int shares_read(struct admin *a, const struct mirror_survey *s, const char *source_config,
                       struct sharing *x)
{
    struct admin from;
    int rc = mirror_source_open(&from, s->mirror, source_config);
    if (rc == 0) rc = state_read_groups(&from, &x->there, &x->arena);
    strbuf_reset(&a->why);
    if (rc) strbuf_add_slice(&a->why, strbuf_slice(&from.why));
    admin_close(&from);
    return rc;
}

/* Whether, without this change, a group stays past records that a failback has put in place of others. */
static bool share_would_skip(const struct sharing *x, const struct kp_backup_point_group *change)
{
    const struct kp_backup_point_group *g = state_group(&x->here, change->name);
    for (int32_t i = 0; g && g->positions_n && i < change->positions_n; i++) {
        const struct kp_backup_point_position *p = &change->positions[i];
        const struct kp_backup_point_position *here =
            bsearch(p, g->positions, (size_t)g->positions_n, sizeof *p, state_position_order);
        int64_t shared_end = state_topic(&x->here, p->topic)->partitions[p->partition].copied_offset;
        if (here && shared_end >= 0 && here->offset > max_i64(shared_end, p->offset)) return true;
    }
    return false;
}

int mirror_shares_copy(struct admin *a, const struct mirror_survey *s, bool asks, const char *source_config)
{
    struct sharing x = {0};
    struct kp_backup_point changes = {0};
    struct slice skipping = {0};
    bool needed = false, refused = false;
    x.there = x.here = topics_of(s, &x.arena);
    for (int32_t i = 0; !asks && i < s->mirror->shares_n; i++) {
        const struct kp_describe_mirrors_response_share_position *p = &s->mirror->shares[i];
        part_add(&x, p->group_id, p->topic, p->index, p->offset);
    }
    int rc = asks ? shares_read(a, s, source_config, &x) : 0;
    state_groups_overlay(&x.there, x.parts, x.parts_n, &x.arena);
    x.parts_n = 0;
    for (int32_t i = 0; i < x.there.groups_n; i++) needed |= x.there.groups[i].share;
    for (int32_t i = 0; i < x.here.topics_n; i++)
        needed |= x.here.topics[i].partitions_n && x.here.topics[i].partitions[0].copied_offset >= 0;
    if (rc == 0 && needed && (rc = state_read_groups(a, &x.here, &x.arena)) == 0)
        state_compare(&x.there, &x.here, mirror_shares_copy_cb, &x);
    state_groups_overlay(&changes, x.parts, x.parts_n, &x.arena);
    for (int32_t i = 0; i < changes.groups_n; i++) {
        int err = state_write_group(a, &changes.groups[i]);
        if (err)
            printf("Warning: Share group %.*s does not get its position: %s\n",
                   MIRROR_TEXT(changes.groups[i].name), strbuf_cstr(&a->why));
        if (err && err != ERR_NON_EMPTY_GROUP) rc = err;
        if (err == ERR_NON_EMPTY_GROUP && share_would_skip(&x, &changes.groups[i]))
            skipping = changes.groups[i].name;
        refused |= err != 0;
    }
    if (skipping.p) {
        rc = ERR_NON_EMPTY_GROUP;
        strbuf_reset(&a->why);
        strbuf_printf(&a->why,
                      "Share group %.*s would skip records, and cannot go back until its members here have "
                      "stopped or timed out.",
                      MIRROR_TEXT(skipping));
    } else if (rc && refused) {
        strbuf_reset(&a->why);
        strbuf_add_cstr(&a->why, "A share group cannot be changed.");
    }
    if (changes.groups_n && !refused) printf("Copied the positions of the share groups.\n");
    free(x.parts);
    arena_fini(&x.arena);
    return rc;
}

/* ---- --verify ---- */
struct comparing {
    struct kp_backup_point sides[2];
    bool withheld[2][STATE_QUOTA + 1];
    bool all_topics;
    int64_t differences;
    int64_t acls_missing; /* of those that a mirror copies */
};

static bool side_read(struct admin *a, const char *where, struct kp_backup_point *out, struct comparing *x,
                      struct arena *arena)
{
    static const char *const parts[STATE_QUOTA + 1] = {[STATE_GROUP_SETTING] = STATE_GROUP_SETTINGS,
                                                       [STATE_POSITION] = STATE_POSITIONS,
                                                       [STATE_ACL] = STATE_ACLS,
                                                       [STATE_QUOTA] = STATE_QUOTAS};
    int rc = state_read_settings(a, out, arena);
    if (rc == ERR_TOPIC_AUTHORIZATION_FAILED) {
        printf("Not compared: %s, %s\n", where, strbuf_cstr(&a->why));
        rc = 0;
    }
    if (rc == 0) rc = state_read_groups(a, out, arena);
    if (rc == 0) rc = state_read_access(a, out, arena);
    if (rc) printf("The settings, groups and ACLs cannot be read %s: %s\n", where, strbuf_cstr(&a->why));
    for (size_t i = 0; i < NELEMS(parts); i++) {
        bool doubted = i == STATE_POSITION && state_omits(out, STATE_DOUBTED_GROUPS);
        if (!parts[i] || !(doubted || state_omits(out, parts[i]))) continue;
        printf("Not compared: %s, %s cannot be read.\n", where, parts[i]);
        x->withheld[out - x->sides][i] = true;
    }
    if (state_omits(out, STATE_HIDDEN_GROUPS))
        printf("Not compared: %s, " STATE_HIDDEN_GROUPS ", because the login does not see " LISTING_TOPIC
               ".\n",
               where);
    return rc == 0;
}

static bool acl_concerns(const struct comparing *x, const struct kp_backup_point_acl *e)
{
    return x->all_topics || e->resource_type != ACL_TOPIC || e->pattern_type != ACL_LITERAL ||
           slice_eq_cstr(e->resource_name, "*") || state_topic(x->sides, e->resource_name);
}

/* A grant may be missing on purpose: one that was removed here is not copied again. */
static bool acl_is_due(const struct comparing *x, const struct kp_backup_point_acl *e)
{
    if (e->permission != ACL_DENY) return false;
    for (int32_t i = 0; i < x->sides->topics_n; i++)
        if (state_acl_first_topic(e, &x->sides->topics[i].name, 1)) return true;
    return e->resource_type == ACL_GROUP || e->resource_type == ACL_TRANSACTIONAL_ID;
}

static void mirror_state_compare_cb(void *arg, const struct state_difference *d)
{
    struct comparing *x = arg;
    if ((x->withheld[0][d->subject] && !d->source.any) || (x->withheld[1][d->subject] && !d->copy.any))
        return;
    if (d->subject == STATE_TOPIC_SETTING &&
        !(state_topic(&x->sides[0], d->name)->settings_n && state_topic(&x->sides[1], d->name)->settings_n))
        return;
    if (state_copy_is_stricter(d)) return;
    if (d->subject == STATE_ACL && !acl_concerns(x, d->source.any ? d->source.acl : d->copy.acl)) return;
    difference_print("Difference: ", d);
    x->acls_missing += d->subject == STATE_ACL && d->source.any && acl_is_due(x, d->source.acl);
    x->differences++;
}

static void default_access_compare(struct admin *a, struct admin *from, struct comparing *x)
{
    enum state_access there = state_read_default_access(from), here = state_read_default_access(a);
    if (there == STATE_ACCESS_UNKNOWN || here == STATE_ACCESS_UNKNOWN)
        printf("Not compared: %s, allow.everyone.if.no.acl.found cannot be read.\n",
               there == STATE_ACCESS_UNKNOWN ? "at the source" : "here");
    else if ((there == STATE_ACCESS_CLOSED) != (here == STATE_ACCESS_CLOSED)) {
        printf("Difference: topics and groups without ACLs are open to everyone %s.\n",
               here == STATE_ACCESS_CLOSED ? "at the source, but not here" : "here, but not at the source");
        x->differences++;
    }
}

/* Returns whether every selected topic has a copy, with all of the source's partitions. */
static bool partitions_compare(struct admin *from, struct slice selection, struct kp_backup_point *copies)
{
    struct kp_metadata_response m;
    struct pattern *wanted = NULL;
    bool equal = true;
    if (cluster_metadata(from, true, &m)) cli_die("Cannot read the source: %s", strbuf_cstr(&from->why));
    if (selection.p && pattern_new_for_topics(selection, PATTERN_RE2, &wanted))
        cli_die("Cannot use the mirror's --topic.");
    for (int32_t i = 0; i < m.topics_n; i++) {
        const struct kp_metadata_response_topic *there = &m.topics[i];
        const struct kp_backup_point_topic *t = state_topic(copies, there->name);
        bool selected = state_topic_is_mirrored(there->name, there->is_internal, wanted != NULL) &&
                        (!wanted || pattern_match(wanted, there->name) != PATTERN_NO);
        if (t ? there->partitions_n <= t->partitions_n : !selected) continue;
        if (t)
            printf("Topic %.*s has %d of the source's %d partitions.\n", MIRROR_TEXT(t->name),
                   t->partitions_n, there->partitions_n);
        else printf("Topic %.*s has no copy here.\n", MIRROR_TEXT(there->name));
        equal = false;
    }
    if (wanted && !copies->topics_n) {
        puts("Nothing that matches the mirror's --topic has been copied, or the source has deleted it.");
        equal = false;
    }
    if (wanted) pattern_free(wanted);
    return equal;
}

bool mirror_state_compare(struct admin *a, struct admin *from, const struct mirror_survey *s)
{
    struct arena arena = {0};
    struct comparing x = {.all_topics = !s->mirror->topics.p};
    for (size_t i = 0; i < NELEMS(x.sides); i++) x.sides[i] = topics_of(s, &arena);
    bool copies_acls = s->mirror->copies_acls; /* reading the sides frees the survey */
    bool whole = partitions_compare(from, s->mirror->topics, &x.sides[0]);
    bool read = side_read(from, "at the source", &x.sides[0], &x, &arena) &&
                side_read(a, "here", &x.sides[1], &x, &arena);
    if (read) {
        state_compare(&x.sides[0], &x.sides[1], mirror_state_compare_cb, &x);
        default_access_compare(a, from, &x);
        printf("Differences in settings, groups, ACLs and quotas: %lld.\n", (long long)x.differences);
    }
    bool lacks_acls = copies_acls && x.acls_missing;
    if (lacks_acls) printf("ACLs that the mirror should have copied: %lld.\n", (long long)x.acls_missing);
    arena_fini(&arena);
    return read && whole && !lacks_acls;
}
