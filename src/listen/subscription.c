#include "listen/subscription.h"
#include "rk/properties.h"

#include <stdlib.h>

static int pattern_append(rd_kafka_topic_partition_list_t *list, const char *text, unsigned flags,
                          struct strbuf *why)
{
    struct pattern *valid = pattern_of_setting(text, PATTERN_JAVA, flags | PATTERN_TOPICS, why);
    if (!valid) return ERR_INVALID_CONFIG;
    pattern_free(valid);

    struct strbuf posix = {0}, reason = {0};
    int rc = pattern_to_posix(slice_cstr(text), flags, &posix, &reason);
    if (rc) strbuf_printf(why, "the regular expression \"%s\" is not supported: %s", text, reason.s);
    else rd_kafka_topic_partition_list_add(list, posix.s, RD_KAFKA_PARTITION_UA);
    strbuf_fini(&posix);
    strbuf_fini(&reason);
    return rc ? ERR_INVALID_CONFIG : 0;
}

static int name_append(rd_kafka_topic_partition_list_t *list, const char *name, struct strbuf *why)
{
    if (name[0] == '^') return pattern_append(list, name, PATTERN_SEARCH, why);
    rd_kafka_topic_partition_list_add(list, name, RD_KAFKA_PARTITION_UA);
    return 0;
}

static int list_subscribe(rd_kafka_t *rk, const rd_kafka_topic_partition_list_t *list, struct strbuf *why)
{
    rd_kafka_resp_err_t err = list->cnt ? rd_kafka_subscribe(rk, list) : rd_kafka_unsubscribe(rk);
    if (err) strbuf_add_cstr(why, rd_kafka_err2str(err));
    return err ? ERR_INVALID_CONFIG : 0;
}

int subscription_set(rd_kafka_t *rk, const rd_kafka_topic_partition_list_t *names, struct strbuf *why)
{
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(names->cnt);
    int rc = 0;
    for (int i = 0; rc == 0 && i < names->cnt; i++) rc = name_append(list, names->elems[i].topic, why);
    if (rc == 0 && rk) rc = list_subscribe(rk, list, why);
    rd_kafka_topic_partition_list_destroy(list);
    return rc;
}

int subscription_set_one(rd_kafka_t *rk, const char *name, const char *pattern, struct strbuf *why)
{
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(1);
    int rc = name ? name_append(list, name, why) : pattern_append(list, pattern, 0, why);
    if (rc == 0) rc = list_subscribe(rk, list, why);
    rd_kafka_topic_partition_list_destroy(list);
    return rc;
}

int subscription_check(const rd_kafka_topic_partition_list_t *names, struct strbuf *why)
{
    return subscription_set(NULL, names, why);
}

void subscription_hide_internal(struct properties *p, const char *const *names, size_t n)
{
    static const char *const internal[] = {"__consumer_offsets", "__transaction_state",
                                           "__share_group_state"};
    const char *given = properties_get(p, "topic.blacklist");
    struct strbuf list = {0};
    if (given) strbuf_add_cstr(&list, given);
    for (size_t i = 0; i < NELEMS(internal); i++) {
        bool has_pattern = false, named = false;
        for (size_t k = 0; k < n; k++) {
            has_pattern |= names[k][0] == '^';
            named |= strcmp(names[k], internal[i]) == 0;
        }
        if (has_pattern && !named) strbuf_printf(&list, "%s^%s$", list.n ? "," : "", internal[i]);
    }
    if (list.n) properties_set(p, "topic.blacklist", list.s);
    strbuf_fini(&list);
}

void subscription_entry_init(struct subscription_entry *e, const char *name)
{
    e->name = name;
    if (name[0] != '^' ||
        pattern_compile(slice_cstr(name), PATTERN_JAVA, PATTERN_SEARCH | PATTERN_TOPICS, &e->pattern, NULL))
        e->pattern = NULL;
}

void subscription_entry_fini(struct subscription_entry *e)
{
    pattern_free(e->pattern);
}

enum pattern_result subscription_entry_match(const struct subscription_entry *e, const char *topic)
{
    if (e->name[0] == '^')
        return e->pattern ? pattern_match(e->pattern, slice_cstr(topic)) : PATTERN_TOO_COMPLEX;
    return strcmp(e->name, topic) == 0 ? PATTERN_YES : PATTERN_NO;
}

/* librdkafka returns the translated pattern, which means the same in Java's syntax. */
static void matches_mark(const struct rd_kafka_metadata *m, const char *name, bool *fits)
{
    struct subscription_entry e;
    subscription_entry_init(&e, name);
    for (int i = 0; i < m->topic_cnt; i++)
        fits[i] |= subscription_entry_match(&e, m->topics[i].topic) != PATTERN_NO;
    subscription_entry_fini(&e);
}

#define SLOW_METADATA_MS 30000

bool subscription_is_too_wide(rd_kafka_t *rk, int timeout_ms, struct strbuf *why)
{
    rd_kafka_topic_partition_list_t *names;
    const struct rd_kafka_metadata *m = NULL;
    int n = 0;
    if (rd_kafka_subscription(rk, &names)) return false;
    bool may_be_wide = names->cnt > SUBSCRIPTION_TOPICS_MAX;
    for (int i = 0; i < names->cnt; i++) may_be_wide |= names->elems[i].topic[0] == '^';
    rd_kafka_resp_err_t err = may_be_wide ? rd_kafka_metadata(rk, 1, NULL, &m, timeout_ms) : 0;
    /* An unreachable cluster gives another error. A slow response is likely with so many topics. */
    if (err == RD_KAFKA_RESP_ERR__TIMED_OUT) err = rd_kafka_metadata(rk, 1, NULL, &m, SLOW_METADATA_MS);
    if (may_be_wide && !err) {
        bool *fits = xcalloc((size_t)m->topic_cnt + 1, sizeof *fits);
        for (int i = 0; i < names->cnt; i++) matches_mark(m, names->elems[i].topic, fits);
        for (int i = 0; i < m->topic_cnt; i++) n += fits[i];
        free(fits);
        rd_kafka_metadata_destroy(m);
    }
    rd_kafka_topic_partition_list_destroy(names);
    if (n <= SUBSCRIPTION_TOPICS_MAX) return false;
    strbuf_printf(why,
                  "the subscription matches %d topics, but the limit per consumer is %d, so nothing is read; "
                  "split the pattern across consumers in separate groups",
                  n, SUBSCRIPTION_TOPICS_MAX);
    return true;
}
