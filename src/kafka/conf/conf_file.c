/* A server.properties, setting by setting. */
#include "conf/conf_int.h"
#include "base/err.h"

int conf_load_file(struct conf *c, const char *text, size_t n, struct strbuf *errors, struct strbuf *warnings)
{
    struct props p;
    struct strbuf err;
    size_t before = errors->n;
    props_init(&p, slice_of(text, n));
    strbuf_init(&err);
    for (int rc; (rc = props_next(&p)) != 0;) {
        strbuf_reset(&err);
        if (rc < 0) strbuf_printf(&err, "line %d: %s", p.line, p.problem);
        else rc = conf_set(c, strbuf_slice(&p.name), strbuf_slice(&p.value), CONF_LAYER_STATIC, &err);
        if (rc < 0) strbuf_printf(errors, "%s\n", strbuf_cstr(&err));
        else conf_warn_unknown(strbuf_slice(&p.name), warnings);
    }
    props_fini(&p);
    strbuf_fini(&err);
    return errors->n > before ? ERR_INVALID_CONFIG : 0;
}
