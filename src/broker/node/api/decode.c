/* Decoding the body of a request, within a memory limit. */
#include "api/api.h"

struct kp_reader *api_reader(struct req *r)
{
    struct kp_reader *in = arena_alloc(&r->arena, sizeof *in);
    *in = kp_reader_of(r->body);
    /* Arrays of a request may take this much beyond its own size; a frame cannot make us take more. */
    in->mem_max = 64 * r->body.n + 65536;
    return in;
}

bool api_read_done(struct req *r, int rc)
{
    if (rc == 0) return true;
    req_kill(r, rc == ERR_MESSAGE_TOO_LARGE ? "a request asks for more memory than its size justifies"
                                            : "a request is truncated or malformed");
    return false;
}
