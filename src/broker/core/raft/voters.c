/* Who votes. Sets of voters come from VotersRecords, each of which counts from the moment it is appended; the
 * older ones are kept, for a log that is cut goes back to them. Before the first record it is the
 * configuration's (kraft.version 0). */
#include "raft/raft_int.h"
#include "base/grow.h"

#include <stdlib.h>

struct raft_endpoint *raft_endpoints_copy(struct arena *a, const struct raft_endpoint *v, int32_t n)
{
    struct raft_endpoint *to = arena_zalloc(a, (size_t)n, sizeof *to);
    for (int32_t i = 0; i < n; i++)
        to[i] =
            (struct raft_endpoint){arena_slice_dup(a, v[i].name), arena_slice_dup(a, v[i].host), v[i].port};
    return to;
}
struct raft_voter raft_voter_copy(struct arena *a, const struct raft_voter *v)
{
    struct raft_voter to = *v;
    to.endpoints = raft_endpoints_copy(a, v->endpoints, v->endpoints_n);
    return to;
}
struct raft_voters raft_voters_copy(struct arena *a, const struct raft_voters *v)
{
    struct raft_voter *to = arena_zalloc(a, (size_t)v->n, sizeof *to);
    for (int32_t i = 0; i < v->n; i++) to[i] = raft_voter_copy(a, &v->v[i]);
    return (struct raft_voters){to, v->n};
}

const struct raft_voter *raft_voter_of(const struct raft_voters *v, int32_t id)
{
    for (int32_t i = 0; i < v->n; i++)
        if (v->v[i].key.id == id) return &v->v[i];
    return NULL;
}
bool raft_key_fits(const struct raft_key *voter, const struct raft_key *replica)
{
    return voter->id == replica->id && (uuid_is_zero(voter->dir) || uuid_eq(voter->dir, replica->dir));
}
static bool has_endpoint(const struct raft_voter *v, const struct raft_endpoint *x)
{
    for (int32_t i = 0; i < v->endpoints_n; i++) {
        const struct raft_endpoint *y = &v->endpoints[i];
        if (slice_eq(x->name, y->name) && slice_eq(x->host, y->host) && x->port == y->port) return true;
    }
    return false;
}
bool raft_voter_same(const struct raft_voter *a, const struct raft_voter *b)
{
    if (a->endpoints_n != b->endpoints_n || a->version_min != b->version_min ||
        a->version_max != b->version_max)
        return false;
    for (int32_t i = 0; i < a->endpoints_n; i++) /* Kafka does not keep their order */
        if (!has_endpoint(b, &a->endpoints[i])) return false;
    return true;
}

struct raft_voters raft_voters_now(const struct raft *r)
{
    return r->sets_n ? r->sets[r->sets_n - 1].voters : r->conf.voters;
}
int64_t raft_voters_offset(const struct raft *r)
{
    return r->sets_n ? r->sets[r->sets_n - 1].offset : INT64_MAX;
}
int16_t raft_version_now(const struct raft *r)
{
    return r->versions_n ? r->versions[r->versions_n - 1].version : 0;
}
bool raft_is_voter(const struct raft *r)
{
    struct raft_voters v = raft_voters_now(r);
    const struct raft_voter *me = raft_voter_of(&v, r->conf.self.key.id);
    return me && raft_key_fits(&me->key, &r->conf.self.key);
}
/* Also who is leaving: as long as that is not committed, the others may lack the record and need its vote,
 * which it cannot give to a shorter log (Ongaro's thesis, 4.2.2). */
bool raft_may_stand(const struct raft *r)
{
    if (raft_is_voter(r)) return true;
    if (r->sets_n < 2 || raft_voters_offset(r) < r->committed) return false;
    const struct raft_voter *me = raft_voter_of(&r->sets[r->sets_n - 2].voters, r->conf.self.key.id);
    return me && raft_key_fits(&me->key, &r->conf.self.key);
}
bool raft_is_only_voter(const struct raft *r)
{
    return raft_voters_now(r).n == 1 && raft_is_voter(r);
}

void raft_records_cut(struct raft *r, int64_t end)
{
    while (r->sets_n && r->sets[r->sets_n - 1].offset >= end) arena_fini(&r->sets[--r->sets_n].arena);
    while (r->versions_n && r->versions[r->versions_n - 1].offset >= end) r->versions_n--;
}
void raft_records_trim(struct raft *r, int64_t start)
{
    size_t n = 0;
    while (n + 1 < r->sets_n && r->sets[n + 1].offset < start) arena_fini(&r->sets[n++].arena);
    if (n) memmove(r->sets, r->sets + n, (r->sets_n -= n) * sizeof *r->sets);
    for (n = 0; n + 1 < r->versions_n && r->versions[n + 1].offset < start;) n++;
    if (n) memmove(r->versions, r->versions + n, (r->versions_n -= n) * sizeof *r->versions);
}
void raft_records_fini(struct raft *r)
{
    raft_records_cut(r, INT64_MIN);
    free(r->sets);
    free(r->versions);
}

/* A record at an offset that has one already stands in its place: the log was replaced by a snapshot. */
void raft_voters_told(struct raft *r, int64_t offset, const struct raft_voters *v)
{
    while (r->sets_n && r->sets[r->sets_n - 1].offset >= offset) arena_fini(&r->sets[--r->sets_n].arena);
    r->sets = grown_z(r->sets, r->sets_n, &r->sets_cap, sizeof *r->sets);
    struct voter_set *s = &r->sets[r->sets_n++];
    s->offset = offset;
    arena_init(&s->arena);
    s->voters = raft_voters_copy(&s->arena, v);
}
void raft_version_told(struct raft *r, int64_t offset, int16_t version)
{
    while (r->versions_n && r->versions[r->versions_n - 1].offset >= offset) r->versions_n--;
    r->versions = grown_z(r->versions, r->versions_n, &r->versions_cap, sizeof *r->versions);
    r->versions[r->versions_n++] = (struct version_at){offset, version};
}
