/* Notes which batches a mirror or a restore has imported. Their producers are another cluster's, whatever
 * their ids are. */
#include "copies/copy_int.h"
#include "kp/describe_mirrors.h"

#define IMPORTED_EPOCH_MIN 100000 /* finishing an import raises the leader epochs beyond this */

static int mirrors_describe(struct run *r, bool with_origins, struct kp_describe_mirrors_response *out)
{
    int64_t since_ms = 0;
    int rc;
    do {
        rc = cluster_call(r->admin, CALLER_ANY_NODE, KP_API_DESCRIBE_MIRRORS, -1,
                          &(struct kp_describe_mirrors_request){.with_origins = with_origins}, out);
        if (rc == 0 && out->error_code)
            rc = cluster_refused(r->admin, out->error_code, out->error_message,
                                 "the mirrors cannot be listed");
    } while (cluster_retries(r->admin, rc, &since_ms));
    return rc;
}

static void mirror_note(struct run *r, const struct kp_describe_mirrors_response_description *m)
{
    struct slice origin = slice_cstr(arena_printf(&r->arena, "mirror %.*s", SLICE_ARGS(m->name)));
    for (int32_t i = 0; i < m->copies_n; i++) {
        struct kp_backup_point_topic *t = state_topic(&r->point, m->copies[i].name);
        if (!t) continue;
        t->origin = origin;
        t->mirrored = true;
        for (int32_t k = 0; k < t->partitions_n; k++) t->partitions[k].own_offset = INT64_MAX;
    }
}

/* own_epochs has a number for each topic, which is 0 unless its import has finished. */
static int own_offsets_find(struct run *r, const int32_t *own_epochs)
{
    struct cursor *end = r->pull.parts + r->pull.parts_n;
    for (struct cursor *part = r->pull.parts; part < end; part++) {
        int32_t epoch = own_epochs[((struct run_part *)part->arg)->topic - r->point.topics] - 1;
        part->epoch_end.offset = -1;
        if (epoch >= 0) cursor_ask_epoch(part, epoch);
    }
    int rc = cursors_finish(&r->pull.set);
    for (struct cursor *part = r->pull.parts; part < end; part++) {
        const struct run_part *x = part->arg;
        /* A partition that was added after the import does not know that epoch. */
        if (!part->closed && !x->topic->mirrored) x->stored->own_offset = max_i64(part->epoch_end.offset, 0);
    }
    return rc;
}

int run_origins_read(struct run *r)
{
    struct kp_describe_mirrors_response running, finished;
    int rc = mirrors_describe(r, false, &running);
    if (rc == 0) rc = mirrors_describe(r, true, &finished);
    /* Apache Kafka may run on a directory that moldau has filled. */
    r->point.knows_origins =
        rc == 0 || (rc == ERR_UNSUPPORTED_VERSION && r->highest_epoch < IMPORTED_EPOCH_MIN);
    if (rc == ERR_CLUSTER_AUTHORIZATION_FAILED && r->transactional)
        run_warn(
            r,
            "the login may not describe the cluster's mirrors, whose copies may have parts of transactions");
    if (rc) return rc == ERR_UNSUPPORTED_VERSION || rc == ERR_CLUSTER_AUTHORIZATION_FAILED ? 0 : rc;
    int32_t *own_epochs = arena_zalloc(&r->arena, (size_t)r->point.topics_n, sizeof *own_epochs);
    for (int32_t i = 0; i < running.mirrors_n; i++) mirror_note(r, &running.mirrors[i]);
    for (int32_t i = 0; i < finished.origins_n; i++) {
        const struct kp_describe_mirrors_response_origin *o = &finished.origins[i];
        struct kp_backup_point_topic *t = state_topic(&r->point, o->name);
        if (!t || t->mirrored || o->own_epoch <= 0) continue;
        t->origin = slice_cstr(arena_printf(&r->arena, "cluster %.*s", SLICE_ARGS(o->source_cluster_id)));
        own_epochs[t - r->point.topics] = o->own_epoch;
    }
    return own_offsets_find(r, own_epochs);
}
