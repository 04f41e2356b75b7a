/* Each fetch response tells librdkafka a partition's end. A partition is a suspect if a survey finds a later
 * end, and stays one while librdkafka's does not change.
 *
 * A probe is a request through librdkafka's own connection to the leader. It wakes that connection's thread,
 * which fetches if the queue has room, and the next probe's response comes after that fetch's. So a slow
 * handler or a slow link is not taken for a stranded partition. A throttled response names no end, and
 * therefore clears all suspects. */
#include "listen/stranded.h"
#include "os/blocking.h"
#include "os/os.h"
#include "rk/number.h"
#include "rk/trouble.h"

#include <stdio.h>
#include <stdlib.h>

#define SEARCH_MS 5000 /* between searches */
#define PROBE_MS 1000  /* between probes */
#define PROBES_N 4
#define SEARCH_SHARE 20  /* what finds nothing may take one part in so many of the time */
#define WAIT_MS 3000     /* for a survey or a probe */
#define END_REFUSED (-1) /* in a fetch response with an error */
#define NO_SUSPECT INT64_MAX

/* RD_KAFKA_OFFSET_INVALID before the first fetch response. */
static int64_t known_end(rd_kafka_t *rk, const char *topic, int32_t index)
{
    int64_t low, high;
    return rd_kafka_get_watermark_offsets(rk, topic, index, &low, &high) ? RD_KAFKA_OFFSET_INVALID : high;
}

static bool queue_is_empty(rd_kafka_t *rk)
{
    rd_kafka_queue_t *q = rd_kafka_queue_get_consumer(rk);
    size_t n = rd_kafka_queue_length(q);
    rd_kafka_queue_destroy(q);
    return n == 0;
}

/* The partitions that are assigned and not paused. The caller destroys the list. */
static rd_kafka_topic_partition_list_t *partitions_read(const struct stranded *s, rd_kafka_t *rk)
{
    rd_kafka_topic_partition_list_t *list;
    if (rd_kafka_assignment(rk, &list)) return rd_kafka_topic_partition_list_new(0);
    for (int i = list->cnt - 1; s->is_read && i >= 0; i--)
        if (!s->is_read(s->arg, list->elems[i].topic, list->elems[i].partition))
            rd_kafka_topic_partition_list_del_by_idx(list, i);
    return list;
}

void stranded_clear(struct stranded *s)
{
    free(s->known);
    s->result = NULL;
    s->known = NULL;
    s->suspect = s->probes_n = 0;
}

void stranded_fini(struct stranded *s)
{
    stranded_clear(s);
    if (s->survey) survey_free(s->survey);
    s->survey = NULL;
}

static bool wants_all(void *arg, const char *topic, int32_t index)
{
    (void)arg, (void)topic, (void)index;
    return true;
}

/* A survey reads keys and certificates again. A pipe has none left, and opening it may block. */
static bool stores_can_be_read(const struct properties *p)
{
    struct os_stat st;
    for (int i = 0; i < p->n; i++)
        if (strncmp(p->names[i], "ssl.", 4) == 0 && strstr(p->names[i], ".location") &&
            os_stat(NULL, p->values[i], &st) == 0 && !st.is_dir && !st.size)
            return false;
    return true;
}

static bool is_suspect(const struct stranded *s, const struct survey_partition *p, int64_t known)
{
    if (!p->answered || known < END_REFUSED || max_i64(known, p->low) >= p->end) return false;
    /* Probes say nothing about the connection to a follower, which may be slow but alive. */
    const char *rack = properties_get(s->properties, "client.rack");
    return known == END_REFUSED || !rack || !*rack || p->in_sync_n < p->replicas_n;
}

static void suspects_find(struct stranded *s, rd_kafka_t *rk, const rd_kafka_topic_partition_list_t *read)
{
    for (int i = 0; i < read->cnt && !s->alerted; i++)
        s->alerted = known_end(rk, read->elems[i].topic, read->elems[i].partition) == END_REFUSED;
    s->began_ms = os_now_mono_ms();
    if (!s->alerted || !read->cnt || rk_throttle_end_ms() >= s->began_ms) return;

    s->alerted = false;
    if (!s->survey && stores_can_be_read(s->properties))
        s->survey = survey_new(s->properties, s->security_new);
    if (!s->survey) return;
    survey_begin(s->survey, &(struct survey_query){.topics = read, .full = true, .wanted = wants_all});
    s->result = survey_wait(s->survey, WAIT_MS);
    s->alerted = !s->result;
    if (!survey_is_usable(s->survey)) stranded_fini(s); /* a key's file may be back next time */
    if (!s->result) return;
    s->known = xcalloc((size_t)s->result->n + 1, sizeof *s->known);
    for (int i = 0; i < s->result->n; i++) {
        const struct survey_partition *p = &s->result->v[i];
        int64_t known = known_end(rk, p->topic, p->index);
        s->known[i] = is_suspect(s, p, known) ? known : NO_SUSPECT;
    }
}

/* Passes the suspects that have been fetched, paused or revoked. Returns NULL if none is left. */
static const struct survey_partition *suspect_choose(struct stranded *s, rd_kafka_t *rk,
                                                     const rd_kafka_topic_partition_list_t *read)
{
    if (!s->result || rk_throttle_end_ms() >= s->began_ms) return NULL;
    for (; s->suspect < s->result->n; s->suspect++, s->probes_n = 0) {
        const struct survey_partition *p = &s->result->v[s->suspect];
        if (s->known[s->suspect] == known_end(rk, p->topic, p->index) &&
            rd_kafka_topic_partition_list_find(read, p->topic, p->index))
            return p;
    }
    return NULL;
}

static bool probe_is_answered(rd_kafka_t *rk, const struct survey_partition *p)
{
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(1);
    rd_kafka_topic_partition_list_add(list, p->topic, p->index)->offset = RD_KAFKA_OFFSET_END;
    bool answered = !rd_kafka_offsets_for_times(rk, list, WAIT_MS) && !list->elems->err;
    rd_kafka_topic_partition_list_destroy(list);
    return answered;
}

static bool leader_serves(struct stranded *s, const struct survey_partition *p, int64_t offset)
{
    int16_t code;
    return survey_fetch_error(s->survey, p, max_i64(offset, p->low), &code) == 0 && !code;
}

/* A new client gets no further if the leader withholds the records, or the coordinator any commit. Before the
 * first record and after a seek, librdkafka names no position, so it may also be at the oldest ones. */
static bool records_are_available(struct stranded *s, rd_kafka_t *rk, const struct survey_partition *p)
{
    rd_kafka_topic_partition_list_t *read = partitions_read(s, rk);
    const rd_kafka_topic_partition_t *at = rd_kafka_topic_partition_list_find(read, p->topic, p->index);
    rd_kafka_position(rk, read);
    bool available = at != NULL;
    if (at && at->offset < 0)
        available = leader_serves(s, p, p->low) && !rd_kafka_committed(rk, read, WAIT_MS) && !at->err;
    available = available && leader_serves(s, p, at->offset);
    rd_kafka_topic_partition_list_destroy(read);
    return available;
}

static void suspect_probe(struct stranded *s, rd_kafka_t *rk, const struct survey_partition *p)
{
    if ((s->probes_n || records_are_available(s, rk, p)) && probe_is_answered(rk, p)) {
        s->probes_n++;
        return;
    }
    s->suspect++;
    s->probes_n = 0;
}

const char *stranded_find(struct stranded *s, rd_kafka_t *rk)
{
    int64_t from_ms = os_now_mono_rough_ms();
    if (!s->due_ms) s->due_ms = from_ms + SEARCH_MS;
    if (from_ms < s->due_ms || !queue_is_empty(rk)) return NULL;

    rd_kafka_topic_partition_list_t *read = partitions_read(s, rk);
    bool begins = !s->result;
    if (begins) suspects_find(s, rk, read);
    const struct survey_partition *p = suspect_choose(s, rk, read);
    rd_kafka_topic_partition_list_destroy(read);

    /* A follower may hold a fetch for this long, and no probe waits for that. */
    int64_t held_ms = rk_number_of(rd_kafka_conf(rk), "fetch.wait.max.ms");
    bool found = p && s->probes_n >= PROBES_N + held_ms / PROBE_MS;
    if (found)
        snprintf(s->why, sizeof s->why,
                 "%s-%d: broker %d has records, but librdkafka has stopped asking it for them", p->topic,
                 p->index, p->leader);
    if (found || !p) stranded_clear(s);
    else if (!begins) suspect_probe(s, rk, p); /* most are cleared by a fetch before that */

    int64_t now_ms = os_now_mono_rough_ms(), rest_ms = s->probes_n ? 0 : (now_ms - from_ms) * SEARCH_SHARE;
    s->due_ms = now_ms + max_i64(rest_ms, s->result ? PROBE_MS : SEARCH_MS);
    return found ? s->why : NULL;
}
