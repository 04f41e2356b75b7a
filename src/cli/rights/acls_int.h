/* Private to moldau acls and moldau acl. */
#ifndef MOLDAU_ACLS_INT_H
#define MOLDAU_ACLS_INT_H

#include "auth/acl_words.h"
#include "cli/tools.h"
#include "kp/delete_acls.h"
#include "kp/describe_acls.h"

/* The options that name resources; cluster has no name. */
struct acl_kind {
    const char *option;
    enum acl_resource type;
};
extern const struct acl_kind acl_kinds[6];
/* name, principal: NULL is any. */
int acls_describe(struct admin *a, int type, const char *name, int pattern, const char *principal,
                  struct kp_describe_acls_response *resp) MUST_USE;
/* Warns of the resources that a removal has opened to everybody, by taking their last ACL. */
void acls_opened_warn(struct admin *a, const struct kp_delete_acls_response *removal);
/* Runs `moldau acl clear` with its parsed options, and returns the exit code. */
int acl_clear(const struct cli_option *options);

#endif
