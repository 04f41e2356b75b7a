#include "metrics/tally.h"
#include "base/hash.h"
#include "base/logline.h"

#include <stdlib.h>

#define GROUPS_MAX 10000
#define QUIET_NS (60 * (int64_t)1000000000)

struct tally_group {
    struct slice id;
    int64_t drop_ms; /* 0: it has not been found gone since its last note */
    int64_t n[GRP_NOTES_N], told_ns[GRP_NOTES_N], untold[GRP_NOTES_N];
};
static const struct {
    const char *name, *help;
} kinds[] = {
    [GRP_COMMIT_REFUSED] = {"moldau_group_commits_refused_total", "Offset commits that were refused"},
    [GRP_MEMBER_SILENT] = {"moldau_group_members_silent_total",
                           "Members removed because no heartbeat arrived for session.timeout.ms"},
    [GRP_MEMBER_ABSENT] = {"moldau_group_members_absent_total",
                           "Members removed because they missed a rebalance"},
    [GRP_MEMBER_IDLE] = {"moldau_group_members_idle_total",
                         "Members that left because max.poll.interval.ms passed without a poll"},
    [GRP_OFFSETS_EXPIRED] = {"moldau_group_offsets_expired_total",
                             "Committed offsets deleted after offsets.retention.minutes"},
};

const char *tally_name(enum grp_note_kind kind)
{
    return kinds[kind].name;
}
const char *tally_help(enum grp_note_kind kind)
{
    return kinds[kind].help;
}

void tally_init(struct tally *t, uint64_t seed)
{
    map_init(&t->groups);
    t->seed = seed;
}
void tally_fini(struct tally *t)
{
    MAP_FOREACH(it, struct tally_group, g, &t->groups)
    {
        slice_drop(&g->id);
        free(g);
    }
    map_fini(&t->groups);
}

static bool group_eq(const void *value, const void *key)
{
    return slice_eq(((const struct tally_group *)value)->id, *(const struct slice *)key);
}
static struct tally_group *group_of(struct tally *t, struct slice id)
{
    uint64_t hash = hash_bytes(t->seed, id.p, id.n);
    struct tally_group *g = map_get(&t->groups, hash, &id, group_eq);
    if (g) return g;
    if (t->groups.n >= GROUPS_MAX && id.n) return group_of(t, KP_EMPTY);
    g = xcalloc(1, sizeof *g);
    g->id = slice_own(id);
    map_put(&t->groups, hash, g);
    return g;
}

static void tell(const struct grp_note *n, int64_t times)
{
    char subject[64];
    size_t len = min_size(n->group.n, sizeof subject - 1);
    int client_n = (int)min_size(n->client.n, 200);
    const char *client = (const char *)n->client.p;
    for (size_t i = 0; i < len; i++) subject[i] = n->group.p[i] < ' ' ? '?' : (char)n->group.p[i];
    subject[len] = 0;
    switch (n->kind) {
    case GRP_COMMIT_REFUSED:
        logline(LOG_WARN, subject,
                "%lld offset commits refused, the last with %s: the member had been removed or the group had "
                "rebalanced; its records go to others",
                (long long)times, kafka_error_name(n->code));
        break;
    case GRP_MEMBER_SILENT:
        logline(LOG_WARN, subject, "member %.*s removed: no heartbeat for session.timeout.ms", client_n,
                client);
        break;
    case GRP_MEMBER_ABSENT:
        logline(LOG_WARN, subject,
                "member %.*s removed: it did not rejoin in time (max.poll.interval.ms); its application "
                "takes too long between polls",
                client_n, client);
        break;
    case GRP_MEMBER_IDLE:
        logline(LOG_WARN, subject,
                "member %.*s left: its application did not poll for max.poll.interval.ms; fetch fewer "
                "records per poll (max.poll.records) or allow more time",
                client_n, client);
        break;
    case GRP_OFFSETS_EXPIRED:
        logline(LOG_INFO, subject, "%lld committed offsets expired (offsets.retention.minutes)",
                (long long)times);
        break;
    case GRP_NOTES_N:
        break;
    }
}
void tally_note(struct tally *t, const struct grp_note *n, int64_t mono_ns)
{
    struct tally_group *g = group_of(t, n->group.n ? n->group : KP_EMPTY);
    enum grp_note_kind k = n->kind;
    g->drop_ms = 0;
    g->n[k] += n->n;
    g->untold[k] += n->n;
    if (g->told_ns[k] && mono_ns - g->told_ns[k] < QUIET_NS) return;
    tell(n, g->untold[k]);
    g->untold[k] = 0;
    g->told_ns[k] = max_i64(mono_ns, 1);
}

void tally_prune(struct tally *t, int64_t mono_ms, int64_t delay_ms, void *arg,
                 bool (*exists_cb)(void *arg, struct slice group))
{
    struct tally_group **due = xcalloc(t->groups.n + 1, sizeof(struct tally_group *));
    size_t n = 0;
    MAP_FOREACH(it, struct tally_group, g, &t->groups)
    {
        if (!g->id.n || exists_cb(arg, g->id)) g->drop_ms = 0;
        else if (!g->drop_ms) g->drop_ms = mono_ms + delay_ms;
        else if (mono_ms >= g->drop_ms) due[n++] = g;
    }
    for (size_t i = 0; i < n; i++) {
        map_del(&t->groups, hash_bytes(t->seed, due[i]->id.p, due[i]->id.n), &due[i]->id, group_eq);
        slice_drop(&due[i]->id);
        free(due[i]);
    }
    free(due);
}

void tally_write(const struct tally *t, enum grp_note_kind kind, struct strbuf *out)
{
    MAP_FOREACH(it, struct tally_group, g, &t->groups)
    {
        if (!g->n[kind]) continue;
        strbuf_printf(out, "%s{group=\"", kinds[kind].name);
        strbuf_add_label(out, g->id);
        strbuf_printf(out, "\",} %lld.0\n", (long long)g->n[kind]);
    }
}
