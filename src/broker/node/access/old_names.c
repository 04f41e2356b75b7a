#include "access/old_names.h"
#include "base/logline.h"
#include "kp/client_quota_record.h"

#include <ctype.h>
#include <stdlib.h>

#define SHOWN 3

struct found {
    int n;
    struct strbuf names;
};

/* Whether some part begins with a word that RFC 2253 does not have, such as emailAddress. */
static bool is_old(struct slice name)
{
    static const char *const known[] = {"CN", "C", "L", "ST", "STREET", "O", "OU", "DC", "UID"};
    bool begins = true, named = false;
    for (size_t i = 0, from = 0; i < name.n; i++) {
        uint8_t c = name.p[i];
        if (c == '\\') i++;
        else if (c == ',' || c == '+') begins = true, from = i + 1;
        else if (c == '=' && begins) {
            struct slice type = slice_of(name.p + from, i - from);
            bool fits = type.n && isdigit(type.p[0]);
            for (size_t k = 0; k < NELEMS(known) && !fits; k++) fits = slice_eq_cstr(type, known[k]);
            if (!fits && type.n && isalpha(type.p[0])) named = true;
            begins = false;
        }
    }
    return named;
}

static void look(struct found *f, struct slice name)
{
    if (!is_old(name)) return;
    if (f->n++ < SHOWN)
        strbuf_printf(&f->names, "%sUser:%.*s", f->n > 1 ? "; " : "", (int)name.n, (const char *)name.p);
}

static bool look_at_acl(void *arg, const struct acl_id *id, const struct acl *e)
{
    (void)id;
    if (e->principal.n > 5 && memcmp(e->principal.p, "User:", 5) == 0)
        look(arg, slice_of(e->principal.p + 5, e->principal.n - 5));
    return true;
}

void old_names_tell(const struct access *access, const struct image *image)
{
    struct found f = {0};
    struct arena a;
    int n;
    const struct acl any = {.resource = ACL_RESOURCE_ANY,
                            .pattern = ACL_PATTERN_ANY,
                            .operation = ACL_OPERATION_ANY,
                            .permission = ACL_PERMISSION_ANY};
    arena_init(&a);
    strbuf_init(&f.names);
    acls_each(&access->acls, &any, look_at_acl, &f);
    for (int i = 0; i < access->acls.super_users_n; i++) {
        const char *user = access->acls.super_users[i];
        if (strncmp(user, "User:", 5) == 0) look(&f, slice_cstr(user + 5));
    }
    struct image_fact **quotas = image_facts(image, IMAGE_QUOTA, &n);
    for (int i = 0; i < n; i++) {
        struct kp_client_quota_record q;
        if (image_quota_read(&a, quotas[i], &q)) continue;
        for (int32_t k = 0; k < q.entity_n; k++)
            if (slice_eq_cstr(q.entity[k].entity_type, "user")) look(&f, q.entity[k].entity_name);
    }
    free(quotas);
    if (f.n)
        logline(LOG_WARN, "access",
                "%d ACLs, quotas or super users spell certificate names differently from Apache Kafka: %s%s; "
                "they still apply here, and the audit log shows the portable names",
                f.n, strbuf_cstr(&f.names), f.n > SHOWN ? "; …" : "");
    strbuf_fini(&f.names);
    arena_fini(&a);
}
