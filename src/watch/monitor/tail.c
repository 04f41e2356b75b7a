#include "monitor/tail.h"

struct tail tail_of(struct reader_partition *p)
{
    struct tail t = {.time_ms = -1};
    for (struct reader_batch b; reader_next_batch(p, &b); t.markers_end = p->offset) {
        if (b.head.attributes & BATCH_CONTROL) continue;
        t.time_ms = b.head.attributes & (BATCH_DELETE_HORIZON | BATCH_LOG_APPEND_TIME) ? b.head.max_time_ms
                                                                                       : b.head.base_time_ms;
        break;
    }
    return t;
}
