#include "access/access.h"
#include "auth/policy.h"
#include "base/props.h"
#include "ctl/denial.h"
#include "kp/access_control_entry_record.h"
#include "kp/remove_access_control_entry_record.h"

#include <stdlib.h>

#define ID_BYTES 16 /* both kinds of record begin with the entry's id */

static bool ends_with(const char *s, const char *tail)
{
    size_t n = strlen(s), m = strlen(tail);
    return n >= m && strcmp(s + n - m, tail) == 0;
}

const char *access_cluster_arn(const struct conf *c)
{
    const char *arn = conf_str(c, CONF_MOLDAU_IAM_CLUSTER_ARN);
    return arn && *arn ? arn : NULL;
}

int access_check(const struct conf *c, struct strbuf *why)
{
    const char *name = conf_str(c, CONF_AUTHORIZER_CLASS_NAME),
               *open = conf_extra(c, "allow.everyone.if.no.acl.found"), *users = conf_extra(c, "super.users");
    if (*name && !ends_with(name, ".StandardAuthorizer") && !ends_with(name, ".AclAuthorizer"))
        strbuf_printf(why,
                      "authorizer.class.name: %s cannot be loaded; this broker supports only "
                      "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                      name);
    else if (access_cluster_arn(c) && !policy_cluster_arn_is_valid(access_cluster_arn(c)))
        strbuf_printf(
            why,
            "moldau.iam.cluster.arn: %s is not of the form arn:aws:kafka:REGION:ACCOUNT:cluster/NAME/UUID",
            access_cluster_arn(c));
    else if (open && !java_says(open, "true") && !java_says(open, "false"))
        strbuf_printf(why, "allow.everyone.if.no.acl.found: %s is neither true nor false", open);
    else
        for (const char *s = users; s && *s && !why->n;) {
            size_t n = strcspn(s, ";"), from = strspn(s, " ");
            if (from < n && !memchr(s + from, ':', n - from))
                strbuf_printf(why, "super.users: %.*s has no type; write User:%.*s", (int)(n - from),
                              s + from, (int)(n - from), s + from);
            s += n + (s[n] == ';');
        }
    return why->n ? ERR_INVALID_CONFIG : 0;
}

static void list_init_from(struct acls *list, const struct conf *c, uint64_t seed)
{
    acls_init(list, seed);
    acls_super_users(list, conf_extra(c, "super.users"));
    list->allow_unlisted = java_says(conf_extra(c, "allow.everyone.if.no.acl.found"), "true");
}

void access_init(struct access *a, const struct conf *c, uint64_t seed)
{
    a->on = *conf_str(c, CONF_AUTHORIZER_CLASS_NAME) != 0;
    a->has_stored = a->must_deny = false;
    list_init_from(&a->acls, c, seed);
    list_init_from(&a->stored, c, seed);
}
void access_fini(struct access *a)
{
    acls_fini(&a->acls);
    acls_fini(&a->stored);
}

int access_read(struct arena *a, struct slice record, struct acl *out)
{
    struct kp_reader in = kp_reader_of(record);
    struct kp_access_control_entry_record r;
    (void)kp_read_uvarint(&in), (void)kp_read_uvarint(&in);
    int16_t version = (int16_t)kp_read_uvarint(&in);
    int rc = kp_access_control_entry_record_read(&in, a, version, &r);
    if (rc) return rc;
    *out = (struct acl){r.resource_type, r.pattern_type, r.operation, r.permission_type,
                        r.resource_name, r.principal,    r.host};
    return 0;
}

static void list_update(struct acls *list, struct slice id, struct slice record)
{
    struct acl_id key;
    struct acl e;
    struct arena mem;
    ASSERT(id.n == sizeof key.b);
    memcpy(key.b, id.p, sizeof key.b);
    arena_init(&mem);
    if (record.n && access_read(&mem, record, &e) == 0) acls_put(list, &key, &e);
    else acls_drop(list, &key);
    arena_fini(&mem);
}

void access_changed(struct access *a, const struct image *im, struct slice id)
{
    const struct image_fact *f = image_fact(im, IMAGE_ACL, id);
    list_update(&a->acls, id, f ? image_fact_record(f) : (struct slice){0});
}

void access_note_stored(struct access *a, const struct image *im, struct slice record)
{
    struct kp_reader in = kp_reader_of(record);
    (void)kp_read_uvarint(&in);
    uint32_t type = kp_read_uvarint(&in);
    (void)kp_read_uvarint(&in);
    bool adds = type == KP_ACCESS_CONTROL_ENTRY_RECORD_KEY;
    if ((!adds && type != KP_REMOVE_ACCESS_CONTROL_ENTRY_RECORD_KEY) || kp_left(&in) < ID_BYTES) return;

    int n = 0;
    struct image_fact **facts = a->has_stored || !im ? NULL : image_facts(im, IMAGE_ACL, &n);
    for (int i = 0; i < n; i++)
        list_update(&a->stored, slice_of(facts[i]->bytes, facts[i]->key_n), image_fact_record(facts[i]));
    free(facts);

    list_update(&a->stored, slice_of(in.p, ID_BYTES), adds ? record : (struct slice){0});
    a->has_stored = true;
}

void access_forget_stored(struct access *a)
{
    if (!a->has_stored) return;
    a->has_stored = false;
    acls_fini(&a->stored);
    acls_init(&a->stored, 0);
}

void access_follow_nodes(struct access *a, const struct image *im, int32_t node_id, bool is_broker)
{
    a->must_deny = !a->on && denial_binds(im, node_id, is_broker);
}

const struct acls *access_list(const struct access *a)
{
    return a->has_stored ? &a->stored : &a->acls;
}
