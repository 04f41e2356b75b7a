#include "node.h"
#include "server/storage.h"

#include <stdio.h>
#include <stdlib.h>

void node_settings(struct conf *c, const char *const (*settings)[2], size_t n)
{
    struct strbuf errors;
    strbuf_init(&errors);
    for (size_t i = 0; i < n; i++)
        if (conf_set(c, slice_cstr(settings[i][0]), slice_cstr(settings[i][1]), CONF_LAYER_STATIC, &errors))
            world_fail("settings: %s", strbuf_cstr(&errors));
    strbuf_fini(&errors);
}
void node_settings_end(struct conf *c)
{
    struct strbuf errors, warnings;
    strbuf_init(&errors);
    strbuf_init(&warnings);
    if (!world.failed && conf_finish(c, &errors)) world_fail("settings: %s", strbuf_cstr(&errors));
    strbuf_fini(&errors);
    strbuf_fini(&warnings);
}

void node_format(struct machine *m, int32_t id, const char *dir)
{
    node_format_in(m, "AAAAAAAAAAAAAAAAAAAAAg", id, dir);
}

void node_format_in(struct machine *m, const char *cluster_id, int32_t id, const char *dir)
{
    struct meta meta = {.node_id = id, .dir_id = prng_uuid(&world.prng)};
    snprintf(meta.cluster_id, sizeof meta.cluster_id, "%s", cluster_id);
    struct os *os = sim_os_new(m, 0);
    world.machine = m;
    int rc = os_mkdir_p(os, dir);
    if (rc == 0) rc = storage_meta_write(os, dir, &meta);
    ASSERT(rc == 0);
    free(os);
}
