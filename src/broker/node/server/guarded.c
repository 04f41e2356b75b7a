#include "server/guarded.h"
#include "controller/stored.h"

int guarded_check(const struct access *a, struct strbuf *why)
{
    if (!access_is_unenforced(a)) return 0;
    strbuf_add_cstr(why,
                    "the cluster has ACLs, which this node would not enforce: add " ACCESS_AUTHORIZER_LINE
                    " and the cluster's super.users to its file. To switch authorization off, first remove "
                    "the ACLs with `moldau acl clear`, while this node and the controllers run with those "
                    "lines and allow.everyone.if.no.acl.found=true");
    return ERR_INVALID_CONFIG;
}

static int guarded_note(void *access, struct slice value, int64_t offset, int control)
{
    (void)offset;
    if (control < 0) access_note_stored(access, NULL, value);
    return 0;
}

int guarded_check_stored(struct os *os, const struct conf *c, const char *meta_dir, struct strbuf *why)
{
    struct access a;
    struct strbuf dir = {0};
    access_init(&a, c, 0);
    strbuf_printf(&dir, "%s/__cluster_metadata-0", meta_dir);
    if (!a.on) (void)stored_scan(os, dir.s, &a, guarded_note);

    int rc = guarded_check(&a, why);
    strbuf_fini(&dir);
    access_fini(&a);
    return rc;
}
