#include "monitor/owners.h"
#include "kp/consumer_protocol_assignment.h"

void owners_assigned(struct watch *w, struct slice group, struct slice assignment, struct slice host,
                     struct slice client_id, struct arena *a)
{
    struct kp_reader r = kp_reader_of(assignment);
    struct kp_consumer_protocol_assignment v;
    int16_t version = kp_read_i16(&r);
    if (r.err || version < 0 || kp_consumer_protocol_assignment_read(&r, a, version > 3 ? 3 : version, &v))
        return;
    for (int32_t i = 0; i < v.assigned_partitions_n; i++)
        for (int32_t p = 0; p < v.assigned_partitions[i].partitions_n; p++)
            lag_store_owner(w->store, w->cluster, group, v.assigned_partitions[i].topic,
                            v.assigned_partitions[i].partitions[p], host, client_id, watch_now_ms(w));
}
