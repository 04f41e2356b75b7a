/* Moves of partitions between log directories: what the mover asks of the controller, and those that were
 * under way when the broker ended. */
#include "host/moves.h"
#include "host/unopened.h"
#include "membership/ask.h"
#include "controller/controller.h"
#include "kp/assign_replicas_to_dirs.h"

#include <stdio.h>
#include <stdlib.h>

struct assign {
    struct ctl_op op;
    struct mover *mover;
    struct uuid topic_id, dir;
    int32_t index;
};

static void assign_build(struct ctl_op *op, struct broker *zero, struct ctl_now *now, struct ctl_records *rs)
{
    struct assign *a = CONTAINER_OF(op, struct assign, op);
    op->err = ctl_assign_dir(&zero->image, now, a->topic_id, a->index, a->dir, rs);
}

static void assigned(struct ctl_op *op, struct shard *home)
{
    (void)home;
    struct assign *a = CONTAINER_OF(op, struct assign, op);
    struct mover *m = a->mover;
    int err = op->err;
    free(a);
    mover_committed(m, err);
}

/* ---- at another node's controller ---- */
struct assign_ask {
    struct controller_ask ask;
    struct mover *mover;
    struct kp_assign_replicas_to_dirs_request req;
    struct kp_assign_replicas_to_dirs_request_directory_data dir;
    struct kp_assign_replicas_to_dirs_request_topic_data topic;
    struct kp_assign_replicas_to_dirs_request_partition_data part;
    struct kp_assign_replicas_to_dirs_response resp;
};

static int16_t ask_code(const struct client_call *c)
{
    int16_t code = ((const struct kp_assign_replicas_to_dirs_response *)c->resp)->error_code;
    return code == KERR_NOT_CONTROLLER ? code : 0;
}

static int16_t error_in(const struct kp_assign_replicas_to_dirs_response *r)
{
    bool whole = r->directories_n == 1 && r->directories[0].topics_n == 1 &&
                 r->directories[0].topics[0].partitions_n == 1;
    return r->error_code ? r->error_code
           : whole       ? r->directories[0].topics[0].partitions[0].error_code
                         : KERR_UNKNOWN_SERVER_ERROR;
}

static void ask_answered(struct controller_ask *a, struct shard *home)
{
    struct assign_ask *x = CONTAINER_OF(a, struct assign_ask, ask);
    struct mover *m = x->mover;
    int err = a->rc ? a->rc : err_of_kafka(error_in(&x->resp));
    (void)home;
    controller_ask_fini(a);
    free(x);
    if (m) mover_committed(m, err);
}

static void tell(struct broker *b, struct uuid topic_id, int32_t index, struct uuid dir, struct mover *m)
{
    struct assign_ask *x = xcalloc(1, sizeof *x);
    x->mover = m;
    x->part.partition_index = index;
    x->topic = (struct kp_assign_replicas_to_dirs_request_topic_data){topic_id, &x->part, 1};
    x->dir = (struct kp_assign_replicas_to_dirs_request_directory_data){dir, &x->topic, 1};
    x->req = (struct kp_assign_replicas_to_dirs_request){b->node->id, b->node->broker_epoch, &x->dir, 1};
    controller_ask_init(&x->ask);
    x->ask.call.key = KP_API_ASSIGN_REPLICAS_TO_DIRS;
    x->ask.call.req = &x->req;
    x->ask.call.resp = &x->resp;
    x->ask.call.code = ask_code;
    x->ask.done = ask_answered;
    controller_ask(b, &x->ask);
}

void moves_tell(struct broker *b, struct uuid topic_id, int32_t index, int dir, struct mover *m)
{
    tell(b, topic_id, index, b->node->dirs[dir].id, m);
}
void moves_tell_lost(struct broker *b, struct uuid topic_id, int32_t index)
{
    tell(b, topic_id, index, DIR_LOST, NULL);
}

void moves_commit(struct mover *m, struct part *p, int dir)
{
    struct broker *b = m->shard->broker;
    if (!conf_alone(&b->conf)) {
        moves_tell(b, p->topic_id, p->index, dir, m);
        return;
    }
    struct assign *a = xcalloc(1, sizeof *a);
    *a = (struct assign){.op = {.build = assign_build, .done = assigned},
                         .mover = m,
                         .topic_id = p->topic_id,
                         .index = p->index,
                         .dir = b->node->dirs[dir].id};
    ctl_submit(b, &a->op);
}

struct resume {
    struct broker *b;
    int dir;
};
static int resume_move(void *arg, const char *name, bool is_dir)
{
    struct resume *x = arg;
    struct broker *b = x->b;
    const struct log_dir *d = &b->node->dirs[x->dir];
    char path[4200];
    size_t topic_n;
    int32_t index;
    if (!is_dir || !mover_name(name, &topic_n, &index)) return 0;
    struct image_topic *t = image_topic(&b->image, slice_of(name, topic_n));
    bool known = t && index < t->parts_n && mover_name_has_id(name, t->id);
    if ((known ? broker_part_shard(b, t->id, index) : 0) != b->shard->id) return 0;
    if (known && unopened_find(&b->unopened, t->id, index)) return 0; /* the copy may be all that is left */
    struct part *p = known ? parts_find(&b->parts, t->id, index) : NULL;
    snprintf(path, sizeof path, "%s/%s", d->path, name);
    bool resumes = p && p->dir != x->dir; /* then the directory stays, for a start after another crash */
    if ((resumes ? os_make_empty_dir : os_remove_tree)(b->shard->os, path))
        logline(LOG_WARN, "storage", "cannot remove %s: %s", path, os_why());
    else if (resumes) mover_request(&b->mover, p, x->dir, d->path);
    return 0;
}

void moves_resume(struct broker *b)
{
    for (int i = 0; i < b->node->dirs_n && b->node->dirs_n > 1; i++) {
        struct resume x = {b, i};
        if (b->node->dirs[i].moves && os_list_dir(b->shard->os, b->node->dirs[i].path, resume_move, &x))
            logline(LOG_WARN, "storage", "cannot list %s: %s", b->node->dirs[i].path, os_why());
    }
}
