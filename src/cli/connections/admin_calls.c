#include "connections/admin_calls.h"
#include "kp/incremental_alter_configs.h"
#include "kp/list_partition_reassignments.h"

#include <stdio.h>

enum { OP_SET = 0, OP_DELETE = 1 };

static int16_t reassignments_code(const void *resp)
{
    return ((const struct kp_list_partition_reassignments_response *)resp)->error_code;
}

int admin_reassignments(struct admin *a, struct kp_list_partition_reassignments_response *out)
{
    struct kp_list_partition_reassignments_request q;
    kp_list_partition_reassignments_request_init(&q);
    q.topics_n = -1;
    q.timeout_ms = a->timeout_ms;
    int rc = admin_decide(a, KP_API_LIST_PARTITION_REASSIGNMENTS, &q, out, reassignments_code);
    if (rc == 0 && out->error_code) rc = admin_fail_code(a, out->error_code, out->error_message);
    return rc;
}

static int16_t configure_code(const void *resp)
{
    const struct kp_incremental_alter_configs_response *r = resp;
    return r->responses_n ? r->responses[0].error_code : 0;
}

int admin_configure(struct admin *a, enum admin_resource type, struct slice resource, int32_t node,
                    const struct admin_setting *v, int n)
{
    struct kp_incremental_alter_configs_request q;
    struct kp_incremental_alter_configs_request_alter_configs_resource r;
    struct kp_incremental_alter_configs_response resp;
    kp_incremental_alter_configs_request_init(&q);
    kp_incremental_alter_configs_request_alter_configs_resource_init(&r);
    r.resource_type = (int8_t)type;
    r.resource_name = resource;
    r.configs = arena_zalloc(&a->c.arena, (size_t)n, sizeof *r.configs);
    for (int i = 0; i < n; i++) {
        r.configs[i].name = slice_cstr(v[i].name);
        r.configs[i].config_operation = v[i].value ? OP_SET : OP_DELETE;
        r.configs[i].value = slice_cstr(v[i].value);
    }
    r.configs_n = n;
    q.resources = &r;
    q.resources_n = 1;
    strbuf_reset(&a->why);
    int rc = node == CALLER_ANY_NODE
                 ? admin_decide(a, KP_API_INCREMENTAL_ALTER_CONFIGS, &q, &resp, configure_code)
                 : caller_call(&a->c, node, KP_API_INCREMENTAL_ALTER_CONFIGS, -1, &q, &resp, &a->why);
    if (rc) admin_note_failure(a, rc);
    for (int32_t i = 0; rc == 0 && i < resp.responses_n; i++)
        if (resp.responses[i].error_code)
            rc = admin_fail_code(a, resp.responses[i].error_code, resp.responses[i].error_message);
    return rc;
}
