/* moldau acl clear: removes all ACLs in one change. One by one, those that remain would lock clients out. */
#include "admin/acls_int.h"
#include "kp/delete_acls.h"

#include <stdio.h>

static int acls_count(struct admin *a, int32_t *n)
{
    struct kp_describe_acls_response resp;
    int rc = acls_describe(a, ACL_RESOURCE_ANY, NULL, ACL_PATTERN_ANY, NULL, &resp);
    for (int32_t i = 0; rc == 0 && i < resp.resources_n; i++) *n += resp.resources[i].acls_n;
    return rc;
}

static int16_t deletion_code(const void *resp)
{
    const struct kp_delete_acls_response *r = resp;
    return r->filter_results_n == 1 ? r->filter_results->error_code : KERR_UNKNOWN_SERVER_ERROR;
}

static int acls_delete_all(struct admin *a, int32_t *n)
{
    struct kp_delete_acls_request_filter all = {.resource_type_filter = ACL_RESOURCE_ANY,
                                                .pattern_type_filter = ACL_PATTERN_ANY,
                                                .operation = ACL_OPERATION_ANY,
                                                .permission_type = ACL_PERMISSION_ANY};
    const struct kp_delete_acls_request req = {.filters = &all, .filters_n = 1};
    struct kp_delete_acls_response resp;
    int rc = admin_decide(a, KP_API_DELETE_ACLS, &req, &resp, deletion_code);
    if (rc) return rc;
    if (deletion_code(&resp))
        return admin_fail_code(a, deletion_code(&resp),
                               resp.filter_results_n ? resp.filter_results->error_message
                                                     : (struct slice){0});

    for (; *n < resp.filter_results->matching_acls_n; ++*n) {
        const struct kp_delete_acls_response_matching_acl *e = &resp.filter_results->matching_acls[*n];
        if (e->error_code) return admin_fail_code(a, e->error_code, e->error_message);
    }
    return 0;
}

int acl_clear(const struct cli_option *options)
{
    const char *bootstrap = cli_value(options, "bootstrap-server");
    bool execute = cli_given(options, "execute");
    struct admin a;
    int32_t n = 0;
    if (cli_given(options, "host")) tool_usage_error("--host belongs to moldau acl explain");

    int rc = admin_open(&a, options, bootstrap ? bootstrap : "localhost:9092", NULL);
    if (rc == 0) rc = execute ? acls_delete_all(&a, &n) : acls_count(&a, &n);
    if (rc) fprintf(stderr, "moldau acl: %s\n", strbuf_cstr(&a.why));
    else if (execute) tool_line("Removed %d ACL%s.", n, n == 1 ? "" : "s");
    else tool_line("The cluster has %d ACL%s. Add --execute to remove all.", n, n == 1 ? "" : "s");
    admin_close(&a);
    return rc != 0;
}
