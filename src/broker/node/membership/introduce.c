#include "membership/introduce.h"
#include "membership/ask.h"
#include "controller/kraft.h"
#include "ctl/feature.h"
#include "ctl/imports.h"
#include "kp/controller_registration.h"
#include "kp/register_controller_record.h"

#include <stdlib.h>

#define AGAIN_MS 1000

struct introduction {
    struct broker *b;
    struct controller_ask ask;
    struct arena arena; /* of req */
    struct kp_controller_registration_request req;
    struct kp_controller_registration_response resp;
    struct timer again;
    bool busy, known;
};

static const struct image_fact *registration_of(const struct broker *b)
{
    return image_controller(&b->image, b->node->id);
}

/* Whether the metadata has this start of this node. */
static bool is_known(const struct broker *b)
{
    struct kp_register_controller_record r;
    struct arena a;
    const struct image_fact *f = registration_of(b);
    if (!f) return false;
    struct kp_reader in = kp_reader_of(image_fact_record(f));
    arena_init(&a);
    in.mem_max = 64 * f->record_n + 65536;
    (void)kp_read_uvarint(&in); /* frame version, type */
    (void)kp_read_uvarint(&in);
    int16_t version = (int16_t)kp_read_uvarint(&in);
    bool same = kp_register_controller_record_read(&in, &a, version, &r) == 0 &&
                uuid_eq(r.incarnation_id, b->node->incarnation);
    arena_fini(&a);
    return same;
}

static void fill(struct introduction *x)
{
    const struct conf *conf = &x->b->conf;
    struct kp_controller_registration_request *q = &x->req;
    arena_fini(&x->arena);
    arena_init(&x->arena);
    kp_controller_registration_request_init(q);
    q->controller_id = x->b->node->id;
    q->incarnation_id = x->b->node->incarnation;
    q->listeners = arena_zalloc(&x->arena, conf->listeners_n, sizeof *q->listeners);
    for (size_t i = 0; i < conf->listeners_n; i++) {
        const struct conf_listener *l = &conf->listeners[i];
        if (!l->controller) continue;
        const struct conf_listener e = conf_controller_endpoint(conf, l);
        q->listeners[q->listeners_n++] = (struct kp_controller_registration_request_listener){
            slice_cstr(e.name), slice_cstr(e.host), (uint16_t)e.port, (int16_t)e.security};
    }
    struct feature f[FEATURES_OFFERED_MAX];
    q->features_n = features_offered(conf, f);
    q->features = arena_zalloc(&x->arena, (size_t)q->features_n, sizeof *q->features);
    for (int32_t i = 0; i < q->features_n; i++)
        q->features[i] =
            (struct kp_controller_registration_request_feature){slice_cstr(f[i].name), f[i].min, f[i].max};
}

static int16_t code(const struct client_call *c)
{
    int16_t error = ((const struct kp_controller_registration_response *)c->resp)->error_code;
    return error == KERR_NOT_CONTROLLER ? error : 0;
}

static void answered(struct controller_ask *a, struct shard *zero)
{
    struct introduction *x = CONTAINER_OF(a, struct introduction, ask);
    int rc = a->rc ? a->rc : err_of_kafka(x->resp.error_code);
    if (rc)
        logline(LOG_WARN, "controller", "cannot register with the active controller: %s; retrying",
                a->rc ? strbuf_cstr(&a->call.why) : err_text(rc));
    controller_ask_fini(a);
    x->busy = false;
    x->known = rc == 0;
    timer_set_ms(zero, &x->again, AGAIN_MS); /* unless the metadata has it by then */
}

void introduction_look(struct introduction *x)
{
    struct broker *b = x->b;
    if (x->busy || timer_armed(&x->again) || !b->image.features_n) return;
    if (image_metadata_version(&b->image) < MV_CONTROLLERS) return;
    /* A former voter stays unregistered. One that votes must not, or no feature could be changed. */
    struct raft_status quorum;
    kraft_status(b, &quorum);
    if (x->known && (registration_of(b) || !quorum.is_voter)) return;
    x->known = is_known(b);
    if (x->known) return;
    fill(x);
    x->busy = true;
    controller_ask_init(&x->ask);
    x->ask.call.key = KP_API_CONTROLLER_REGISTRATION;
    x->ask.call.req = &x->req;
    x->ask.call.resp = &x->resp;
    x->ask.call.code = code;
    x->ask.done = answered;
    controller_ask(b, &x->ask);
}

static void again(struct timer *t, struct shard *s)
{
    (void)s;
    introduction_look(CONTAINER_OF(t, struct introduction, again));
}

struct introduction *introduction_new(struct broker *zero)
{
    struct introduction *x = xcalloc(1, sizeof *x);
    x->b = zero;
    x->again.fire = again;
    arena_init(&x->arena);
    return x;
}

void introduction_free(struct introduction *x)
{
    if (!x) return;
    if (x->busy) controller_ask_fini(&x->ask);
    timer_cancel(x->b->shard, &x->again);
    arena_fini(&x->arena);
    free(x);
}
