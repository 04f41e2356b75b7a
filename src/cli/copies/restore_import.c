/* Restores into a moldau cluster at the same offsets. The topics stay hidden until everything is in place. */
#include "copies/restore.h"
#include "base/grow.h"
#include "client/importer.h"

#include <stdlib.h>
#include <string.h>

/* Larger requests get freshly mapped buffers on both sides, which doubles the CPU time. */
#define BYTES_PER_BROKER_MAX ((size_t)2 << 20)
#define KEPT_BYTES_MAX ((size_t)256 << 10)

struct importing {
    struct restore *restore;
    struct importer importer;
    struct importer_topic *topics; /* as the restore's */
    struct importer_append *appends;
    struct backup_part **parts; /* of each append; a part's arg is set while it has one */
    int appends_n, appends_cap, parts_cap;
    size_t bytes; /* of the appends */
    struct arena kept; /* copies of the batches of the first kept_n appends */
    int kept_n;
};

static struct importing importing_of(struct restore *r)
{
    const struct backup_plan *p = &r->plan;
    char id[UUID_TEXT_BYTES];
    uuid_format(p->point.backup_id, id);
    return (struct importing){
        .restore = r,
        .importer = {.caller = &r->admin->c,
                     .timeout_ms = 2 * (int64_t)r->admin->timeout_ms,
                     .owner = r->tiers ? "restore from tiered storage"
                                       : arena_printf(&r->arena, "restore of backup %s at %s", id,
                                                      text_of_time(p->time_ms).text),
                     .source_cluster_id =
                         r->tiers ? NULL
                                  : arena_strndup(&r->arena, p->point.cluster_id.p, p->point.cluster_id.n)},
        .topics = arena_zalloc(&r->arena, (size_t)r->topics_n, sizeof(struct importer_topic))};
}

static struct importer_topic topic_of(struct restore *r, const struct restore_topic *t)
{
    struct importer_topic x = {.name = t->name,
                               .source_id = t->from->stored->id,
                               .hidden = true,
                               .partitions_n = t->from->parts_n,
                               .replication_factor = t->replicas,
                               .configs_n = t->settings_n,
                               .configs = arena_zalloc(&r->arena, (size_t)t->settings_n, sizeof *x.configs)};
    for (int32_t i = 0; i < t->settings_n; i++)
        x.configs[i] =
            (struct kp_alter_imports_request_import_config){t->settings[i].name, t->settings[i].value};
    return x;
}

/* A request without topics is only authorized. */
static int rights_check(struct restore *r, const char *owner)
{
    const struct kp_alter_imports_request req = {.owner = slice_cstr(owner), .source_cluster_id = KP_EMPTY};
    struct kp_alter_imports_response resp;
    struct kp_metadata_response m;
    struct slice *names = arena_zalloc(&r->arena, (size_t)r->topics_n, sizeof *names);
    int64_t since_ms = 0;
    int rc;
    for (int32_t i = 0; i < r->topics_n; i++) names[i] = r->topics[i].name;
    do {
        rc = cluster_call(r->admin, CALLER_ANY_NODE, KP_API_ALTER_IMPORTS, -1, &req, &resp);
        if (rc == 0 && resp.error_code)
            rc = cluster_refused(r->admin, resp.error_code, resp.error_message, "topics cannot be imported");
        if (rc == 0) rc = caller_metadata(&r->admin->c, names, r->topics_n, &m, &r->admin->why);
    } while (cluster_retries(r->admin, rc, &since_ms));
    for (int32_t i = 0; rc == 0 && i < m.topics_n; i++)
        if (m.topics[i].error_code == KERR_TOPIC_AUTHORIZATION_FAILED)
            rc = restore_unless_granted(r, cluster_refused(r->admin, KERR_TOPIC_AUTHORIZATION_FAILED,
                                                           slice_cstr("that needs DESCRIBE on the topic"),
                                                           "%.*s cannot be imported",
                                                           SLICE_ARGS(m.topics[i].name)));
    return rc;
}

/* For a topic that exists, beginning only asks whose it is. */
static int import_check(struct restore *r)
{
    struct importing x = importing_of(r);
    int n = 0;
    for (int32_t i = 0; i < r->topics_n; i++)
        if (r->topics[i].existing_partitions) x.topics[n++] = topic_of(r, &r->topics[i]);
    int rc = rights_check(r, x.importer.owner);
    if (rc == 0) rc = importer_begin(&x.importer, x.topics, n, &r->admin->why);
    if (rc == ERR_TOPIC_ALREADY_EXISTS)
        strbuf_add_cstr(&r->admin->why, " Delete it, or use --rename or --exclude.");
    for (int32_t i = 0, k = 0; rc == 0 && i < r->topics_n; i++)
        if (r->topics[i].existing_partitions) r->topics[i].finished = x.topics[k++].finished;
    return rc;
}

static struct restore_range *range_of(const struct backup_part *part)
{
    return &((struct restore_topic *)part->topic->arg)->ranges[part->index];
}

static int appends_send(void *arg, struct strbuf *why)
{
    struct importing *x = arg;
    int rc = importer_append(&x->importer, x->appends, x->appends_n, why);
    for (int i = 0; i < x->appends_n; i++) {
        range_of(x->parts[i])->end = x->appends[i].end_offset;
        x->parts[i]->arg = NULL;
    }
    x->appends_n = x->kept_n = 0;
    x->bytes = 0;
    arena_fini(&x->kept);
    return rc;
}

/* Small packs share a request. */
static int appends_release(void *arg, struct strbuf *why)
{
    struct importing *x = arg;
    if (x->bytes > KEPT_BYTES_MAX) return appends_send(x, why);
    for (; x->kept_n < x->appends_n; x->kept_n++) {
        struct slice *batches = &x->appends[x->kept_n].batches;
        if (batches->n) batches->p = memcpy(arena_alloc(&x->kept, batches->n), batches->p, batches->n);
    }
    return 0;
}

/* Ends a replay. The packs before a damaged one are written too, so that the next run does not need them. */
static int kept_send(struct importing *x, int replayed, struct strbuf *why)
{
    struct strbuf later = {0};
    if (replayed) x->appends_n = x->kept_n; /* the batches of any others are gone */
    int rc = x->appends_n ? appends_send(x, replayed ? &later : why) : 0;
    strbuf_fini(&later);
    return replayed ? replayed : rc;
}

static int append_add(void *arg, struct backup_part *part, struct slice batches, struct strbuf *why)
{
    struct importing *x = arg;
    const struct restore_topic *t = part->topic->arg;
    bool full = x->bytes + batches.n > BYTES_PER_BROKER_MAX * (size_t)x->restore->brokers;
    int rc = part->arg || full ? appends_send(x, why) : 0;
    if (rc) return rc;
    x->bytes += batches.n;
    x->appends = grown(x->appends, x->appends_n, &x->appends_cap, sizeof *x->appends);
    x->parts = grown(x->parts, x->appends_n, &x->parts_cap, sizeof(struct backup_part *));
    /* The start may lie within the first batch, and must then not be set before that batch is there. */
    x->appends[x->appends_n] = (struct importer_append){
        .topic = &x->topics[t - x->restore->topics],
        .index = part->index,
        .start_offset = batches.n || part->start == part->end || part->next > part->start ? part->start : 0,
        .from_offset = range_of(part)->end,
        .batches = batches};
    x->parts[x->appends_n++] = part;
    part->arg = x;
    return 0;
}

/* An append without batches sets the start of each partition, and tells how far it is. */
static int ends_learn(struct importing *x)
{
    struct restore *r = x->restore;
    int rc = 0;
    for (struct restore_topic *t = r->topics; t < r->topics + r->topics_n; t++)
        for (int32_t i = 0; rc == 0 && !t->finished && i < t->from->parts_n; i++)
            rc = append_add(x, &t->from->parts[i], (struct slice){0}, &r->admin->why);
    if (rc == 0) rc = appends_send(x, &r->admin->why);
    for (struct restore_topic *t = r->topics; t < r->topics + r->topics_n; t++)
        for (struct backup_part *part = t->from->parts; part < t->from->parts + t->from->parts_n; part++) {
            range_of(part)->start = part->start;
            if (t->finished) range_of(part)->end = part->end;
            part->next = t->finished ? part->end : max_i64(part->next, range_of(part)->end);
        }
    return rc;
}

static int import_run(struct restore *r)
{
    struct importing x = importing_of(r);
    struct strbuf *why = &r->admin->why;
    for (int32_t i = 0; i < r->topics_n; i++) x.topics[i] = topic_of(r, &r->topics[i]);
    int rc = importer_begin(&x.importer, x.topics, r->topics_n, why);
    x.importer.unsynced = true;
    if (rc == 0) rc = ends_learn(&x);
    const struct backup_visitor visitor = {append_add, appends_release, &x};
    if (rc == 0)
        rc = r->tiers ? restore_tiers_replay(r->tiers, &visitor, why)
                      : backup_plan_replay(&r->plan, &visitor, why);
    rc = kept_send(&x, rc, why);
    x.importer.unsynced = false;
    /* This syncs the logs. Compaction may also have left a partition without a batch. */
    if (rc == 0) rc = ends_learn(&x);
    if (rc == 0) rc = restore_groups(r);
    if (rc == 0) rc = importer_finish(&x.importer, x.topics, r->topics_n, why);
    arena_fini(&x.kept);
    free(x.appends);
    free(x.parts);
    return rc;
}

const struct restore_method restore_by_import = {import_check, import_run};
