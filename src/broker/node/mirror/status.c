/* Reports a broker's progress on its mirrors, and commits the groups' offsets for them.
 *
 *   mirror_query -> visit (each shard in turn) -> at home: a commit for each group -> done
 *   mirror_describe -> shard 0 --with sync: after the next round--> done */
#include "mirror/mirror_int.h"
#include "base/text.h"
#include "coord/groups.h"
#include "part/import.h"

#include <stdlib.h>

#define COMMIT_VERSION 9

/* ---- MirrorStatus ---- */
struct mirror_commit {
    struct group_call call;
    struct kp_offset_commit_request request;
    struct mirror_query *query;
};

static void *room_for_one(struct arena *a, void *v, int32_t n, int32_t *cap, size_t size)
{
    if (n < *cap) return v;
    *cap = *cap ? 2 * *cap : 16;
    void *more = arena_zalloc(a, (size_t)*cap, size);
    return n ? memcpy(more, v, (size_t)n * size) : more;
}

static void add_transaction(struct mirror_query *q, struct kp_mirror_status_response_transaction t)
{
    struct kp_mirror_status_response *o = &q->out;
    o->transactions =
        room_for_one(q->arena, o->transactions, o->transactions_n, &q->transactions_cap, sizeof t);
    o->transactions[o->transactions_n++] = t;
}

static void add_partition(struct mirror_query *q, struct link *l, struct part *p)
{
    struct kp_mirror_status_response *o = &q->out;
    struct kp_mirror_status_response_progress x;
    if (!copy_progress(l, p, &x)) return;
    x.problem = arena_slice_dup(q->arena, x.problem);
    x.safe = q->in->flush && !log_faulted(p->log) && part_import_safe(p);
    o->partitions = room_for_one(q->arena, o->partitions, o->partitions_n, &q->partitions_cap, sizeof x);
    o->partitions[o->partitions_n++] = x;
    if (!q->in->with_transactions) return;
    LIST_FOREACH(it, &p->producers.open)
    {
        const struct producer *e = LIST_ENTRY(it, struct producer, open);
        add_transaction(q, (struct kp_mirror_status_response_transaction){
                               p->topic_id, p->index, e->id, e->epoch, e->txn_first_offset, e->last_time_ms});
    }
}

struct topic_positions {
    struct mirror_query *query;
    struct uuid topic_id;
};

static void add_positions_cb(void *arg, const struct grp_position *p)
{
    const struct topic_positions *t = arg;
    struct mirror_query *q = t->query;
    struct kp_mirror_status_response *o = &q->out;
    struct slice group = p->group;
    if (mirror_take_prefix(&group, BACKUP_GROUP_PREFIX)) return;
    o->positions =
        room_for_one(q->arena, o->positions, o->positions_n, &q->positions_cap, sizeof *o->positions);
    o->positions[o->positions_n++] = (struct kp_mirror_status_response_position){
        arena_slice_dup(q->arena, group),       t->topic_id,  p->partition, p->offset, p->leader_epoch,
        arena_slice_dup(q->arena, p->metadata), p->commit_ms, p->copied};
}

static void add_positions(struct mirror_query *q, struct broker *b)
{
    MAP_FOREACH(it, struct image_topic, t, &b->image.by_id)
    {
        const struct import x = import_of(&b->image, t->id);
        if (slice_eq(mirror_of(&x), q->in->name))
            q->out.groups_loading |= !groups_positions(b, slice_cstr(t->name), add_positions_cb,
                                                       &(struct topic_positions){q, t->id});
    }
}

static void report_shard(struct mirror_query *q, struct broker *b)
{
    struct link *l = link_find(b, q->in->name);
    struct mirror m;
    q->out.read_only |= mirror_find(&b->image, q->in->name, &m) && mirror_runs(&m);
    if (!l) return;
    if (q->in->with_positions) add_positions(q, b);
    if (q->in->lagging >= 0) l->lagging = (int32_t)max_i64(q->in->lagging, 1);
    if (!q->in->with_partitions) return;
    MAP_FOREACH(it, struct part, p, &b->parts.map) add_partition(q, l, p);
    if (!q->in->with_transactions) return;
    MAP_FOREACH(it, struct seen_commit, x, &l->commits)
    add_transaction(q, (struct kp_mirror_status_response_transaction){.producer_id = x->producer_id,
                                                                      .producer_epoch = x->producer_epoch,
                                                                      .first_offset = -1,
                                                                      .time_ms = x->time_ms});
}

static void query_release(struct mirror_query *q)
{
    if (--q->waiting) return;
    mirror_query_fini(q);
    q->done(q);
}

static void committed(struct coord_call *call)
{
    struct mirror_commit *c = CONTAINER_OF(call, struct mirror_commit, call.c);
    const struct kp_offset_commit_response *r = call->response;
    int16_t *error = &c->query->out.group_errors[c - c->query->commits];
    for (int32_t i = 0; i < r->topics_n; i++)
        for (int32_t k = 0; k < r->topics[i].partitions_n && !*error; k++)
            *error = r->topics[i].partitions[k].error_code;
    query_release(c->query);
}

/* A topic that has become writable has groups of its own, which a late request must not move. */
static void commit_compose(struct mirror_query *q, const struct kp_mirror_status_request_group *g,
                           struct kp_offset_commit_request *out, int64_t *replaces)
{
    const struct image *im = &q->home->image;
    struct kp_offset_commit_request_partition *next =
        arena_zalloc(q->arena, (size_t)g->offsets_n, sizeof *next);
    kp_offset_commit_request_init(out);
    out->group_id = g->group_id;
    out->topics = arena_zalloc(q->arena, (size_t)g->offsets_n, sizeof *out->topics);
    for (int32_t i = 0; i < g->offsets_n; i++) {
        const struct kp_mirror_status_request_offset *o = &g->offsets[i];
        const struct image_topic *t = image_topic_by_id(im, o->topic_id);
        const struct import x = import_of(im, o->topic_id);
        if (!t || o->index < 0 || o->index >= t->parts_n || !slice_eq(mirror_of(&x), q->in->name)) continue;
        if (!out->topics_n || !uuid_eq(out->topics[out->topics_n - 1].topic_id, t->id))
            out->topics[out->topics_n++] = (struct kp_offset_commit_request_topic){
                .name = arena_slice_dup(q->arena, slice_cstr(t->name)),
                .topic_id = t->id,
                .partitions = next};
        out->topics[out->topics_n - 1].partitions_n++;
        *replaces++ = o->replaces;
        *next++ =
            (struct kp_offset_commit_request_partition){o->index, o->offset, o->leader_epoch, o->metadata};
    }
}

static void commit_groups(struct os_msg *m, void *owner)
{
    struct mirror_query *q = CONTAINER_OF(m, struct mirror_query, msg);
    size_t n = (size_t)q->in->groups_n;
    (void)owner;
    q->commits = arena_zalloc(q->arena, n, sizeof *q->commits);
    q->out.group_errors = arena_zalloc(q->arena, n, sizeof *q->out.group_errors);
    q->out.group_errors_n = q->in->groups_n;
    q->waiting = 1;
    for (size_t i = 0; i < n; i++) {
        struct mirror_commit *c = &q->commits[i];
        int64_t *replaces = arena_zalloc(q->arena, (size_t)q->in->groups[i].offsets_n, sizeof *replaces);
        commit_compose(q, &q->in->groups[i], &c->request, replaces);
        if (!c->request.topics_n) {
            q->out.group_errors[i] = KERR_UNKNOWN_TOPIC_ID;
            continue;
        }
        c->query = q;
        c->call.c.done = committed;
        c->call.ev =
            (struct grp_event){.type = GRP_OFFSET_COMMIT, .client_id = KP_EMPTY, .client_host = KP_EMPTY};
        c->call.ev.offset_commit = &c->request;
        if (q->in->conditional) c->call.ev.replaces = replaces;
        q->waiting++;
        group_call_send_as(q->home, COMMIT_VERSION, &c->call,
                           coord_partition(q->home, GROUPS_TOPIC, c->request.group_id));
    }
    query_release(q);
}

static void visit(struct os_msg *m, void *owner)
{
    struct mirror_query *q = CONTAINER_OF(m, struct mirror_query, msg);
    struct shard *s = owner;
    report_shard(q, s->broker);
    if (s->id + 1 == s->n) m->run = commit_groups;
    shard_send(s, s->id + 1 < s->n ? s->id + 1 : q->home->shard->id, m);
}

void mirror_query(struct broker *b, struct mirror_query *q)
{
    kp_mirror_status_response_init(&q->out);
    q->home = b;
    q->msg.run = visit;
    shard_send(b->shard, 0, &q->msg);
}

void mirror_query_fini(struct mirror_query *q)
{
    for (int32_t i = 0; q->commits && i < q->in->groups_n; i++) arena_fini(&q->commits[i].call.c.arena);
    q->commits = NULL;
}

/* ---- DescribeMirrors ---- */
static void describe_copies(struct broker *b, struct arena *a,
                            struct kp_describe_mirrors_response_description *o)
{
    int n;
    struct image_topic **topics = image_sorted(&b->image, &n);
    int32_t cap = 0;
    for (int i = 0; i < n; i++) {
        const struct import x = import_of(&b->image, topics[i]->id);
        struct conf_topic cfg;
        if (!slice_eq(mirror_of(&x), o->name)) continue;
        broker_topic_conf(b, topics[i], &cfg);
        o->copies = room_for_one(a, o->copies, o->copies_n, &cap, sizeof *o->copies);
        o->copies[o->copies_n++] = (struct kp_describe_mirrors_response_copy){
            arena_slice_dup(a, slice_cstr(topics[i]->name)), topics[i]->id, topics[i]->parts_n,
            cfg.cleanup_compact, arena_slice_dup(a, x.stopped)};
    }
}

static void describe_shares(const struct image *im, const struct mirror *m, struct arena *a,
                            struct kp_describe_mirrors_response_description *o)
{
    int32_t cap = 0;
    o->knows_shares = true;
    for (int i = 0; i < m->stored->n; i++) {
        struct slice key = m->stored->v[i].name;
        struct uuid id;
        int64_t index, offset;
        if (!mirror_take_prefix(&key, MIRROR_MEMO_SHARE) || uuid_parse(text_take_until(&key, '/'), &id) ||
            !text_i64(text_take_until(&key, '/'), &index) || !text_i64(m->stored->v[i].value, &offset))
            continue;
        const struct image_topic *t = image_topic_by_id(im, id);
        if (!t || index < 0 || index >= t->parts_n) continue;
        o->shares = room_for_one(a, o->shares, o->shares_n, &cap, sizeof *o->shares);
        o->shares[o->shares_n++] = (struct kp_describe_mirrors_response_share_position){
            arena_slice_dup(a, key), arena_slice_dup(a, slice_cstr(t->name)), (int32_t)index, offset};
    }
}

static void describe_mirror(struct broker *b, const struct mirror *m, struct mirror_description *d,
                            struct kp_describe_mirrors_response_description *o)
{
    const struct link *l = link_find(b, m->name);
    struct arena *a = d->arena;
    kp_describe_mirrors_response_description_init(o);
    o->name = arena_slice_dup(a, m->name);
    o->state = (int8_t)m->state;
    o->source = arena_slice_dup(a, m->source);
    o->topics = arena_slice_dup(a, m->topics);
    o->throttle = m->throttle;
    o->copies_acls = mirror_runs(m) && m->copy_acls;
    describe_copies(b, a, o);
    struct slice address = login_named_address(&b->conf, m->source),
                 notes = image_config(m->stored, slice_cstr(MIRROR_MEMO_NOTES));
    if (address.p) o->address = arena_slice_dup(a, address);
    if (notes.p) o->notes = arena_slice_dup(a, notes);
    if (mirror_runs(m)) describe_shares(&b->image, m, a, o);
    if (m->state == MIRROR_ACTIVE && !mirror_copies(&b->image, m)) {
        struct strbuf why = {0};
        (void)imports_check_nodes(&b->image, &why);
        o->problems = slice_cstr(arena_printf(a, "The mirror waits. %s\n", strbuf_cstr(&why)));
        strbuf_fini(&why);
        return;
    }
    if (!l || !l->summary.ended_ms || d->out.coordinator_id != b->node->id) return;
    o->checked_ms_ago = os_mono_ms(b->shard->os) - l->summary.ended_ms;
    o->reached = l->summary.reached;
    o->incomplete = l->summary.incomplete;
    o->problems = arena_slice_dup(a, strbuf_slice(&l->summary.problems));
    if (o->reached) o->notes = arena_slice_dup(a, strbuf_slice(&l->summary.notes));
    if (d->in->sync) o->behind = arena_slice_dup(a, strbuf_slice(&l->summary.behind));
    o->source_ends = l->summary.source_ends;
}

static bool describe_copied(void *arg, const struct acl_id *id, const struct acl *e)
{
    struct kp_describe_mirrors_response *o = arg;
    struct uuid uuid;
    (void)e;
    memcpy(uuid.b, id->b, sizeof uuid.b);
    if (mirror_acl_is_copied(uuid)) o->copied[o->copied_n++] = (int64_t)load_be64(id->b + 8);
    return true;
}

static void describe_origins(struct broker *b, struct mirror_description *d)
{
    struct kp_describe_mirrors_response *o = &d->out;
    int32_t cap = 0;
    MAP_FOREACH(it, struct image_topic, t, &b->image.by_id)
    {
        const struct import x = import_of(&b->image, t->id);
        if (x.state == IMPORT_NONE) continue;
        int64_t current_ms = INT64_MAX;
        for (int32_t i = 0; i < t->parts_n; i++)
            current_ms = min_i64(current_ms, import_current_ms(&b->image, t->id, i, INT64_MAX));
        o->origins = room_for_one(d->arena, o->origins, o->origins_n, &cap, sizeof *o->origins);
        o->origins[o->origins_n++] = (struct kp_describe_mirrors_response_origin){
            arena_slice_dup(d->arena, slice_cstr(t->name)), arena_slice_dup(d->arena, x.source_cluster_id),
            x.source_id, x.state == IMPORT_FINISHED ? x.own_epoch : -1, current_ms};
    }
    o->revoked = mirrors_revoked(&b->image, d->arena, &o->revoked_n);
    o->copied = arena_zalloc(d->arena, b->access.acls.by_id.n, sizeof *o->copied);
    acls_each(&b->access.acls,
              &(struct acl){.resource = ACL_RESOURCE_ANY,
                            .pattern = ACL_PATTERN_ANY,
                            .operation = ACL_OPERATION_ANY,
                            .permission = ACL_ALLOW},
              describe_copied, o);
}

static void description_home(struct os_msg *m, void *owner)
{
    struct mirror_description *d = CONTAINER_OF(m, struct mirror_description, msg);
    (void)owner;
    d->done(d);
}

static void description_answer(struct broker *b, struct mirror_description *d, int16_t error)
{
    struct kp_describe_mirrors_response *o = &d->out;
    struct mirror m;
    int32_t cap = 0;
    kp_describe_mirrors_response_init(o);
    o->error_code = error;
    o->coordinator_id = mirrors_coordinator(&b->image);
    for (size_t it = 0; !error && !d->in->with_origins && mirror_next(&b->image, &it, &m);) {
        if (d->in->name.p && !slice_eq(d->in->name, m.name)) continue;
        o->mirrors = room_for_one(d->arena, o->mirrors, o->mirrors_n, &cap, sizeof *o->mirrors);
        describe_mirror(b, &m, d, &o->mirrors[o->mirrors_n++]);
    }
    if (!error && d->in->with_origins) describe_origins(b, d);
    d->msg.run = description_home;
    shard_send(b->shard, d->home, &d->msg);
}

void descriptions_answer(struct broker *b, struct list *waiting, const struct link *l)
{
    for (struct list *it; (it = list_pop_front(waiting)) != NULL;)
        description_answer(b, LIST_ENTRY(it, struct mirror_description, link),
                           l ? 0 : KERR_COORDINATOR_NOT_AVAILABLE);
}

static void description_there(struct os_msg *m, void *owner)
{
    struct mirror_description *d = CONTAINER_OF(m, struct mirror_description, msg);
    struct broker *b = ((struct shard *)owner)->broker;
    struct link *l = d->in->sync ? link_find(b, d->in->name) : NULL;
    if (!l) {
        description_answer(b, d, d->in->sync ? KERR_COORDINATOR_NOT_AVAILABLE : 0);
        return;
    }
    d->rounds_before = l->rounds_n;
    list_push_back(&l->syncs, &d->link);
    round_start(l);
}

void mirror_describe(struct broker *b, struct mirror_description *d)
{
    d->home = b->shard->id;
    d->msg.run = description_there;
    shard_send(b->shard, 0, &d->msg);
}
