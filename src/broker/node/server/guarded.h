/* Keeps a node without an authorizer out of a cluster that has ACLs; access/access.h has the rules. */
#ifndef MOLDAU_SERVER_GUARDED_H
#define MOLDAU_SERVER_GUARDED_H

#include "access/access.h"
#include "os/os.h"

/* Returns ERR_INVALID_CONFIG, with the line to add in why, if the node would not enforce the ACLs of a. */
int guarded_check(const struct access *a, struct strbuf *why) MUST_USE;
/* The same for the metadata log in meta_dir, which it only reads. Blocks. */
int guarded_check_stored(struct os *os, const struct conf *c, const char *meta_dir,
                         struct strbuf *why) MUST_USE;

#endif
