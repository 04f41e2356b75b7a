/* A share group's default start, the end, also applies to a topic that is created later or again, and is
 * looked up only at the first fetch. So the first listener stores the present ends, and then lets everything
 * else start at the beginning. As in listen/tracker_start.c, the ends are read before the group is examined,
 * and existing records are passed only with --from-end. A later listener cannot tell a topic that is new to
 * the group from one that it has waited for, so it refuses that option if such a topic has records.
 *
 * The broker's default also delivers aborted records, so the listener sets the group's isolation level first.
 */
#include "listeners/listen_int.h"
#include "connections/share_tool.h"
#include "kp/alter_share_group_offsets.h"
#include "kp/describe_share_group_offsets.h"
#include "connections/admin.h"
#include "listen/survey.h"
#include "os/blocking.h"
#include "listen/first_ends.h"

#define RETRY_MS 200
#define QUIET_TRIES 10 /* in which a new partition gets its leader */
#define TRIES_MAX 25 /* while the group has members */
#define DOUBT_TRIES 40 /* in which a running member is given a new topic, and fetches from it */
#define ISOLATION_SETTING "share.isolation.level"

struct share_start {
    struct share_tool *tool;
    struct survey *survey;
    struct first_ends *first_ends;
    struct arena arena;
    const char *reset, *isolation; /* what the user has stated, or NULL */
    bool from_end;
    struct strbuf why, value;
    bool unreadable; /* the login may not describe the group's settings */
    int leader_tries, doubt_tries;
};

static int16_t start_call_code(const struct client_call *call)
{
    const struct kp_describe_share_group_offsets_response *described = call->resp;
    const struct kp_alter_share_group_offsets_response *altered = call->resp;
    int16_t code = 0;
    if (call->key == KP_API_ALTER_SHARE_GROUP_OFFSETS) {
        code = altered->error_code;
        for (int32_t i = 0; i < altered->responses_n; i++)
            for (int32_t k = 0; !code && k < altered->responses[i].partitions_n; k++)
                code = altered->responses[i].partitions[k].error_code;
        return code;
    }
    if (described->groups_n != 1) return KERR_UNKNOWN_SERVER_ERROR;
    code = described->groups->error_code;
    for (int32_t i = 0; i < described->groups->topics_n; i++)
        for (int32_t k = 0; !code && k < described->groups->topics[i].partitions_n; k++)
            code = described->groups->topics[i].partitions[k].error_code;
    return (int16_t)(code == KERR_GROUP_ID_NOT_FOUND ? 0 : code);
}

static int start_call(struct share_start *s, struct client_call *call, int16_t key, const void *req,
                      void *resp)
{
    call->to = CLIENT_GROUP;
    call->name = slice_cstr(s->tool->conf.group);
    call->key = key;
    call->req = req;
    call->resp = resp;
    call->code = start_call_code;
    int rc = survey_call(s->survey, call);
    return rc ? rc : err_of_kafka(start_call_code(call));
}

/* A partition that the group's topic lacks was added later, and the broker starts it at 0. */
static bool has_start(const struct kp_describe_share_group_offsets_response_group *g,
                      const struct survey_partition *p)
{
    for (int32_t i = 0; g && i < g->topics_n; i++) {
        if (!slice_eq_cstr(g->topics[i].topic_name, p->topic)) continue;
        for (int32_t k = 0; k < g->topics[i].partitions_n; k++)
            if (g->topics[i].partitions[k].partition_index == p->index)
                return g->topics[i].partitions[k].start_offset >= 0;
        return true;
    }
    return false;
}

static int doubt_refuse(struct share_start *s, const char *topic)
{
    if (++s->doubt_tries < DOUBT_TRIES) return ERR_BUSY;
    strbuf_printf(
        &s->why,
        "topic %s has records, but the group has no offset in it, and may have subscribed before they were "
        "written. To handle them, remove --from-end. To skip them, run `moldau share-groups --reset-offsets "
        "--to-latest --execute --group %s --topic %s`",
        topic, s->tool->conf.group, topic);
    return ERR_INVALID_CONFIG;
}

/* The end of a partition without a leader is unknown, and the broker would later start it at 0. */
static int leader_await(struct share_start *s, const struct survey_partition *p)
{
    if (++s->leader_tries == QUIET_TRIES)
        rk_say("WARN",
               "%s-%d is offline, so group %s cannot begin at its end; waiting. To start without it and "
               "handle all "
               "existing records, give --from-beginning",
               p->topic, p->index, s->tool->conf.group);
    return ERR_LEADER_NOT_AVAILABLE;
}

/* If the group has begun already, this only checks that --from-end has nothing to skip. */
static int ends_store(struct share_start *s, const struct survey_result *r, bool has_begun)
{
    struct kp_describe_share_group_offsets_request_group group = {slice_cstr(s->tool->conf.group), NULL, -1};
    const struct kp_describe_share_group_offsets_request describe = {&group, 1};
    struct kp_describe_share_group_offsets_response described = {0};
    struct kp_alter_share_group_offsets_request alter = {
        group.group_id, arena_zalloc(&s->arena, (size_t)r->n + 1, sizeof *alter.topics), 0};
    struct kp_alter_share_group_offsets_request_partition *next =
        arena_zalloc(&s->arena, (size_t)r->n + 1, sizeof *next);
    struct kp_alter_share_group_offsets_response altered = {0};
    struct client_call call;
    const char *last = NULL;
    const struct survey_partition *offline = NULL;
    client_call_init(&call);
    int rc = start_call(s, &call, KP_API_DESCRIBE_SHARE_GROUP_OFFSETS, &describe, &described);
    for (int i = 0; rc == 0 && i < r->n; i++) {
        struct survey_partition first = r->v[i], *p = &first;
        if (has_start(described.groups, p)) continue;
        first_ends_apply(&s->first_ends, p);
        if (!p->answered) {
            offline = &r->v[i];
            continue;
        }
        if (has_begun) {
            if (p->stamp.high > p->low) rc = doubt_refuse(s, p->topic);
            continue;
        }
        if (p->stamp.high > p->low && !s->from_end) {
            strbuf_printf(&s->why,
                          "topic %s has records, but the group has no offset in it. Choose its start with "
                          "--from-beginning or --from-end",
                          p->topic);
            rc = ERR_INVALID_CONFIG;
        }
        if (p->topic != last)
            alter.topics[alter.topics_n++] =
                (struct kp_alter_share_group_offsets_request_topic){slice_cstr(p->topic), next, 0};
        last = p->topic;
        alter.topics[alter.topics_n - 1].partitions_n++;
        *next++ = (struct kp_alter_share_group_offsets_request_partition){p->index, p->stamp.high};
    }
    if (rc == 0 && offline) rc = leader_await(s, offline);
    if (rc == 0 && alter.topics_n)
        rc = start_call(s, &call, KP_API_ALTER_SHARE_GROUP_OFFSETS, &alter, &altered);
    client_call_fini(&call);
    return rc;
}

static bool any_partition(void *arg, const char *topic, int32_t index)
{
    (void)arg, (void)topic, (void)index;
    return true;
}

static int setting_store(struct share_start *s, const char *name, const char *value)
{
    int rc = 0;
    while (!rk_signal && (rc = share_tool_try_set(s->tool, name, value, &s->why)) == ERR_BUSY)
        os_sleep_ms(RETRY_MS / 10);
    return rc;
}

/* The group's own level is never changed, since other members rely on it. */
static int isolation_try(struct share_start *s)
{
    int rc = share_tool_own_setting(s->tool, ISOLATION_SETTING, &s->value, &s->why);
    s->unreadable = rc == ERR_GROUP_AUTHORIZATION_FAILED;
    if (rc) return rc;
    if (s->value.n && s->isolation && strcmp(s->value.s, s->isolation) != 0) {
        strbuf_printf(&s->why,
                      "it has " ISOLATION_SETTING "=%s, but isolation.level is %s; change one of them",
                      s->value.s, s->isolation);
        return ERR_INVALID_CONFIG;
    }
    return s->value.n ? 0
                      : setting_store(s, ISOLATION_SETTING, s->isolation ? s->isolation : "read_committed");
}

static int start_try(struct share_start *s, const rd_kafka_topic_partition_list_t *topics)
{
    const struct survey_result *r;
    int rc = isolation_try(s);
    if (rc || (s->reset && strcmp(s->reset, "latest") == 0)) return rc;
    if (s->reset) return setting_store(s, SHARE_START_SETTING, s->reset);

    survey_begin(s->survey, &(struct survey_query){.topics = topics, .full = true, .wanted = any_partition});
    while (!(r = survey_wait(s->survey, SURVEY_CALL_MS))) {
    }
    rc = share_tool_own_setting(s->tool, SHARE_START_SETTING, &s->value, &s->why);
    bool has_begun = s->value.n > 0;
    if (rc || (has_begun && (!s->from_end || strcmp(s->value.s, "earliest") != 0))) return rc;
    rc = r->failure ? ERR_BUSY : ends_store(s, r, has_begun);
    return rc || has_begun ? rc : setting_store(s, SHARE_START_SETTING, "earliest");
}

static void refusal_explain(struct share_start *s, int rc)
{
    if (!s->why.n) strbuf_add_cstr(&s->why, err_text(rc));
    if (rc == ERR_NON_EMPTY_GROUP)
        strbuf_add_cstr(&s->why, "; give --from-beginning, or auto.offset.reset=latest");
    if (rc != ERR_GROUP_AUTHORIZATION_FAILED) return;
    strbuf_add_cstr(&s->why, s->tool->by_iam
                                 ? " (IAM has no action for a group's settings, so no policy can grant this)"
                                 : " (it needs the DescribeConfigs and AlterConfigs permissions)");
    strbuf_printf(
        &s->why,
        ". With another login, run `moldau configs --alter --group %s --add-config " SHARE_START_SETTING
        "=earliest," ISOLATION_SETTING "=read_committed`",
        s->tool->conf.group);
    if (s->unreadable)
        strbuf_add_cstr(&s->why, "; then state both here, with --from-beginning --command-property "
                                 "isolation.level=read_committed");
}

void listen_share_start(struct share_tool *tool, const struct properties *p, const struct runtime_options *r,
                        const char *reset, bool from_end, const char *isolation)
{
    struct share_start s = {.tool = tool,
                            .survey = survey_new(p, tool_security_new),
                            .reset = reset,
                            .isolation = isolation,
                            .from_end = from_end};
    rd_kafka_topic_partition_list_t *topics = rd_kafka_topic_partition_list_new(r->topics_n);
    int64_t hang_ups_ms = 0;
    int rc = 0;
    for (int i = 0; i < r->topics_n; i++)
        rd_kafka_topic_partition_list_add(topics, r->topics[i], RD_KAFKA_PARTITION_UA);
    for (int tries = 0, outages = 0; !rk_signal; os_sleep_ms(RETRY_MS)) {
        strbuf_reset(&s.why);
        arena_init(&s.arena);
        rc = start_try(&s, topics);
        arena_fini(&s.arena);
        if (rc == 0 ||
            share_hang_ups_persist(&hang_ups_ms, rc, os_now_mono_ms(), tool->conf.client.timeout_ms))
            break;
        bool away = rc <= ERR_IO || kafka_error_retriable(err_kafka(rc));
        if (!away && (rc != ERR_NON_EMPTY_GROUP || ++tries == TRIES_MAX)) break;
        if (away && !s.doubt_tries && rc != ERR_LEADER_NOT_AVAILABLE && (s.why.n || ++tries > TRIES_MAX) &&
            !outages++)
            rk_say("WARN", "%s; retrying", s.why.n ? s.why.s : err_text(rc));
    }
    rd_kafka_topic_partition_list_destroy(topics);
    survey_free(s.survey);
    first_ends_free(s.first_ends);
    strbuf_fini(&s.value);

    if (rc == 0 && !rk_signal && !reset) r->say(r->arg, "INFO", "the share group has its starting offsets");
    else if (s.unreadable && (reset || from_end) && isolation)
        rk_say("WARN",
               "cannot read the settings of share group %s; relying on " SHARE_START_SETTING
               "=%s and " ISOLATION_SETTING "=%s, as stated",
               r->group, reset ? reset : "latest", isolation);
    else if (rc && !rk_signal) {
        refusal_explain(&s, rc);
        cli_die("Cannot set up share group %s: %s", r->group, s.why.s);
    }
    strbuf_fini(&s.why);
}
