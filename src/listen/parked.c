#include "listen/parked.h"
#include "base/grow.h"

#include <stdlib.h>

#define MESSAGE_OVERHEAD_BYTES 256 /* about what librdkafka keeps beside a record */

static int64_t bytes_of(const rd_kafka_message_t *m)
{
    return (int64_t)(m->len + m->key_len) + MESSAGE_OVERHEAD_BYTES;
}

void parked_add(struct parked *p, rd_kafka_message_t *m, int64_t *total_bytes)
{
    p->v = grown(p->v, p->n, &p->cap, sizeof(rd_kafka_message_t *));
    p->v[p->n++] = m;
    *total_bytes += bytes_of(m);
}

rd_kafka_message_t *parked_take(struct parked *p, int64_t *total_bytes)
{
    if (!p->n) return NULL;
    rd_kafka_message_t *m = p->v[p->first++];
    *total_bytes -= bytes_of(m);
    if (p->first < p->n) return m;
    free((void *)p->v);
    *p = (struct parked){0};
    return m;
}

void parked_discard(struct parked *p, int64_t *total_bytes)
{
    for (rd_kafka_message_t *m; (m = parked_take(p, total_bytes)) != NULL;) rd_kafka_message_destroy(m);
}
