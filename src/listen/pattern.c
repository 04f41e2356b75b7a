#include "listen/pattern.h"

#include <regex.h>
#include <stdlib.h>

static void mark(const struct rd_kafka_metadata *m, const char *name, bool *fits)
{
    regex_t re;
    bool pattern = name[0] == '^' && regcomp(&re, name, REG_EXTENDED | REG_NOSUB) == 0;
    for (int i = 0; i < m->topic_cnt; i++)
        fits[i] |= pattern ? regexec(&re, m->topics[i].topic, 0, NULL, 0) == 0
                           : strcmp(m->topics[i].topic, name) == 0;
    if (pattern) regfree(&re);
}

bool pattern_is_too_wide(rd_kafka_t *rk, int timeout_ms, struct strbuf *why)
{
    rd_kafka_topic_partition_list_t *names;
    const struct rd_kafka_metadata *m;
    int n = 0;
    if (rd_kafka_subscription(rk, &names)) return false;
    if (names->cnt && rd_kafka_metadata(rk, 1, NULL, &m, timeout_ms) == RD_KAFKA_RESP_ERR_NO_ERROR) {
        bool *fits = xcalloc((size_t)m->topic_cnt + 1, sizeof *fits);
        for (int i = 0; i < names->cnt; i++) mark(m, names->elems[i].topic, fits);
        for (int i = 0; i < m->topic_cnt; i++) n += fits[i];
        free(fits);
        rd_kafka_metadata_destroy(m);
    }
    rd_kafka_topic_partition_list_destroy(names);
    if (n <= PATTERN_TOPICS_MAX) return false;
    strbuf_printf(why,
                  "the subscription matches %d topics, but the limit per consumer is %d, so nothing is read; "
                  "split the pattern across consumers in separate groups",
                  n, PATTERN_TOPICS_MAX);
    return true;
}
