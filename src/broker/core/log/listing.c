#include "log/listing.h"

static int listing_add(void *arg, const char *name, bool is_dir)
{
    struct log_listing *l = arg;
    if (!is_dir) strbuf_add(&l->names, name, strlen(name) + 1);
    return 0;
}

int log_listing_read(struct os *os, const char *dir, struct log_listing *l)
{
    strbuf_reset(&l->names);
    int rc = os_list_dir(os, dir, listing_add, l);
    l->missing = rc == ERR_NOENT;
    return l->missing ? 0 : rc;
}

int log_listing_visit(const struct log_listing *l, os_dir_cb *cb, void *arg)
{
    int rc = 0;
    for (size_t at = 0; rc == 0 && at < l->names.n; at += strlen(l->names.s + at) + 1)
        rc = cb(arg, l->names.s + at, false);
    return rc;
}

void log_listing_fini(struct log_listing *l)
{
    strbuf_fini(&l->names);
}
