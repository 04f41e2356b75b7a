#include "membership/cordons.h"
#include "ctl/brokers.h"
#include "ctl/feature.h"

#include <stdlib.h>

bool cordons_have(const struct broker *b, int dir)
{
    size_t n;
    const struct slice *v = conf_list(&b->conf, CONF_CORDONED_LOG_DIRS, &n);
    for (size_t i = 0; i < n; i++)
        if (slice_eq_cstr(v[i], "*") || broker_dir_named(b->node, v[i]) == dir) return true;
    return false;
}

int32_t cordons_list(const struct broker *b, struct uuid *out)
{
    int32_t n = 0;
    for (int i = 0; i < b->node->dirs_n; i++)
        if (b->node->dirs[i].online && cordons_have(b, i)) out[n++] = b->node->dirs[i].id;
    return n;
}

uint64_t cordons_digest(const struct broker *b)
{
    uint64_t digest = 0;
    if (image_metadata_version(&b->image) < MV_CORDON) return 0; /* heartbeats cannot carry them yet */
    for (int i = 0; i < b->node->dirs_n; i++) digest = digest * 3 + cordons_have(b, i);
    return digest;
}

int cordons_check(const struct broker *b, struct slice value, struct strbuf *why)
{
    for (size_t at = 0, end; at < value.n; at = end + 1) {
        const uint8_t *comma = memchr(value.p + at, ',', value.n - at);
        end = comma ? (size_t)(comma - value.p) : value.n;
        struct slice path = slice_of(value.p + at, end - at);
        while (path.n && path.p[0] == ' ') path = slice_of(path.p + 1, path.n - 1);
        while (path.n && path.p[path.n - 1] == ' ') path.n--;
        bool all = slice_eq_cstr(path, "*"), found = !path.n || (all && !at && !comma);
        if (found || broker_dir_named(b->node, path) >= 0) continue;
        if (all) strbuf_add_cstr(why, "When cordoned.log.dirs is set to *, it must not contain other values");
        else {
            strbuf_add_cstr(why, "All entries in cordoned.log.dirs must be present in log.dirs or log.dir. "
                                 "Missing entries : ");
            strbuf_add_slice(why, path);
        }
        return ERR_INVALID_REQUEST;
    }
    return 0;
}

static void record_build(struct ctl_op *op, struct broker *zero, struct ctl_now *now, struct ctl_records *rs)
{
    struct uuid *dirs = xcalloc((size_t)zero->node->dirs_n + 1, sizeof *dirs);
    (void)op, (void)now;
    ctl_cordon(&zero->image, zero->node->id, dirs, cordons_list(zero, dirs), rs);
    ctl_adopt_store(&zero->image, broker_store_offer(zero), rs);
    free(dirs);
}

static void record_done(struct ctl_op *op, struct shard *home)
{
    struct cordons_recorder *r = CONTAINER_OF(op, struct cordons_recorder, op);
    r->busy = false;
    if (op->err)
        logline(LOG_WARN, "broker", "cannot record the cordoned log directories or the store's ID: %s",
                err_text(op->err));
    if (r->again) cordons_record(r, home->broker);
}

void cordons_record(struct cordons_recorder *r, struct broker *zero)
{
    const struct image_broker *self = image_broker(&zero->image, zero->node->id);
    size_t n;
    (void)conf_list(&zero->conf, CONF_CORDONED_LOG_DIRS, &n);
    r->again = r->busy;
    if (r->busy || !self || (!n && !self->cordoned_n && uuid_is_zero(broker_store_offer(zero)))) return;
    *r = (struct cordons_recorder){.op = {.build = record_build, .done = record_done}, .busy = true};
    ctl_submit(zero, &r->op);
}
