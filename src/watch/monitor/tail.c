#include "monitor/tail.h"
#include "kp/batch.h"

struct tail tail_of(struct slice in, int64_t offset)
{
    struct tail t = {.time_ms = -1};
    struct batch_head h;
    while (in.n && batch_head_parse(in, &h) == 0) {
        if (h.last_offset >= offset && !(h.attributes & BATCH_CONTROL)) {
            t.time_ms = h.attributes & BATCH_DELETE_HORIZON ? h.max_time_ms : h.base_time_ms;
            break;
        }
        t.markers_end = h.last_offset + 1;
        in = slice_of(in.p + h.bytes, in.n - (size_t)h.bytes);
    }
    return t;
}
