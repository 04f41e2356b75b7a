/* The names of the files in a partition's directory, read once for everything that opens it. Listing a
 * directory costs as much as opening three of its files. */
#ifndef MOLDAU_LOG_LISTING_H
#define MOLDAU_LOG_LISTING_H

#include "base/strbuf.h"
#include "os/os.h"

/* Zero it before the first use. */
struct log_listing {
    struct strbuf names; /* each is followed by a zero byte */
    bool missing;        /* the directory does not exist */
};

/* Replaces the contents of l. A missing directory is no error. Blocks. */
int log_listing_read(struct os *os, const char *dir, struct log_listing *l) MUST_USE;
/* Calls cb for each file until it returns an error. Subdirectories are left out. */
int log_listing_visit(const struct log_listing *l, os_dir_cb *cb, void *arg) MUST_USE;
void log_listing_fini(struct log_listing *l);

#endif
