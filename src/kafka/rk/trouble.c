#include "rk/trouble.h"
#include "base/text.h"
#include "os/blocking.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

bool rk_ends_consumer(rd_kafka_resp_err_t err)
{
    switch (err) {
    case RD_KAFKA_RESP_ERR__FATAL:
    case RD_KAFKA_RESP_ERR_FENCED_INSTANCE_ID:
    case RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED:
    case RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED:
    case RD_KAFKA_RESP_ERR_INVALID_SESSION_TIMEOUT:
    case RD_KAFKA_RESP_ERR_INCONSISTENT_GROUP_PROTOCOL:
    case RD_KAFKA_RESP_ERR_INVALID_GROUP_ID:
    case RD_KAFKA_RESP_ERR_GROUP_MAX_SIZE_REACHED:
    case RD_KAFKA_RESP_ERR_TOPIC_EXCEPTION:
        return true;
    default:
        return false;
    }
}

bool rk_is_corrupt(const rd_kafka_message_t *m)
{
    return m->rkt && (m->err == RD_KAFKA_RESP_ERR__BAD_MSG || m->err == RD_KAFKA_RESP_ERR__BAD_COMPRESSION ||
                      m->err == RD_KAFKA_RESP_ERR__NOT_IMPLEMENTED);
}

/* The callback's argument belongs to the client's owner. */
static _Thread_local int64_t throttle_end_ms;

static void throttle_cb(rd_kafka_t *rk, const char *broker, int32_t id, int ms, void *opaque)
{
    (void)rk, (void)broker, (void)id, (void)opaque;
    if (ms > 0) throttle_end_ms = max_i64(throttle_end_ms, os_now_mono_ms() + ms);
}

void rk_throttles_watch(rd_kafka_conf_t *conf)
{
    rd_kafka_conf_set_throttle_cb(conf, throttle_cb);
}

int64_t rk_throttle_end_ms(void)
{
    return throttle_end_ms;
}

bool rk_reset_is_latest(const char *name)
{
    return strcasecmp(name, "latest") == 0 || strcasecmp(name, "largest") == 0 ||
           strcasecmp(name, "end") == 0;
}

/* [thrd:main]: TOPIC [3]: offset reset (at offset 10, broker 1) to ... */
bool rk_reset_read(const char *facility, const char *text, struct rk_reset *out)
{
    static const char words[] = "]: offset reset (at offset ";
    const char *at = strcmp(facility, "OFFSET") == 0 ? strstr(text, words) : NULL;
    const char *bracket = at ? memrchr(text, '[', (size_t)(at - text)) : NULL;
    if (!bracket || bracket == text) return false;
    const char *blank = memrchr(text, ' ', (size_t)(bracket - 1 - text)), *topic = blank ? blank + 1 : text;
    const char *digits = at + strlen(words);
    snprintf(out->topic, sizeof out->topic, "%.*s", (int)(bracket - 1 - topic), topic);
    out->partition = (int32_t)text_leading_i64(bracket + 1, 0);
    return text_i64(slice_of(digits, strspn(digits, "0123456789")), &out->offset);
}

bool rk_removal_was_ignored(const char *facility, const char *text)
{
    return strcmp(facility, "SESSTMOUT") == 0 &&
           strstr(text, rd_kafka_err2str(RD_KAFKA_RESP_ERR_UNKNOWN_MEMBER_ID)) != NULL;
}

bool rk_lookup_is_abandoned(const rd_kafka_message_t *m)
{
    return m->err && strstr(rd_kafka_message_errstr(m), "Failed to fetch committed offsets for 0 ") != NULL;
}

bool rk_cluster_has_changed(rd_kafka_t *rk, char **first_id)
{
    char *id = rd_kafka_clusterid(rk, 0);
    if (!id) return false;
    if (!*first_id) *first_id = xstrdup(id);
    bool changed = strcmp(id, *first_id) != 0;
    rd_kafka_mem_free(rk, id);
    return changed;
}
