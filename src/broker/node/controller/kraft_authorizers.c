/* What the quorum's leader knows of running nodes without an authorizer. */
#include "controller/kraft_int.h"

#define OPEN_NODE_MS 3000 /* several fetches long */

void kraft_note_authorizer(struct broker *zero, int32_t node, bool lacks)
{
    struct kraft *k = zero->ctl->kraft;
    struct kraft_open_node *oldest = k->open_nodes;
    for (size_t i = 0; i < NELEMS(k->open_nodes); i++) {
        struct kraft_open_node *n = &k->open_nodes[i];
        if (n->id == node) n->until_ms = 0;
        if (n->until_ms < oldest->until_ms) oldest = n;
    }
    if (lacks && node >= 0)
        *oldest = (struct kraft_open_node){node, os_mono_ms(zero->shard->os) + OPEN_NODE_MS};
}

/* Returns a running node without an authorizer, or -1. With `wanted` other than -1, only that one counts. */
static int32_t open_node_find(const struct broker *zero, int32_t wanted)
{
    const struct kraft *k = zero->ctl->kraft;
    if (!zero->access.on && (wanted < 0 || wanted == zero->node->id)) return zero->node->id;
    for (size_t i = 0; k && i < NELEMS(k->open_nodes); i++) {
        const struct kraft_open_node *n = &k->open_nodes[i];
        if (n->until_ms > os_mono_ms(zero->shard->os) && (wanted < 0 || wanted == n->id)) return n->id;
    }
    return -1;
}

bool kraft_lacks_authorizer(const struct broker *zero, int32_t node)
{
    return node >= 0 && open_node_find(zero, node) >= 0;
}

const char *kraft_acl_obstacle(const struct broker *zero, struct arena *a)
{
    if (conf_bool(&zero->conf, CONF_MOLDAU_MSK_SERVERLESS))
        return "MSK Serverless does not support ACLs; use an IAM policy.";
    int32_t node = open_node_find(zero, -1);
    if (node < 0) return NULL;
    return arena_printf(
        a, "Node %d would not enforce ACLs: add " ACCESS_AUTHORIZER_LINE " to its file, and restart it.",
        node);
}
