#include "server/guarded.h"
#include "controller/stored.h"
#include "ctl/denial.h"

int guarded_check(const struct access *a, struct strbuf *why)
{
    if (!access_is_unenforced(a)) return 0;
    if (access_list(a)->by_id.n)
        strbuf_add_cstr(
            why, "the cluster has ACLs, which this node would not enforce: add " ACCESS_AUTHORIZER_LINE
                 " and the cluster's super.users to its file. To switch authorization off, first remove "
                 "the ACLs with `moldau acl clear`, while this node and the controllers run with those "
                 "lines and allow.everyone.if.no.acl.found=true");
    else
        strbuf_add_cstr(why,
                        "the cluster denies what no ACL allows, but this node would admit everyone: "
                        "add " ACCESS_AUTHORIZER_LINE " and the cluster's super.users to its file. To switch "
                        "authorization off, first restart each node with those lines and "
                        "allow.everyone.if.no.acl.found=true");
    return ERR_INVALID_CONFIG;
}

struct guarded_scan {
    struct access access;
    struct image nodes; /* only their registrations */
};

static int guarded_note(void *arg, struct slice value, int64_t offset, int control)
{
    struct guarded_scan *x = arg;
    (void)offset;
    if (control >= 0) return 0;
    access_note_stored(&x->access, NULL, value);
    denial_note(&x->nodes, value);
    return 0;
}

int guarded_check_stored(struct os *os, const struct conf *c, const struct node *node, struct strbuf *why)
{
    struct guarded_scan x;
    struct strbuf dir = {0};
    access_init(&x.access, c, 0);
    image_init(&x.nodes);
    strbuf_printf(&dir, "%s/__cluster_metadata-0", node->meta_dir);
    if (!x.access.on) (void)stored_scan(os, dir.s, &x, guarded_note);
    access_follow_nodes(&x.access, &x.nodes, node->id, c->is_broker);

    int rc = guarded_check(&x.access, why);
    strbuf_fini(&dir);
    image_fini(&x.nodes);
    access_fini(&x.access);
    return rc;
}
