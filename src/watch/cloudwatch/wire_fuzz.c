/* The first byte says what kind of request the rest is. What can be read can be said again, both ways. */
#include "cloudwatch/wire.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct wire_call c;
    struct strbuf why = {0}, out = {0};
    double x;
    if (!n) return 0;
    bool well = wire_read(&c, *data % 3 == 2 ? "/service/T/operation/X" : "/",
                          *data % 3 == 1 ? "T.PutMetricAlarm" : NULL, slice_of(data + 1, n - 1), &why);
    ASSERT(well == !why.n);
    if (well) {
        const char *name;
        json_t *value;
        json_object_foreach(c.in, name, value)
        {
            (void)wire_number(c.in, name, &x);
            (void)wire_flag(c.in, name, true);
            ASSERT(wire_time_s(c.in, name) >= -1);
        }
        wire_write(&c, c.in, &out);
        ASSERT(out.n);
        if (c.kind == WIRE_CBOR) {
            struct wire_call again;
            ASSERT(wire_read(&again, "/service/T/operation/X", NULL, strbuf_slice(&out), &why));
            ASSERT(json_equal(again.in, c.in));
            wire_call_fini(&again);
        }
    }
    wire_write_error(&c, "ValidationError", false, strbuf_cstr(&why), &out);
    wire_call_fini(&c);
    strbuf_fini(&why);
    strbuf_fini(&out);
    return 0;
}
