/* Without auto.offset.reset, a group begins at the end of the topics that exist when it first subscribes to
 * them. Those ends are committed before the consumer joins. From then on, a partition without a commit is a
 * new one, and is read from its beginning.
 *
 * A group whose offsets have expired looks the same as a new one, and its backlog must not be passed. So if
 * such a topic has records, the group begins only if the user has chosen the end.
 *
 * The end of a partition without a leader is unknown, so the start waits for one.
 *
 * The commits' stamps say what the group has subscribed to. If it exists without any, it may be new to a
 * topic, or have waited for it. Then not even that choice tells which records are owed, and the consumer
 * stops.
 *
 * The ends are read before the group is examined. If two first consumers start together, each one's ends are
 * therefore older than the other's commit, and it does not matter whose commit comes last. */
#include "listen/tracker_int.h"
#include "base/hash.h"
#include "base/topic_name.h"
#include "kp/describe_groups.h"
#include "kp/join_group.h"
#include "kp/leave_group.h"
#include "kp/offset_commit.h"
#include "kp/offset_fetch.h"
#include "listen/subscription.h"

#include <stdlib.h>

#define QUIET_TRIES 10 /* in which a new partition gets its leader */
#define DOUBT_TRIES 16 /* in which a running consumer finds a new topic, joins and commits */

struct entry {
    struct subscription_entry given;
    bool old; /* the group has subscribed to it before */
};
struct start {
    struct tracker *t;
    struct entry *entries;
    int entries_n;
    struct map committed; /* the topics of the OffsetFetch response */
    struct arena arena;
    bool in_doubt; /* the group exists, but nothing says what it has subscribed to */
    bool deferred; /* the group has members, and refused the ends */
};

/* ---- requests to the coordinator ---- */
static int16_t group_call_code(const struct client_call *call)
{
    const struct kp_offset_commit_response *committed = call->resp;
    switch (call->key) {
    case KP_API_OFFSET_FETCH:
        return ((const struct kp_offset_fetch_response *)call->resp)->error_code;
    case KP_API_JOIN_GROUP:
        return ((const struct kp_join_group_response *)call->resp)->error_code;
    case KP_API_OFFSET_COMMIT:
        for (int32_t i = 0; i < committed->topics_n; i++)
            for (int32_t k = 0; k < committed->topics[i].partitions_n; k++) {
                int16_t code = committed->topics[i].partitions[k].error_code;
                if (code && code != KERR_UNKNOWN_TOPIC_OR_PARTITION) return code;
            }
        return 0;
    default:
        return 0;
    }
}

/* The caller ends the call, also on an error. */
static int group_call(struct tracker *t, struct client_call *call, int16_t key, int16_t version_max,
                      const void *req, void *resp)
{
    client_call_init(call);
    call->to = CLIENT_GROUP;
    call->name = slice_cstr(t->group);
    call->key = key;
    call->version_max = version_max;
    call->req = req;
    call->resp = resp;
    call->code = group_call_code;
    int rc = survey_call(t->survey, call);
    return rc ? rc : err_of_kafka(group_call_code(call));
}

static int group_exists(struct tracker *t, bool *out)
{
    struct kp_describe_groups_response resp = {0};
    struct client_call call;
    int rc = survey_describe_group(t->survey, t->group, &call, &resp);
    if (rc == 0) *out = resp.groups && !slice_eq_cstr(resp.groups->group_state, "Dead");
    client_call_fini(&call);
    return rc;
}

/* librdkafka joins a group only when one of its topics exists. Until then, the next consumer to start would
 * take itself for the first. Asking for a member ID creates the group without a rebalance. */
bool tracker_keep_group(struct tracker *t)
{
    static const uint8_t no_topics[10];
    bool exists = false;
    if (group_exists(t, &exists) || exists) return exists;
    struct kp_join_group_request_protocol protocol = {slice_cstr("range"),
                                                      slice_of(no_topics, sizeof no_topics)};
    const struct kp_join_group_request join = {.group_id = slice_cstr(t->group),
                                               .session_timeout_ms = t->session_ms,
                                               .rebalance_timeout_ms = SURVEY_CALL_MS,
                                               .member_id = slice_cstr(""),
                                               .protocol_type = slice_cstr("consumer"),
                                               .protocols = &protocol,
                                               .protocols_n = 1};
    struct kp_join_group_response joined = {0};
    struct kp_leave_group_response left;
    struct client_call joining, leaving;
    int rc = group_call(t, &joining, KP_API_JOIN_GROUP, 5, &join, &joined);
    if (rc == 0 || rc == ERR_MEMBER_ID_REQUIRED) {
        const struct kp_leave_group_request leave = {.group_id = join.group_id,
                                                     .member_id = joined.member_id};
        rc = group_call(t, &leaving, KP_API_LEAVE_GROUP, 2, &leave, &left);
        client_call_fini(&leaving);
    }
    client_call_fini(&joining);
    return rc == 0 || joined.error_code; /* a refusal will meet librdkafka too, which reports it */
}

/* ---- which topics are new ---- */
/* A topic that cannot be matched counts, because librdkafka may subscribe to it. */
static bool entry_matches(const struct entry *e, const char *topic)
{
    return subscription_entry_match(&e->given, topic) != PATTERN_NO;
}

static bool start_subscribes(void *arg, const char *topic, int32_t index)
{
    const struct start *s = arg;
    (void)index;
    /* A commit in a topic that subscription_hide_internal has hidden would stay as lag. */
    if (topic_name_is_internal(slice_cstr(topic)) && strstr(s->t->blacklist, topic)) return false;
    for (int i = 0; i < s->entries_n; i++)
        if (entry_matches(&s->entries[i], topic)) return true;
    return false;
}

static bool name_eq(const void *value, const void *key)
{
    return strcmp(value, key) == 0;
}

static bool start_has_commit(const struct start *s, const char *topic)
{
    return map_get(&s->committed, hash_bytes(0, topic, strlen(topic)), topic, name_eq) != NULL;
}

/* Returns false if no commit of the topic says what the group subscribed to. */
static bool stamps_take(struct start *s, const struct kp_offset_fetch_response_topic *topic)
{
    struct slice subscription, last = {0};
    for (int32_t i = 0; i < topic->partitions_n; i++) {
        stamp_read(topic->partitions[i].metadata, NULL, &subscription);
        if (!subscription.n || slice_eq(subscription, last)) continue;
        last = subscription;
        for (int k = 0; k < s->entries_n; k++)
            s->entries[k].old |= stamp_subscription_has(subscription, s->entries[k].given.name);
    }
    return last.n > 0;
}

static int history_read(struct start *s)
{
    const struct kp_offset_fetch_request req = {.group_id = slice_cstr(s->t->group), .topics_n = -1};
    struct kp_offset_fetch_response resp = {0};
    struct client_call call;
    int rc = group_call(s->t, &call, KP_API_OFFSET_FETCH, 7, &req, &resp);
    for (int32_t i = 0; rc == 0 && i < resp.topics_n; i++) {
        const struct kp_offset_fetch_response_topic *topic = &resp.topics[i];
        char *name = arena_strndup(&s->arena, topic->name.p, topic->name.n);
        if (!topic->partitions_n || start_has_commit(s, name)) continue;
        map_put(&s->committed, hash_bytes(0, name, strlen(name)), name);
        /* An offset reset, or another client, leaves no stamp. */
        s->in_doubt |= !stamps_take(s, topic) && start_subscribes(s, name, 0);
    }
    /* Deleting a topic deletes its commits, but the empty group stays for a while. */
    if (rc == 0 && !s->committed.n) rc = group_exists(s->t, &s->in_doubt);
    for (int i = 0; i < s->entries_n; i++) s->entries[i].old |= s->t->has_ends;
    client_call_fini(&call);
    return rc;
}

static bool start_is_new(const struct start *s, const char *topic)
{
    for (int i = 0; i < s->entries_n; i++)
        if (s->entries[i].old && entry_matches(&s->entries[i], topic)) return false;
    return !start_has_commit(s, topic);
}

/* ---- their ends ---- */
static int ends_commit(struct start *s, const struct survey_partition *v, int n)
{
    struct kp_offset_commit_request_partition *parts = arena_zalloc(&s->arena, (size_t)n, sizeof *parts);
    struct kp_offset_commit_request req = {.group_id = slice_cstr(s->t->group),
                                           .generation_id_or_member_epoch = -1,
                                           .member_id = slice_cstr(""),
                                           .retention_time_ms = -1,
                                           .topics = arena_zalloc(&s->arena, (size_t)n, sizeof *req.topics)};
    struct kp_offset_commit_response resp = {0};
    struct client_call call;
    struct strbuf text = {0};
    for (int i = 0; i < n; i++, strbuf_reset(&text)) {
        if (i == 0 || v[i].topic != v[i - 1].topic)
            req.topics[req.topics_n++] = (struct kp_offset_commit_request_topic){
                .name = slice_cstr(v[i].topic), .partitions = &parts[i]};
        req.topics[req.topics_n - 1].partitions_n++;
        if (!s->t->unstamped) stamp_write(&v[i].stamp, strbuf_slice(&s->t->subscription), &text);
        parts[i] = (struct kp_offset_commit_request_partition){
            v[i].index, v[i].end, -1, slice_cstr(arena_strndup(&s->arena, strbuf_cstr(&text), text.n))};
    }
    int rc = group_call(s->t, &call, KP_API_OFFSET_COMMIT, 8, &req, &resp);
    client_call_fini(&call);
    strbuf_fini(&text);
    return rc;
}

static void ends_report(struct tracker *t, const struct survey_partition *v, int n)
{
    int64_t existing = 0;
    for (int i = 0; i < n; i++) {
        existing += max_i64(v[i].end - v[i].low, 0);
        if (!existing || (i + 1 < n && v[i + 1].topic == v[i].topic)) continue;
        skips_add(t->skips, SKIP_NO_OFFSET, existing);
        tracker_log(t, "WARN",
                    "%s: skipped %lld existing record%s: group %s is new to this topic, or its offsets have "
                    "expired or were deleted, so it begins at the end",
                    v[i].topic, (long long)existing, existing == 1 ? "" : "s", t->group);
        existing = 0;
    }
}

/* Fails the tracker if only the user can say where the group begins. ERR_BUSY: another consumer may yet. */
static int ends_check(const struct start *s, const struct survey_partition *v, int n)
{
    struct tracker *t = s->t;
    int i = 0;
    while (i < n && v[i].end <= v[i].low) i++;
    if (i == n || (t->from_end && !s->in_doubt)) return 0;
    if (s->in_doubt && ++t->doubt_tries < DOUBT_TRIES) return ERR_BUSY;
    if (s->in_doubt)
        tracker_fail(
            t,
            "topic %s has records, but group %s has no offset in it, and may have subscribed before they "
            "were written. Choose its start with --from-beginning (in the C library, from_beginning), or "
            "skip them with `moldau consumer-groups --reset-offsets --to-latest --execute --group %s --topic "
            "%s`",
            v[i].topic, t->group, t->group, v[i].topic);
    else
        tracker_fail(t,
                     "topic %s has records, but group %s has no offset in it: the group is new to it, or its "
                     "offsets have expired. Choose its start with --from-beginning or --from-end (in the C "
                     "library, from_beginning or from_end)",
                     v[i].topic, t->group);
    return ERR_INVALID_CONFIG;
}

static int ends_store(struct start *s, const struct survey_result *r)
{
    struct tracker *t = s->t;
    struct survey_partition *v = arena_zalloc(&s->arena, (size_t)r->n + 1, sizeof *v);
    const struct survey_partition *offline = NULL;
    int n = 0;
    for (int i = 0; i < r->n; i++) {
        if (!start_is_new(s, r->v[i].topic)) continue;
        v[n] = r->v[i];
        first_ends_apply(&t->first_ends, &v[n]);
        if (v[n].answered) n++;
        else if (!offline) offline = &r->v[i];
    }
    int rc = ends_check(s, v, n);
    if (rc) return rc;
    if (offline && ++t->start_tries >= QUIET_TRIES)
        tracker_log_outage(
            t, "WARN",
            "%s-%d is offline, so group %s cannot begin at its end; waiting. To start without it and "
            "handle all existing records, give --from-beginning (in the C library, from_beginning)",
            offline->topic, offline->index, t->group);
    if (offline) return ERR_BUSY;
    t->has_ends = true;
    if (!n) return s->committed.n || tracker_keep_group(t) ? 0 : ERR_COORDINATOR_NOT_AVAILABLE;
    /* If the commit fails, its attempt may have created the group, and these stand in for it. That also
     * serves a group that has members, which refuses commits from outside. */
    for (int i = 0; i < n; i++) {
        struct tracked *p = tracker_entry(t, v[i].topic, v[i].index);
        p->next = v[i].end;
        p->stamp = v[i].stamp;
    }
    rc = ends_commit(s, v, n);
    if (rc == ERR_OFFSET_METADATA_TOO_LARGE) {
        tracker_commit_failed(t, RD_KAFKA_RESP_ERR_OFFSET_METADATA_TOO_LARGE);
        rc = ends_commit(s, v, n);
    }
    if (rc && rc != ERR_UNKNOWN_MEMBER_ID && rc != ERR_REBALANCE_IN_PROGRESS) return rc;
    s->deferred = rc != 0;
    ends_report(t, v, n);
    return 0;
}

/* Deleting a topic deletes its commits, so nothing tells whether an earlier one had unread records. */
static void absences_report(const struct start *s, const struct survey_result *r)
{
    for (int i = 0; i < r->n; i++) {
        const char *topic = r->v[i].topic;
        if ((i && topic == r->v[i - 1].topic) || start_has_commit(s, topic) || start_is_new(s, topic))
            continue;
        tracker_log(s->t, "WARN",
                    "%s: group %s has no offsets here, and reads from the beginning; if the topic was "
                    "deleted and created again, its unread records are lost",
                    topic, s->t->group);
    }
}

static bool start_resumes(const struct start *s, const struct survey_result *r)
{
    for (int i = 0; i < r->n; i++)
        if (start_has_commit(s, r->v[i].topic)) return true;
    return false;
}

bool tracker_start(struct tracker *t)
{
    struct start s = {t, xcalloc((size_t)t->topics->cnt + 1, sizeof *s.entries), .entries_n = t->topics->cnt};
    map_init(&s.committed);
    arena_init(&s.arena);
    for (int i = 0; i < s.entries_n; i++)
        subscription_entry_init(&s.entries[i].given, t->topics->elems[i].topic);
    survey_begin(t->survey,
                 &(struct survey_query){t->topics, true, tracker_reads_committed(t), start_subscribes, &s});
    const struct survey_result *r;
    while (!(r = survey_wait(t->survey, SURVEY_CALL_MS))) {
    }
    tracker_survey_note(t, r);
    if (!r->failure) { /* otherwise librdkafka reports why */
        int rc = history_read(&s);
        if (rc == 0) rc = ends_store(&s, r);
        t->started = rc == 0;
        if (rc == 0) absences_report(&s, r);
        if (rc == 0 && s.deferred)
            tracker_log(
                t, "WARN",
                "group %s has members, so its start in the new topics is stored only when their partitions "
                "are assigned; until then, a consumer that starts may begin at a later end",
                t->group);
        else if (rc == 0 && start_resumes(&s, r))
            tracker_log(t, "INFO",
                        "group %s resumes from its committed offsets: it handles its backlog, and gets every "
                        "record that is written from now on",
                        t->group);
        else if (rc == 0)
            tracker_log(t, "INFO", "group %s gets every record that is written from now on", t->group);
        else if (rc == ERR_GROUP_AUTHORIZATION_FAILED || rc == ERR_TOPIC_AUTHORIZATION_FAILED)
            tracker_fail(t, "cannot store where group %s begins: %s", t->group, err_text(rc));
        else if (!t->failure && rc != ERR_BUSY)
            tracker_log_outage(t, "WARN", "cannot store where group %s begins: %s; retrying", t->group,
                               err_text(rc));
    }
    for (int i = 0; i < s.entries_n; i++) subscription_entry_fini(&s.entries[i].given);
    free(s.entries);
    map_fini(&s.committed);
    arena_fini(&s.arena);
    return t->started;
}
