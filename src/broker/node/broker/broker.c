#include "broker/broker.h"
#include "base/topic_name.h"
#include "base/hash.h"
#include "ctl/imports.h"
#include "tiered/event.h"

#include <stdlib.h>

int broker_part_shard(const struct broker *b, struct uuid topic_id, int32_t index)
{
    return (int)((hash_bytes(0, topic_id.b, 16) + (uint64_t)index) % (uint64_t)b->shard->n);
}

int32_t broker_leader(const struct broker *b, struct uuid topic_id, int32_t index)
{
    const struct image_topic *t = image_topic_by_id(&b->image, topic_id);
    return t && index >= 0 && index < t->parts_n ? t->parts[index].leader : -1;
}

void broker_topic_conf(struct broker *b, const struct image_topic *t, struct conf_topic *out)
{
    const struct image_configs *c = image_configs(&b->image, 2, slice_cstr(t->name));
    struct conf_override *o = xcalloc(c ? (size_t)c->n : 0, sizeof *o);
    for (int i = 0; c && i < c->n; i++) o[i] = (struct conf_override){c->v[i].name, c->v[i].value};
    conf_topic_init(out, &b->conf, o, c ? (size_t)c->n : 0);
    free(o);
    import_configure(&b->image, t->id, out);
    /* A topic's own settings cannot combine these, but a later default could. */
    if (out->remote_storage_enable) out->cleanup_compact = false;
    /* The brokers' default would delete the only record of an idle share group's progress. */
    if (strcmp(t->name, "__share_group_state") == 0 &&
        !(c && image_config(c, slice_cstr("retention.bytes")).p))
        out->retention_bytes = -1;
    /* Coordinators read only the local log. Clearing remote_storage_enable would delete earlier uploads. */
    if (topic_name_is_internal(slice_cstr(t->name))) {
        out->remote_log_copy_disable = true;
        out->local_retention_ms = out->retention_ms;
        out->local_retention_bytes = out->retention_bytes;
    }
    if (strcmp(t->name, TIERED_TOPIC) != 0) return;
    /* Local segments are deleted on the word of its records. */
    out->flush_messages = 1;
    out->remote_storage_enable = false;
    out->max_message_bytes = (int32_t)max_i64(out->max_message_bytes, 1 << 20);
}

const struct image_endpoint *broker_endpoint(const struct broker *b, const struct conn *c, int32_t node_id)
{
    const struct image_broker *ib = image_broker(&b->image, node_id);
    for (int i = 0; ib && i < ib->endpoints_n; i++)
        if (slice_eq_cstr(ib->endpoints[i].listener, c->listener->name)) return &ib->endpoints[i];
    return NULL;
}

int broker_dir_named(const struct node *node, struct slice path)
{
    for (int i = 0; i < node->dirs_n; i++)
        if (slice_eq_cstr(path, node->dirs[i].path) ||
            (node->dirs[i].absolute && slice_eq_cstr(path, node->dirs[i].absolute)))
            return i;
    return -1;
}

bool topic_is_internal(struct slice name)
{
    return slice_eq_cstr(name, "__consumer_offsets") || slice_eq_cstr(name, "__transaction_state") ||
           slice_eq_cstr(name, "__share_group_state");
}
