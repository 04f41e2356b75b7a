#include "connections/hidden_topics.h"
#include "auth/acl.h"
#include "kp/describe_acls.h"

/* A request by name is refused whether or not the topic exists. The name "*" stands for the topics that no
 * ACL names. */
int hidden_topics_probe(struct admin *a, bool *out)
{
    const struct kp_describe_acls_request q = {.resource_type_filter = ACL_TOPIC,
                                               .pattern_type_filter = ACL_PATTERN_ANY,
                                               .operation = ACL_OPERATION_ANY,
                                               .permission_type = ACL_PERMISSION_ANY};
    struct kp_describe_acls_response acls;
    struct kp_metadata_response m;
    int listed = admin_call(a, KP_API_DESCRIBE_ACLS, -1, &q, &acls);
    if (listed == 0) listed = err_of_kafka(acls.error_code);
    if (listed) acls.resources_n = 0;
    if (listed == ERR_SECURITY_DISABLED || listed == ERR_UNSUPPORTED_VERSION) listed = 0;

    struct slice *names = arena_zalloc(&a->c.arena, (size_t)acls.resources_n + 1, sizeof *names);
    names[0] = slice_cstr("*");
    for (int32_t i = 0; i < acls.resources_n; i++) names[i + 1] = acls.resources[i].resource_name;
    int rc = caller_metadata(&a->c, names, acls.resources_n + 1, &m, &a->why);
    *out = false;
    for (int32_t i = 0; rc == 0 && i < m.topics_n; i++)
        *out |= m.topics[i].error_code == KERR_TOPIC_AUTHORIZATION_FAILED;
    return rc ? rc : listed;
}
