/* A mirror's changes of this cluster's metadata. */
#include "mirror/mirror_int.h"

static int16_t change_error(const struct change *c)
{
    return c->findings.name.p ? c->stored.error_code : c->imported.error_code;
}

static void change_end(struct change *c, int rc)
{
    struct slice message = c->findings.name.p ? c->stored.error_message : c->imported.error_message;
    c->rc = rc ? rc : err_of_kafka(change_error(c));
    if (c->rc) c->why = !rc && message.p ? message : slice_cstr(err_text(c->rc));
    c->done(c);
}

static void change_build(struct ctl_op *op, struct broker *zero, struct ctl_now *now, struct ctl_records *rs)
{
    struct change *c = CONTAINER_OF(op, struct change, op);
    if (c->findings.name.p) ctl_alter_mirror(&zero->image, now, &c->findings, &c->arena, rs, &c->stored);
    else ctl_alter_imports(&zero->image, now, &c->imports, &c->arena, rs, &c->imported);
}

static void change_decided(struct ctl_op *op, struct shard *home)
{
    (void)home;
    change_end(CONTAINER_OF(op, struct change, op), op->err);
}

static int16_t change_code(const struct client_call *call)
{
    int16_t code = change_error(CONTAINER_OF(call, struct change, ask.call));
    return code == KERR_NOT_CONTROLLER ? code : 0;
}

static void change_answered(struct controller_ask *ask, struct shard *home)
{
    (void)home;
    change_end(CONTAINER_OF(ask, struct change, ask), ask->rc);
}

void change_submit(struct broker *b, struct change *c)
{
    bool findings = c->findings.name.p != NULL;
    if (conf_alone(&b->conf)) {
        c->op = (struct ctl_op){.build = change_build, .done = change_decided};
        ctl_submit(b, &c->op);
        return;
    }
    c->asked = true;
    controller_ask_init(&c->ask);
    c->ask.call.key = findings ? KP_API_ALTER_MIRROR : KP_API_ALTER_IMPORTS;
    c->ask.call.req = findings ? (const void *)&c->findings : &c->imports;
    c->ask.call.resp = findings ? (void *)&c->stored : &c->imported;
    c->ask.call.code = change_code;
    c->ask.call.timeout_ms = MIRROR_CALL_MS;
    c->ask.done = change_answered;
    controller_ask(b, &c->ask);
}

void change_fini(struct change *c)
{
    if (c->asked) controller_ask_fini(&c->ask);
    arena_fini(&c->arena);
}
