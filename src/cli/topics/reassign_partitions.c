/* moldau reassign-partitions: what kafka-reassign-partitions.sh of Apache Kafka 4.4 does: proposes where the
 * partitions of topics could be, moves them to other brokers and log directories, and tells how far that is.
 */
#include "topics/reassign_int.h"
#include "connections/admin_calls.h"
#include "output/report.h"
#include "ctl/placement.h"
#include "kp/alter_partition_reassignments.h"
#include "kp/alter_replica_log_dirs.h"
#include "kp/describe_cluster.h"
#include "kp/describe_log_dirs.h"
#include "kp/list_partition_reassignments.h"
#include "os/blocking.h"

#include <stdlib.h>

#define TEXT(s) (int)(s).n, (const char *)(s).p
#define AGAIN_MS 100

typedef struct kp_list_partition_reassignments_response under_way;
typedef struct kp_list_partition_reassignments_response_ongoing_partition_reassignment move;

/* ---- what the cluster says ---- */
static void list_moves(struct admin *a, under_way *out)
{
    if (admin_reassignments(a, out)) reassign_die_of(a);
}

static const move *find_move(const under_way *r, struct topic_part tp)
{
    for (int32_t t = 0; t < r->topics_n; t++)
        for (int32_t i = 0; slice_eq(r->topics[t].name, tp.topic) && i < r->topics[t].partitions_n; i++)
            if (r->topics[t].partitions[i].partition_index == tp.part) return &r->topics[t].partitions[i];
    return NULL;
}

/* Where the partitions of these topics are now, sorted. Topics that are not there: a failure, unless missing.
 */
static void find_placed(struct admin *a, const struct slice *topics, int32_t topics_n, bool missing,
                        struct layout *out)
{
    struct kp_metadata_response m;
    *out = (struct layout){0};
    if (!topics_n) return;
    strbuf_reset(&a->why);
    int rc = caller_metadata(&a->c, topics, topics_n, &m, &a->why);
    if (rc) {
        admin_note_failure(a, rc);
        reassign_die_of(a);
    }
    size_t n = 0;
    for (int32_t t = 0; t < m.topics_n; t++) {
        n += (size_t)m.topics[t].partitions_n;
        if (!m.topics[t].error_code || missing) continue;
        if (m.topics[t].error_code == KERR_UNKNOWN_TOPIC_OR_PARTITION)
            (void)admin_fail(a, "org.apache.kafka.common.errors.UnknownTopicOrPartitionException",
                             "Topic %.*s not found.", TEXT(m.topics[t].name));
        else (void)admin_fail_code(a, m.topics[t].error_code, (struct slice){0});
        reassign_die_of(a);
    }
    out->v = arena_zalloc(&a->c.arena, n, sizeof *out->v);
    for (int32_t t = 0; t < m.topics_n; t++)
        for (int32_t i = 0; i < m.topics[t].partitions_n; i++)
            out->v[out->n++] = (struct placed){{m.topics[t].name, m.topics[t].partitions[i].partition_index},
                                               m.topics[t].partitions[i].replica_nodes,
                                               m.topics[t].partitions[i].replica_nodes_n};
    layout_sort(out);
}

/* Each topic of a layout once. */
static struct slice *topics_of(struct arena *a, const struct layout *p, int32_t *n)
{
    struct slice *v = arena_zalloc(a, (size_t)p->n, sizeof *v);
    *n = 0;
    for (int32_t i = 0; i < p->n; i++) {
        int32_t k = 0;
        while (k < *n && !slice_eq(v[k], p->v[i].tp.topic)) k++;
        if (k == *n) v[(*n)++] = p->v[i].tp.topic;
    }
    return v;
}

/* ---- log directories ---- */
static void describe_dirs(struct admin *a, int32_t broker, struct kp_describe_log_dirs_response *out)
{
    struct kp_describe_log_dirs_request q;
    kp_describe_log_dirs_request_init(&q);
    q.topics_n = -1;
    strbuf_reset(&a->why);
    int rc = caller_call(&a->c, broker, KP_API_DESCRIBE_LOG_DIRS, -1, &q, out, &a->why);
    if (rc) admin_note_failure(a, rc);
    else if (out->error_code) rc = admin_fail_code(a, out->error_code, (struct slice){0});
    if (rc) reassign_die_of(a);
}

/* Adds to a layout in which directories its replicas are; of brokers that are away nobody knows. */
static void find_dirs(struct admin *a, struct layout *p)
{
    struct kp_describe_cluster_response cluster;
    if (admin_cluster(a, false, &cluster)) reassign_die_of(a);
    for (int32_t b = 0; b < cluster.brokers_n; b++) {
        struct kp_describe_log_dirs_response r;
        int32_t id = cluster.brokers[b].broker_id;
        bool any = false;
        for (int32_t i = 0; i < p->n; i++)
            for (int32_t k = 0; k < p->v[i].replicas_n; k++) any |= p->v[i].replicas[k] == id;
        if (!any) continue;
        describe_dirs(a, id, &r);
        for (int32_t d = 0; d < r.results_n; d++)
            for (int32_t t = 0; t < r.results[d].topics_n; t++)
                for (int32_t i = 0; i < r.results[d].topics[t].partitions_n; i++) {
                    struct topic_part tp = {r.results[d].topics[t].name,
                                            r.results[d].topics[t].partitions[i].partition_index};
                    if (!r.results[d].topics[t].partitions[i].is_future_key && layout_find(p, tp))
                        layout_add_dir(p, (struct placed_dir){tp, id, r.results[d].log_dir});
                }
    }
}

/* Where a replica is (null: nowhere) and where it is going (null: it stays). */
static void find_dir(const struct kp_describe_log_dirs_response *r, struct topic_part tp, struct slice *now,
                     struct slice *next)
{
    *now = *next = (struct slice){0};
    for (int32_t d = 0; d < r->results_n; d++)
        for (int32_t t = 0; t < r->results[d].topics_n; t++)
            for (int32_t i = 0; i < r->results[d].topics[t].partitions_n; i++) {
                const struct kp_describe_log_dirs_response_partition *p =
                    &r->results[d].topics[t].partitions[i];
                if (p->partition_index != tp.part || !slice_eq(r->results[d].topics[t].name, tp.topic))
                    continue;
                *(p->is_future_key ? next : now) = r->results[d].log_dir;
            }
}

/* One line about a replica that shall be in a certain directory; whether it is on its way there or elsewhere.
 */
static bool print_dir_state(const struct placed_dir *d, struct slice now, struct slice next)
{
    if (!now.p)
        printf("Partition %.*s-%d is not found in any live log dir on broker %d. There is likely an offline "
               "log directory on the broker.",
               TEXT(d->tp.topic), d->tp.part, d->broker);
    else if (!next.p && slice_eq(now, d->dir))
        printf("Reassignment of replica %.*s-%d-%d completed successfully.", TEXT(d->tp.topic), d->tp.part,
               d->broker);
    else if (!next.p)
        printf("Partition %.*s-%d on broker %d is not being moved from log dir %.*s to %.*s.",
               TEXT(d->tp.topic), d->tp.part, d->broker, TEXT(now), TEXT(d->dir));
    else if (slice_eq(next, d->dir))
        printf("Reassignment of replica %.*s-%d-%d is still in progress.", TEXT(d->tp.topic), d->tp.part,
               d->broker);
    else
        printf("Partition %.*s-%d on broker %d is being moved to log dir %.*s instead of %.*s.",
               TEXT(d->tp.topic), d->tp.part, d->broker, TEXT(next), TEXT(d->dir));
    return now.p && next.p;
}

/* The dirs of a layout are by broker, so that each is asked once. moving: of those under way where they are
 * now; NULL: they are told. */
static bool look_at_dirs(struct admin *a, const struct layout *p, struct layout *moving)
{
    struct kp_describe_cluster_response cluster;
    struct kp_describe_log_dirs_response r;
    bool ongoing = false;
    if (p->dirs_n && admin_cluster(a, false, &cluster)) reassign_die_of(a); /* it teaches where they are */
    for (int32_t i = 0; i < p->dirs_n; i++) {
        const struct placed_dir *d = &p->dirs[i];
        struct slice now, next;
        if (!i || d->broker != d[-1].broker) describe_dirs(a, d->broker, &r);
        find_dir(&r, d->tp, &now, &next);
        if (!moving && i) printf("\n");
        if (!moving) ongoing |= print_dir_state(d, now, next);
        else if (now.p && next.p) layout_add_dir(moving, (struct placed_dir){d->tp, d->broker, now});
    }
    if (!moving) printf("\n");
    return ongoing;
}

/* ---- --verify ---- */
static void print_ids(const int32_t *v, int32_t n)
{
    for (int32_t i = 0; i < n; i++) printf("%s%d", i ? "," : "", v[i]);
}

static void print_state(const struct placed *p, const struct layout *current, bool ongoing)
{
    const struct placed *now = layout_find(current, p->tp);
    struct placed none = {0};
    if (!now) now = &none;
    bool done = now->replicas_n == p->replicas_n;
    for (int32_t i = 0; done && i < p->replicas_n; i++) done = now->replicas[i] == p->replicas[i];
    if (ongoing)
        printf("Reassignment of partition %.*s-%d is still in progress.\n", TEXT(p->tp.topic), p->tp.part);
    else if (done) printf("Reassignment of partition %.*s-%d is completed.\n", TEXT(p->tp.topic), p->tp.part);
    else {
        printf("There is no active reassignment of partition %.*s-%d, but replica set is ", TEXT(p->tp.topic),
               p->tp.part);
        print_ids(now->replicas, now->replicas_n);
        printf(" rather than ");
        print_ids(p->replicas, p->replicas_n);
        printf(".\n");
    }
}

static void verify(struct admin *a, const char *file, bool preserve)
{
    struct layout p, current;
    under_way moves;
    int32_t n;
    layout_read(&a->c.arena, file, &p);
    layout_sort(&p);
    list_moves(a, &moves);
    struct slice *topics = topics_of(&a->c.arena, &p, &n);
    find_placed(a, topics, n, true, &current);
    printf("Status of partition reassignment:\n");
    for (int32_t i = 0; i < p.n; i++)
        if (i + 1 == p.n || topic_part_cmp(&p.v[i], &p.v[i + 1]))
            print_state(&p.v[i], &current, find_move(&moves, p.v[i].tp) != NULL);
    bool ongoing = look_at_dirs(a, &p, NULL);
    if (!moves.topics_n && !ongoing && !preserve) throttles_clear(a, &p);
    free(p.dirs);
}

/* ---- --generate ---- */
static void usable_brokers(struct admin *a, const struct id_set *wanted, bool racks, struct image *out)
{
    struct kp_describe_cluster_response r;
    int without = 0;
    if (admin_cluster(a, false, &r)) reassign_die_of(a);
    out->brokers = arena_zalloc(&a->c.arena, (size_t)r.brokers_n, sizeof *out->brokers);
    for (int32_t i = 0; i < r.brokers_n; i++) {
        if (!id_set_has(wanted, r.brokers[i].broker_id)) continue;
        out->brokers[out->brokers_n].id = r.brokers[i].broker_id;
        if (racks) out->brokers[out->brokers_n].rack = r.brokers[i].rack;
        without += !r.brokers[i].rack.p;
        out->brokers_n++;
    }
    if (racks && without && without != out->brokers_n)
        reassign_die(JAVA_OPERATION_EXCEPTION,
                     "Not all brokers have rack information. Add --disable-rack-aware in command line to "
                     "make replica assignment without rack information.");
}

/* As new topics are spread. */
static void propose(struct admin *a, const struct layout *current, const struct image *brokers,
                    struct layout *out)
{
    struct prng prng;
    struct placement to = {0};
    struct strbuf why;
    uint64_t seed;
    os_entropy(NULL, &seed, sizeof seed);
    prng_init(&prng, seed);
    strbuf_init(&why);
    *out = (struct layout){.v = arena_zalloc(&a->c.arena, (size_t)current->n, sizeof *out->v)};
    for (int32_t i = 0, factor = 0; i < current->n; i++) {
        if (!i || !slice_eq(current->v[i].tp.topic, current->v[i - 1].tp.topic)) {
            placement_fini(&to);
            placement_init(&to, brokers, &prng);
            factor = current->v[i].replicas_n;
            if (placement_check(&to, factor, &why))
                reassign_die("org.apache.kafka.common.errors.InvalidReplicationFactorException",
                             strbuf_cstr(&why));
        }
        int32_t *v = arena_zalloc(&a->c.arena, (size_t)factor, sizeof *v);
        placement_next(&to, factor, v);
        out->v[out->n++] = (struct placed){current->v[i].tp, v, factor};
    }
    placement_fini(&to);
    strbuf_fini(&why);
}

static void generate(struct admin *a, const char *file, const char *list, bool racks)
{
    struct id_set ids = {0};
    struct image brokers = {0};
    struct layout current, proposed;
    struct slice *topics;
    int32_t n;
    layout_parse_brokers(list, &ids);
    layout_read_topics(&a->c.arena, file, &topics, &n);
    find_placed(a, topics, n, false, &current);
    find_dirs(a, &current);
    usable_brokers(a, &ids, racks, &brokers);
    propose(a, &current, &brokers, &proposed);
    printf("Current partition replica assignment\n");
    layout_print(&current);
    printf("\n\nProposed partition reassignment configuration\n");
    layout_print(&proposed);
    printf("\n");
    free(current.dirs);
    free(ids.v);
}

/* ---- --execute and --cancel ---- */
static int16_t altered_code(const void *resp)
{
    return ((const struct kp_alter_partition_reassignments_response *)resp)->error_code;
}

/* replicas_n -1: the partition stays where it is. What was refused is in failed, one line each. */
static int32_t alter_moves(struct admin *a, const struct layout *p, bool factor_may_change,
                           struct strbuf *failed)
{
    struct kp_alter_partition_reassignments_request q;
    struct kp_alter_partition_reassignments_response r;
    int32_t n = 0;
    kp_alter_partition_reassignments_request_init(&q);
    q.timeout_ms = a->timeout_ms;
    q.allow_replication_factor_change = factor_may_change;
    q.topics = arena_zalloc(&a->c.arena, (size_t)p->n, sizeof *q.topics);
    for (int32_t i = 0; i < p->n; i++) {
        if (!i || !slice_eq(p->v[i].tp.topic, p->v[i - 1].tp.topic)) {
            q.topics[q.topics_n].name = p->v[i].tp.topic;
            q.topics[q.topics_n++].partitions =
                arena_zalloc(&a->c.arena, (size_t)(p->n - i), sizeof *q.topics->partitions);
        }
        struct kp_alter_partition_reassignments_request_reassignable_topic *t = &q.topics[q.topics_n - 1];
        t->partitions[t->partitions_n++] =
            (struct kp_alter_partition_reassignments_request_reassignable_partition){
                p->v[i].tp.part, (int32_t *)(uintptr_t)p->v[i].replicas, p->v[i].replicas_n};
    }
    if (admin_decide(a, KP_API_ALTER_PARTITION_REASSIGNMENTS, &q, &r, altered_code)) reassign_die_of(a);
    for (int32_t i = 0; i < p->n; i++) {
        int16_t code = r.error_code;
        struct slice why = r.error_message;
        for (int32_t t = 0; !code && t < r.responses_n; t++)
            for (int32_t k = 0;
                 slice_eq(r.responses[t].name, p->v[i].tp.topic) && k < r.responses[t].partitions_n; k++)
                if (r.responses[t].partitions[k].partition_index == p->v[i].tp.part) {
                    code = r.responses[t].partitions[k].error_code;
                    why = r.responses[t].partitions[k].error_message;
                    break;
                }
        if (!code) continue;
        if (!why.n) why = slice_cstr(kafka_error_text(code));
        strbuf_printf(failed, "%s%.*s-%d: %.*s", n++ ? "\n" : "", TEXT(p->v[i].tp.topic), p->v[i].tp.part,
                      TEXT(why));
    }
    return n;
}

static void print_parts(const struct layout *p)
{
    for (int32_t i = 0; i < p->n; i++)
        printf("%s%.*s-%d", i ? "," : "", TEXT(p->v[i].tp.topic), p->v[i].tp.part);
    printf("\n");
}

/* Has one replica go to another directory; false: it is not on that broker yet. */
static bool alter_dir(struct admin *a, const struct placed_dir *d)
{
    struct kp_alter_replica_log_dirs_request q;
    struct kp_alter_replica_log_dirs_response r;
    struct kp_alter_replica_log_dirs_request_dir dir;
    int32_t part = d->tp.part;
    struct kp_alter_replica_log_dirs_request_topic topic = {d->tp.topic, &part, 1};
    kp_alter_replica_log_dirs_request_init(&q);
    dir = (struct kp_alter_replica_log_dirs_request_dir){d->dir, &topic, 1};
    q.dirs = &dir, q.dirs_n = 1;
    strbuf_reset(&a->why);
    int rc = caller_call(&a->c, d->broker, KP_API_ALTER_REPLICA_LOG_DIRS, -1, &q, &r, &a->why);
    int16_t code =
        rc == 0 && r.results_n && r.results[0].partitions_n ? r.results[0].partitions[0].error_code : 0;
    if (code == KERR_REPLICA_NOT_AVAILABLE) return false;
    if (rc || code)
        reassign_die(JAVA_COMMAND_EXCEPTION, arena_printf(&a->c.arena, "Failed to alter dir for %.*s-%d-%d",
                                                          TEXT(d->tp.topic), d->tp.part, d->broker));
    return true;
}

static void move_dirs(struct admin *a, struct layout *p, int64_t timeout_ms)
{
    int64_t until = os_now_mono_ms() + timeout_ms;
    for (;; os_sleep_ms(AGAIN_MS)) {
        int32_t left = 0;
        for (int32_t i = 0; i < p->dirs_n; i++) {
            if (!alter_dir(a, &p->dirs[i])) {
                p->dirs[left++] = p->dirs[i];
                continue;
            }
            printf("Successfully started moving log directory to %.*s for replica %.*s-%d with broker %d \n",
                   TEXT(p->dirs[i].dir), TEXT(p->dirs[i].tp.topic), p->dirs[i].tp.part, p->dirs[i].broker);
        }
        p->dirs_n = left;
        if (!left) return;
        if (os_now_mono_ms() < until) continue;
        printf("Timed out before log directory move%s could be started for: ", left == 1 ? "" : "s");
        for (int32_t i = 0; i < left; i++)
            printf("%s%.*s-%d-%d", i ? "," : "", TEXT(p->dirs[i].tp.topic), p->dirs[i].tp.part,
                   p->dirs[i].broker);
        reassign_refuse("%s", "");
    }
}

/* A broker that is down may keep the replicas that it has, which Kafka's tool refuses, but gets no new ones.
 */
static void check_brokers(struct admin *a, const struct layout *p, const struct layout *current)
{
    struct kp_describe_cluster_response r;
    struct id_set known = {0}, wanted = {0};
    char why[64];
    if (admin_cluster(a, false, &r)) reassign_die_of(a);
    for (int32_t i = 0; i < r.brokers_n; i++) id_set_add(&known, r.brokers[i].broker_id);
    for (int32_t i = 0; i < p->n; i++) {
        const struct placed *now = layout_find(current, p->v[i].tp);
        for (int32_t k = 0; k < p->v[i].replicas_n; k++) {
            bool has = false;
            for (int32_t j = 0; now && j < now->replicas_n; j++)
                has |= now->replicas[j] == p->v[i].replicas[k];
            if (!has) id_set_add(&wanted, p->v[i].replicas[k]);
        }
    }
    id_set_sort(&wanted);
    for (int32_t i = 0; i < wanted.n; i++) {
        snprintf(why, sizeof why, "Unknown broker id %d", wanted.v[i]);
        if (!id_set_has(&known, wanted.v[i])) reassign_die(JAVA_COMMAND_EXCEPTION, why);
    }
    free(known.v);
    free(wanted.v);
}

/* Where those of a layout are now. */
static void find_current(struct admin *a, const struct layout *p, struct layout *out)
{
    struct layout all;
    struct strbuf missing;
    int32_t n;
    struct slice *topics = topics_of(&a->c.arena, p, &n);
    find_placed(a, topics, n, false, &all);
    strbuf_init(&missing);
    *out = (struct layout){.v = arena_zalloc(&a->c.arena, (size_t)p->n, sizeof *out->v)};
    for (int32_t i = 0; i < p->n; i++) {
        const struct placed *now = layout_find(&all, p->v[i].tp);
        if (now) out->v[out->n++] = *now;
        else
            strbuf_printf(&missing, "%s%.*s-%d", missing.n ? ", " : "", TEXT(p->v[i].tp.topic),
                          p->v[i].tp.part);
    }
    if (missing.n) {
        (void)admin_fail(a, "org.apache.kafka.common.errors.UnknownTopicOrPartitionException",
                         "Unable to find partition: %s", strbuf_cstr(&missing));
        reassign_die_of(a);
    }
    strbuf_fini(&missing);
}

struct limits {
    int64_t throttle, dirs_throttle, timeout_ms; /* bytes a second; -1: none */
};

static void execute(struct admin *a, const struct cli_option *o, const struct limits *l)
{
    struct layout p, current;
    under_way moves;
    struct strbuf failed;
    layout_read(&a->c.arena, cli_value(o, "reassignment-json-file"), &p);
    layout_check(&p);
    list_moves(a, &moves);
    if (moves.topics_n && !cli_given(o, "additional"))
        reassign_refuse(
            "Cannot execute because there is an existing partition assignment.  Use --additional to override "
            "this and create a new partition assignment in addition to the existing one. The --additional "
            "flag can also be used to change the throttle by resubmitting the current reassignment.");
    find_current(a, &p, &current);
    check_brokers(a, &p, &current);
    find_dirs(a, &current);
    printf("Current partition replica assignment\n\n");
    layout_print(&current);
    printf("\n\nSave this to use as the --reassignment-json-file option during rollback\n");
    if (l->throttle >= 0 || l->dirs_throttle >= 0)
        printf("Warning: You must run --verify periodically, until the reassignment completes, to ensure the "
               "throttle is removed.\n");
    if (l->throttle >= 0) throttle_moves(a, &moves, &p, &current, l->throttle);
    if (l->dirs_throttle >= 0) throttle_dirs(a, &p, l->dirs_throttle);
    strbuf_init(&failed);
    if (alter_moves(a, &p, !cli_given(o, "disallow-replication-factor-change"), &failed))
        reassign_refuse("Error reassigning partition(s):\n%s", strbuf_cstr(&failed));
    strbuf_fini(&failed);
    printf("Successfully started partition reassignment%s for ", p.n == 1 ? "" : "s");
    print_parts(&p);
    move_dirs(a, &p, l->timeout_ms);
    free(current.dirs);
    free(p.dirs);
}

static void cancel(struct admin *a, const struct cli_option *o, const struct limits *l)
{
    struct layout p, back = {0}, moving = {0};
    under_way moves;
    struct strbuf failed;
    layout_read(&a->c.arena, cli_value(o, "reassignment-json-file"), &p);
    layout_sort(&p);
    list_moves(a, &moves);
    back.v = arena_zalloc(&a->c.arena, (size_t)p.n, sizeof *back.v);
    for (int32_t i = 0; i < p.n; i++)
        if (find_move(&moves, p.v[i].tp) && (!i || topic_part_cmp(&p.v[i - 1], &p.v[i])))
            back.v[back.n++] = (struct placed){p.v[i].tp, NULL, -1};
    strbuf_init(&failed);
    int32_t failed_n = back.n ? alter_moves(a, &back, true, &failed) : 0;
    if (failed_n)
        reassign_refuse("Error cancelling partition reassignment%s for:\n%s", failed_n == 1 ? "" : "s",
                        strbuf_cstr(&failed));
    strbuf_fini(&failed);
    if (back.n) printf("Successfully cancelled partition reassignment%s for: ", back.n == 1 ? "" : "s");
    if (back.n) print_parts(&back);
    else printf("None of the specified partition reassignments are active.\n");
    (void)look_at_dirs(a, &p, &moving);
    if (moving.dirs_n) move_dirs(a, &moving, l->timeout_ms);
    else
        printf("None of the specified partition moves are active."); /* as the original: no end of the line */
    if (!cli_given(o, "preserve-throttles")) throttles_clear(a, &p);
    free(moving.dirs);
    free(p.dirs);
}

/* ---- --list ---- */
static int by_topic(const void *a, const void *b)
{
    const struct kp_list_partition_reassignments_response_ongoing_topic_reassignment *x = a, *y = b;
    return slice_cmp(x->name, y->name);
}
static int by_partition(const void *a, const void *b)
{
    const move *x = a, *y = b;
    return (x->partition_index > y->partition_index) - (x->partition_index < y->partition_index);
}

static void list(struct admin *a, json_t *json)
{
    under_way r;
    if (!json) list_moves(a, &r);
    else if (admin_reassignments(a, &r)) exit(admin_uncaught(a));
    if (!json)
        printf(r.topics_n ? "Current partition reassignments:\n" : "No partition reassignments found.\n");
    if (r.topics_n) qsort(r.topics, (size_t)r.topics_n, sizeof *r.topics, by_topic);
    for (int32_t t = 0; t < r.topics_n; t++) {
        move *v = r.topics[t].partitions;
        int32_t n = r.topics[t].partitions_n;
        if (n) qsort(v, (size_t)n, sizeof *v, by_partition);
        for (int32_t i = 0; i < n; i++) {
            if (json) {
                report_add(json, "{s:o, s:i, s:o, s:o, s:o}", "topic", report_text(r.topics[t].name),
                           "partition", v[i].partition_index, "replicas",
                           report_ids(v[i].replicas, v[i].replicas_n), "adding_replicas",
                           report_ids(v[i].adding_replicas, v[i].adding_replicas_n), "removing_replicas",
                           report_ids(v[i].removing_replicas, v[i].removing_replicas_n));
                continue;
            }
            printf("%.*s-%d: replicas: ", TEXT(r.topics[t].name), v[i].partition_index);
            print_ids(v[i].replicas, v[i].replicas_n);
            printf(v[i].adding_replicas_n ? ". adding: " : ".");
            print_ids(v[i].adding_replicas, v[i].adding_replicas_n);
            if (v[i].adding_replicas_n) printf(".");
            if (v[i].removing_replicas_n) printf(" removing: ");
            print_ids(v[i].removing_replicas, v[i].removing_replicas_n);
            printf(v[i].removing_replicas_n ? ".\n" : "\n");
        }
    }
}

/* ---- options ---- */

static void required_check(const struct cli_option *o)
{
    if (!cli_given(o, "bootstrap-server") && !cli_given(o, "bootstrap-controller"))
        tool_usage_error("Please specify either --bootstrap-server or --bootstrap-controller");
    const char *needed = !cli_given(o, "generate")                  ? "reassignment-json-file"
                         : cli_given(o, "topics-to-move-json-file") ? "broker-list"
                                                                    : "topics-to-move-json-file";
    if (!cli_given(o, "list") && !cli_given(o, needed))
        tool_usage_error("Missing required argument \"[%s]\"", needed);
}

static int64_t number(const struct cli_option *o, const char *name, int64_t otherwise)
{
    const char *text = cli_value(o, name);
    char why[160];
    if (!text) return otherwise;
    if (parse_i64(text, &otherwise)) return otherwise;
    snprintf(why, sizeof why, "Cannot parse argument '%.60s' of option %s", text, name);
    reassign_die("joptsimple.OptionArgumentConversionException", why);
}

int reassign_partitions_main(int argc, char **argv)
{
    struct cli_option o[] = {
        USAGE_ACTION("generate", "propose an assignment for the topics in --topics-to-move-json-file"),
        USAGE_ACTION("execute", "start the reassignment in --reassignment-json-file"),
        USAGE_ACTION("verify", "show its progress, and remove throttles when it is complete"),
        USAGE_ACTION("cancel", "cancel the reassignment"),
        USAGE_ACTION("list", "list all reassignments in progress"),
        USAGE_VALUE("bootstrap-server", "comma-separated broker addresses, as host:port",
                    .excludes = "bootstrap-controller",
                    .refusal = "Please don't specify both --bootstrap-server and --bootstrap-controller"),
        USAGE_VALUE("bootstrap-controller", "host:port of a controller, for --cancel and --list",
                    .needs = "cancel list"),
        USAGE_VALUE("command-config", "a properties file for the client"),
        USAGE_VALUE(
            "reassignment-json-file",
            "{\"partitions\": [{\"topic\": \"foo\", \"partition\": 1, \"replicas\": [1,2], \"log_dirs\": "
            "[\"any\", \"/data\"]}], \"version\": 1}",
            .needs = "execute verify cancel"),
        USAGE_VALUE("topics-to-move-json-file", "{\"topics\": [{\"topic\": \"foo\"}], \"version\": 1}",
                    .needs = "generate"),
        USAGE_VALUE("broker-list", "the target brokers: 1,2,3", .needs = "generate"),
        USAGE_FLAG("disable-rack-aware", "ignore racks", .needs = "generate"),
        USAGE_VALUE("throttle", "bytes per second that may be copied between brokers", .needs = "execute"),
        USAGE_VALUE("replica-alter-log-dirs-throttle",
                    "bytes per second that may be copied between a broker's log directories",
                    .needs = "execute"),
        USAGE_VALUE("timeout", "milliseconds to wait for log directory moves to start (default: 10000)",
                    .needs = "execute cancel"),
        USAGE_FLAG("additional", "add to the reassignments in progress, or change their throttle",
                   .needs = "execute"),
        USAGE_FLAG("disallow-replication-factor-change", "fail if the replication factor would change",
                   .needs = "execute"),
        USAGE_FLAG("preserve-throttles", "leave throttles as they are", .needs = "verify cancel"),
        REPORT_OPTION,
        {0},
    };
    struct admin a;
    cli_parse(argc, argv, "moldau reassign-partitions: move partitions to other brokers and log directories",
              o, NULL, NULL);
    required_check(o);
    json_t *json = report_begin(cli_value(o, "output"), cli_given(o, "list"));
    struct limits l = {number(o, "throttle", -1), number(o, "replica-alter-log-dirs-throttle", -1),
                       number(o, "timeout", 10000)};
    if (admin_open(&a, o, cli_value(o, "bootstrap-server"), NULL)) {
        if (json) exit(admin_uncaught(&a));
        reassign_die_of(&a);
    }
    if (cli_given(o, "generate"))
        generate(&a, cli_value(o, "topics-to-move-json-file"), cli_value(o, "broker-list"),
                 !cli_given(o, "disable-rack-aware"));
    else if (cli_given(o, "execute")) execute(&a, o, &l);
    else if (cli_given(o, "verify"))
        verify(&a, cli_value(o, "reassignment-json-file"), cli_given(o, "preserve-throttles"));
    else if (cli_given(o, "cancel")) cancel(&a, o, &l);
    else list(&a, json);
    report_end(json, "reassignments", 0);
    admin_close(&a);
    return 0;
}
