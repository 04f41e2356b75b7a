/* Records of __transaction_state: a key with the transactional id, a value with all that is known of it.
 * Version 0, or 1 from transaction.version 1 on (KIP-890). */
#include "kp/transaction_log_record.h"
#include "txn/txn_int.h"

#include <stdlib.h>

static int cmp_part(const struct txn_part *a, const struct txn_part *b)
{
    int d = slice_cmp(a->topic, b->topic);
    return d ? d : (a->index > b->index) - (a->index < b->index);
}
/* The first that is not before p. */
static int32_t place(const struct txn_meta *m, const struct txn_part *p)
{
    int32_t from = 0, to = m->parts_n;
    while (from < to) {
        int32_t mid = from + (to - from) / 2;
        if (cmp_part(&m->parts[mid], p) < 0) from = mid + 1;
        else to = mid;
    }
    return from;
}
bool txn_meta_has(const struct txn_meta *m, const struct txn_part *p)
{
    int32_t i = place(m, p);
    return i < m->parts_n && cmp_part(&m->parts[i], p) == 0;
}
void txn_meta_add(struct txn_meta *m, const struct txn_part *p)
{
    int32_t i = place(m, p);
    if (i < m->parts_n && cmp_part(&m->parts[i], p) == 0) return;
    if (m->parts_n == m->parts_cap) {
        m->parts_cap = m->parts_cap ? m->parts_cap * 2 : 4;
        m->parts = xrealloc(m->parts, (size_t)m->parts_cap * sizeof *m->parts);
    }
    memmove(m->parts + i + 1, m->parts + i, (size_t)(m->parts_n++ - i) * sizeof *m->parts);
    m->parts[i] = (struct txn_part){slice_own(p->topic), p->index};
}
void txn_meta_free(struct txn_meta *m)
{
    for (int32_t i = 0; i < m->parts_n; i++) slice_drop(&m->parts[i].topic);
    free(m->parts);
    m->parts = NULL;
    m->parts_n = m->parts_cap = 0;
}
struct txn_meta txn_meta_copy(const struct txn_meta *m)
{
    struct txn_meta c = *m;
    c.parts_cap = m->parts_n;
    c.parts = xcalloc((size_t)m->parts_n, sizeof *c.parts);
    for (int32_t i = 0; i < m->parts_n; i++)
        c.parts[i] = (struct txn_part){slice_own(m->parts[i].topic), m->parts[i].index};
    return c;
}

struct batch_pair txn_record(struct arena *a, struct slice id, const struct txn_meta *m, int16_t feature)
{
    struct kp_writer k, v;
    struct batch_pair out = {0};
    const struct kp_transaction_log_key key = {.transactional_id = id};
    kp_writer_init(&k, 64);
    kp_write_i16(&k, 0);
    kp_transaction_log_key_write(&k, 0, &key);
    out.key = arena_slice_dup(a, kp_writer_slice(&k));
    kp_writer_fini(&k);
    if (!m) return out;
    struct kp_transaction_log_value value;
    int16_t version = feature > 0;
    kp_transaction_log_value_init(&value);
    value.producer_id = m->producer_id;
    value.previous_producer_id = m->previous_id;
    value.next_producer_id = m->next_id;
    value.producer_epoch = m->epoch;
    value.last_producer_epoch = m->last_epoch;
    value.transaction_timeout_ms = m->timeout_ms;
    value.transaction_status = (int8_t)m->state;
    value.transaction_last_update_timestamp_ms = m->update_ms;
    value.transaction_start_timestamp_ms = m->start_ms;
    value.client_transaction_version = m->version;
    value.transaction_partitions = arena_zalloc(a, (size_t)m->parts_n, sizeof *value.transaction_partitions);
    value.transaction_partitions_n = m->state == TXN_EMPTY ? -1 : 0; /* null, as Kafka writes it */
    struct kp_transaction_log_value_partitions_schema *t = NULL;
    for (int32_t i = 0; i < m->parts_n; i++) {
        if (!t || !slice_eq(t->topic, m->parts[i].topic)) {
            t = &value.transaction_partitions[value.transaction_partitions_n++];
            t->topic = m->parts[i].topic;
            t->partition_ids = arena_zalloc(a, (size_t)(m->parts_n - i), sizeof *t->partition_ids);
        }
        t->partition_ids[t->partition_ids_n++] = m->parts[i].index;
    }
    kp_writer_init(&v, 128);
    kp_write_i16(&v, version);
    kp_transaction_log_value_write(&v, version, &value);
    out.value = arena_slice_dup(a, kp_writer_slice(&v));
    kp_writer_fini(&v);
    return out;
}

int txn_record_read(struct arena *a, const struct batch_pair *r, struct slice *id, struct txn_meta *out,
                    bool *gone)
{
    struct kp_reader k = kp_reader_of(r->key), v = kp_reader_of(r->value);
    struct kp_transaction_log_key key;
    struct kp_transaction_log_value value;
    k.mem_max = 64 * r->key.n + 65536;
    v.mem_max = 64 * r->value.n + 65536;
    int16_t version = kp_read_i16(&k);
    *gone = !r->value.p;
    if (k.err || version != 0 || kp_transaction_log_key_read(&k, a, 0, &key)) return ERR_FORMAT;
    *id = key.transactional_id;
    if (*gone) return 0;
    version = kp_read_i16(&v);
    if (v.err || version < 0 || version > 1 || kp_transaction_log_value_read(&v, a, version, &value) ||
        value.transaction_status < 0 || value.transaction_status >= TXN_STATES_N)
        return ERR_FORMAT;
    *out = (struct txn_meta){
        .state = (enum txn_state)value.transaction_status,
        .producer_id = value.producer_id,
        .previous_id = value.previous_producer_id,
        .next_id = value.next_producer_id,
        .epoch = value.producer_epoch,
        .last_epoch = value.last_producer_epoch,
        .timeout_ms = value.transaction_timeout_ms,
        .start_ms = value.transaction_start_timestamp_ms,
        .update_ms = value.transaction_last_update_timestamp_ms,
        .version = value.client_transaction_version,
    };
    for (int32_t i = 0; i < value.transaction_partitions_n; i++)
        for (int32_t p = 0; p < value.transaction_partitions[i].partition_ids_n; p++) {
            const struct txn_part part = {value.transaction_partitions[i].topic,
                                          value.transaction_partitions[i].partition_ids[p]};
            txn_meta_add(out, &part);
        }
    return 0;
}
