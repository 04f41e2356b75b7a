/* Brokers copy only the offsets of consumer and streams groups. A promotion adds those of share groups. */
#include "admin/mirror_int.h"
#include "copies/state.h"

#include <stdlib.h>

int mirror_shares_copy(struct admin *a, const struct kp_describe_mirrors_response_description *mirror,
                       const char *source_config)
{
    const struct cli_option options[] = {
        {"command-config", true, NULL, &source_config, source_config != NULL}, {0}};
    struct admin from;
    struct arena arena = {0};
    struct kp_backup_point point = {.topics =
                                        arena_zalloc(&arena, (size_t)mirror->copies_n, sizeof *point.topics),
                                    .topics_n = mirror->copies_n};
    for (int32_t i = 0; i < mirror->copies_n; i++)
        point.topics[i].name = arena_slice_dup(&arena, mirror->copies[i].name);
    qsort(point.topics, (size_t)point.topics_n, sizeof *point.topics, state_topic_order);
    int rc = admin_open(&from, options, arena_printf(&arena, "%.*s", MIRROR_TEXT(mirror->source)), NULL);
    if (rc == 0) rc = state_read_groups(&from, &point, &arena);
    strbuf_reset(&a->why);
    if (rc) strbuf_add_slice(&a->why, strbuf_slice(&from.why));
    for (int32_t i = 0; rc == 0 && i < point.groups_n; i++) {
        const struct kp_backup_point_group *g = &point.groups[i];
        if (g->share && g->positions_n)
            rc = state_write_group(a, &(struct kp_backup_point_group){.name = g->name,
                                                                      .share = true,
                                                                      .positions = g->positions,
                                                                      .positions_n = g->positions_n});
    }
    admin_close(&from);
    arena_fini(&arena);
    return rc;
}
