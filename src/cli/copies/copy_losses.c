/* A cluster does not list what a login may not see, so a lost right looks like a deletion. Whatever the last
 * point had and this one lacks is therefore asked for by name. If that is refused, the point keeps it as it
 * was, and the run is incomplete. */
#include "copies/copy_int.h"
#include "kp/find_coordinator.h"

#include <stdlib.h>

#define WARNINGS_MAX 200
#define FIND_ONE_COORDINATOR 3

void run_warn(struct run *r, const char *fmt, ...)
{
    struct kp_backup_point *p = &r->point;
    struct strbuf text = {0};
    va_list ap;
    if (p->warnings_n == WARNINGS_MAX) {
        p->warnings[WARNINGS_MAX - 1] = slice_cstr("there are more such warnings");
        return;
    }
    va_start(ap, fmt);
    strbuf_vprintf(&text, fmt, ap);
    va_end(ap);
    if (!p->warnings) p->warnings = arena_zalloc(&r->arena, WARNINGS_MAX, sizeof *p->warnings);
    p->warnings[p->warnings_n++] =
        arena_slice_dup(&r->arena, slice_of(text.s, min_size(text.n, KP_STRING_BYTES_MAX)));
    strbuf_fini(&text);
}

static void loss_note(struct run *r, const char *what, struct slice name, int16_t code, bool kept)
{
    run_warn(r, "%s%.*s could not be read (%s)%s", what, SLICE_ARGS(name), kafka_error_text(code),
             kept ? ", and are those of an earlier point" : "");
    r->incomplete = true;
}

const struct kp_backup_point_topic *run_topic_before(const struct run *r,
                                                     const struct kp_backup_point_topic *t)
{
    const struct kp_backup_point_topic *was = state_topic(&r->copy->point, t->name);
    return was && uuid_eq(was->id, t->id) && was->partitions_n <= t->partitions_n ? was : NULL;
}

void run_topics_keep(struct run *r)
{
    const struct kp_backup_point *last = &r->copy->point, listed = r->point;
    for (int32_t i = 0; i < last->topics_n; i++) {
        const struct kp_backup_point_topic *t = &last->topics[i];
        if (state_topic(&listed, t->name)) continue;
        /* The pull asks every broker for it, and so finds whether it is deleted or denied. */
        if (run_selects(r, t->name, false)) r->point.topics[r->point.topics_n++] = *t;
        else
            say_as("backup", "%.*s is no longer selected. Only earlier points have it.", SLICE_ARGS(t->name));
    }
    qsort(r->point.topics, (size_t)r->point.topics_n, sizeof *r->point.topics, state_topic_order);
}

int run_settings_read(struct run *r)
{
    for (int32_t i = 0; i < r->point.topics_n; i++) r->point.topics[i].settings_n = 0;
    int rc = state_read_settings(r->admin, &r->point, &r->arena);
    if (rc && rc != ERR_TOPIC_AUTHORIZATION_FAILED) return rc;
    for (const struct cursor *part = r->pull.parts; part < r->pull.parts + r->pull.parts_n; part++) {
        struct kp_backup_point_topic *t = ((struct run_part *)part->arg)->topic;
        if (part->index || t->settings_n) continue;
        const struct kp_backup_point_topic *was = run_topic_before(r, t);
        if (rc && !part->closed)
            loss_note(r, "the settings of ", t->name, KERR_TOPIC_AUTHORIZATION_FAILED, was != NULL);
        if (!was) continue;
        t->settings = was->settings;
        t->settings_n = was->settings_n;
    }
    return 0;
}

int run_access_read(struct run *r)
{
    const struct kp_backup_point *last = &r->copy->point;
    struct kp_backup_point *p = &r->point;
    int rc = state_read_access(r->admin, p, &r->arena);
    if (rc == 0) p->default_access = (int8_t)state_read_default_access(r->admin);
    if (!p->default_access && last->default_access == STATE_ACCESS_CLOSED)
        p->default_access = STATE_ACCESS_CLOSED;
    if (last->acls_n && state_omits(p, STATE_ACLS)) {
        loss_note(r, "the ACLs", KP_EMPTY, KERR_CLUSTER_AUTHORIZATION_FAILED, true);
        p->acls = last->acls;
        p->acls_n = last->acls_n;
    }
    if (last->quotas_n && state_omits(p, STATE_QUOTAS)) {
        loss_note(r, "the quotas", KP_EMPTY, KERR_CLUSTER_AUTHORIZATION_FAILED, true);
        p->quotas = last->quotas;
        p->quotas_n = last->quotas_n;
    }
    return rc;
}

/* ---- groups ---- */
static bool position_is_kept(const struct run *r, const struct kp_backup_point_position *p, bool group_lost)
{
    const struct kp_backup_point_topic *t = state_topic(&r->point, p->topic);
    /* The positions in a topic that the login may not describe are left out silently. */
    return t && run_topic_before(r, t) && (group_lost || t->partitions->read_ms);
}

/* Sets *out to what is kept of the group. */
static int group_keep(struct run *r, const struct kp_backup_point_group *was,
                      struct kp_backup_point_group *out)
{
    const struct kp_backup_point_group *is = state_group(&r->point, was->name);
    struct kp_find_coordinator_response found = {0};
    struct kp_describe_configs_response configs = {0};
    int rc = 0;
    *out = (struct kp_backup_point_group){.name = was->name,
                                          .share = is && is->positions_n ? is->share : was->share};
    bool absent = was->positions_n && !(is && is->positions_n);
    if (absent && r->groups_error) found.error_code = r->groups_error;
    else if (absent)
        rc = cluster_call(r->admin, CALLER_ANY_NODE, KP_API_FIND_COORDINATOR, FIND_ONE_COORDINATOR,
                          &(struct kp_find_coordinator_request){.key = was->name}, &found);
    if (found.error_code) loss_note(r, "the positions of group ", was->name, found.error_code, true);
    for (int32_t i = 0; i < was->positions_n; i++) {
        if (!position_is_kept(r, &was->positions[i], found.error_code)) continue;
        if (!out->positions)
            out->positions = arena_zalloc(&r->arena, (size_t)was->positions_n, sizeof *out->positions);
        out->positions[out->positions_n++] = was->positions[i];
    }
    struct kp_describe_configs_request_resource asked = {STATE_RESOURCE_GROUP, was->name, NULL, -1};
    if (rc == 0 && was->settings_n && !(is && is->settings_n))
        rc = cluster_call(r->admin, CALLER_ANY_NODE, KP_API_DESCRIBE_CONFIGS, -1,
                          &(struct kp_describe_configs_request){.resources = &asked, .resources_n = 1},
                          &configs);
    if (configs.results_n && configs.results->error_code) {
        loss_note(r, "the settings of group ", was->name, configs.results->error_code, true);
        out->settings = was->settings;
        out->settings_n = was->settings_n;
    } else if (configs.results_n)
        out->settings_n = state_settings_of(configs.results, &r->arena, &out->settings, &(bool){false});
    cluster_forget(r->admin);
    return rc;
}

int run_groups_keep(struct run *r)
{
    const struct kp_backup_point *last = &r->copy->point;
    struct kp_backup_point kept = {.groups =
                                       arena_zalloc(&r->arena, (size_t)last->groups_n, sizeof *kept.groups)};
    int rc = 0;
    for (int32_t i = 0; rc == 0 && i < last->groups_n; i++) {
        struct kp_backup_point_group *g = &kept.groups[kept.groups_n];
        rc = group_keep(r, &last->groups[i], g);
        kept.groups_n += g->positions_n || g->settings_n;
    }
    if (rc || !kept.groups_n) return rc;
    state_groups_overlay(&kept, r->point.groups, r->point.groups_n, &r->arena);
    r->point.groups = kept.groups;
    r->point.groups_n = kept.groups_n;
    return 0;
}
