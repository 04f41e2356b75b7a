/* What control records and the quorum-state file say of the metadata quorum. */
#include "ctl/quorum.h"
#include "base/text.h"
#include "kp/kraft_version_record.h"
#include "kp/voters_record.h"

#include <stdio.h>
#include <stdlib.h>

/* ---- control records ---- */
void quorum_fini(struct quorum *q)
{
    free(q->voters);
    *q = (struct quorum){0};
}

int quorum_apply(struct quorum *q, int control, struct slice value, int64_t offset, char why[IMAGE_WHY_BYTES])
{
    struct kp_reader in = kp_reader_of(value);
    struct arena a;
    int rc = 0;
    in.mem_max = 64 * value.n + 65536;
    arena_init(&a);
    if (control == CONTROL_KRAFT_VERSION) {
        struct kp_kraft_version_record r;
        rc = kp_kraft_version_record_read(&in, &a, 0, &r);
        if (rc == 0 && (r.k_raft_version < 0 || r.k_raft_version > 1)) {
            snprintf(why, IMAGE_WHY_BYTES,
                     "the feature kraft.version has level %d, but moldau supports 0 to 1 (offset %lld)",
                     r.k_raft_version, (long long)offset);
            rc = ERR_UNSUPPORTED_VERSION;
            goto out;
        }
        if (rc == 0) q->kraft_version = r.k_raft_version;
    } else if (control == CONTROL_VOTERS) {
        struct kp_voters_record r;
        rc = kp_voters_record_read(&in, &a, 0, &r);
        if (rc == 0) {
            free(q->voters);
            q->voters = xmalloc(value.n);
            q->voters_n = value.n;
            memcpy(q->voters, value.p, value.n);
        }
    } else if (control < CONTROL_LEADER_CHANGE || control > CONTROL_VOTERS) {
        snprintf(why, IMAGE_WHY_BYTES, "moldau does not know the control record type %d at offset %lld",
                 control, (long long)offset);
        rc = ERR_UNSUPPORTED_VERSION;
        goto out;
    }
    if (rc)
        snprintf(why, IMAGE_WHY_BYTES, "the control record (type %d) at offset %lld is malformed", control,
                 (long long)offset);
out:
    arena_fini(&a);
    return rc;
}

int32_t quorum_only_voter(const struct quorum *q)
{
    struct kp_reader in = kp_reader_of(slice_of(q->voters, q->voters_n));
    struct kp_voters_record r;
    struct arena a;
    arena_init(&a);
    int rc = q->voters ? kp_voters_record_read(&in, &a, 0, &r) : ERR_FORMAT;
    int32_t id = rc == 0 && r.voters_n == 1 ? r.voters[0].voter_id : -1;
    arena_fini(&a);
    return id;
}

void quorum_found_voters(struct quorum *q, const struct kp_voters_record *voters)
{
    struct kp_writer w;
    kp_writer_init(&w, 64);
    kp_voters_record_write(&w, 0, voters);
    quorum_fini(q);
    q->kraft_version = 1;
    q->voters = kp_writer_take(&w, &q->voters_n);
}

void quorum_found(struct quorum *q, int32_t node_id, struct uuid dir_id, const char *listener,
                  const char *host, uint16_t port)
{
    struct kp_voters_record_endpoint e = {slice_cstr(listener), slice_cstr(host), port};
    struct kp_voters_record_voter v = {
        .voter_id = node_id, .voter_directory_id = dir_id, .endpoints = &e, .endpoints_n = 1};
    struct kp_voters_record voters = {.voters = &v, .voters_n = 1};
    v.k_raft_version_feature.max_supported_version = 1;
    quorum_found_voters(q, &voters);
}

void batch_add_record(struct batch_builder *b, int64_t now_ms, int16_t type, const struct kp_message *m,
                      const void *record)
{
    struct kp_writer w;
    kp_writer_init(&w, 64);
    m->write(&w, 0, record);
    batch_add_control(b, now_ms, type, kp_writer_slice(&w));
    kp_writer_fini(&w);
}

void quorum_put(const struct quorum *q, int64_t now_ms, struct batch_builder *b)
{
    if (q->kraft_version < 1) return;
    struct kp_kraft_version_record version = {.k_raft_version = q->kraft_version};
    batch_add_record(b, now_ms, CONTROL_KRAFT_VERSION, &kp_kraft_version_record_message, &version);
    if (q->voters) batch_add_control(b, now_ms, CONTROL_VOTERS, slice_of(q->voters, q->voters_n));
}

/* ---- quorum-state ---- */
/* The text behind "key": in a flat object; n 0 if it is not there. */
static struct slice value_of(struct slice text, const char *key)
{
    size_t n = strlen(key);
    const uint8_t *at = text.n ? memmem(text.p, text.n, key, n) : NULL, *end = text.p + text.n;
    if (!at) return KP_EMPTY;
    for (at += n; at < end && (*at == ' ' || *at == '\t'); at++) continue;
    if (at == end || *at++ != ':') return KP_EMPTY;
    while (at < end && (*at == ' ' || *at == '\t')) at++;
    return slice_of(at, (size_t)(end - at));
}

static int number_of(struct slice text, const char *key, int32_t *out)
{
    struct slice s = value_of(text, key);
    int64_t v;
    size_t n = s.n && s.p[0] == '-';
    while (n < s.n && s.p[n] >= '0' && s.p[n] <= '9') n++;
    if (n == s.n || !text_i64(slice_of(s.p, n), &v) || v < -1 || v >= INT32_MAX) return ERR_FORMAT;
    *out = (int32_t)v;
    return 0;
}

#define CATCHING_UP "\"moldauCatchingUp\""

int quorum_state_read(struct slice text, struct quorum_state *out)
{
    struct slice dir = value_of(text, "\"votedDirectoryId\"");
    *out = (struct quorum_state){.leader_id = -1, .voted_id = -1};
    out->catching_up = value_of(text, CATCHING_UP).n;
    int rc = number_of(text, "\"leaderEpoch\"", &out->epoch);
    if (rc || out->epoch < 0) return ERR_FORMAT;
    if (value_of(text, "\"leaderId\"").n) rc = number_of(text, "\"leaderId\"", &out->leader_id);
    if (rc == 0 && value_of(text, "\"votedId\"").n) rc = number_of(text, "\"votedId\"", &out->voted_id);
    if (rc == 0 && dir.n > UUID_TEXT_BYTES && dir.p[0] == '"')
        rc = uuid_parse(slice_of(dir.p + 1, UUID_TEXT_BYTES - 1), &out->voted_dir);
    return rc;
}

void quorum_state_write(struct strbuf *out, int16_t kraft_version, const struct quorum_state *s,
                        const int32_t *voters, int32_t voters_n)
{
    strbuf_printf(out, "{%s", s->catching_up ? CATCHING_UP ":true," : "");
    if (kraft_version >= 1) {
        char dir[UUID_TEXT_BYTES];
        uuid_format(s->voted_dir, dir);
        strbuf_printf(out,
                      "\"leaderId\":%d,\"leaderEpoch\":%d,\"votedId\":%d,\"votedDirectoryId\":\"%s\","
                      "\"data_version\":1}",
                      s->leader_id, s->epoch, s->voted_id, dir);
        return;
    }
    strbuf_printf(out,
                  "\"clusterId\":\"\",\"leaderId\":%d,\"leaderEpoch\":%d,\"votedId\":%d,"
                  "\"appliedOffset\":0,\"currentVoters\":[",
                  s->leader_id, s->epoch, s->voted_id);
    for (int32_t i = 0; i < voters_n; i++) strbuf_printf(out, "%s{\"voterId\":%d}", i ? "," : "", voters[i]);
    strbuf_printf(out, "],\"data_version\":0}");
}
