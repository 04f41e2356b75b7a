/* The commit mark says how far a voter's metadata log was both synced and committed. No leader truncates such
 * records, so a log that ends below the mark is damaged, whichever program has run on it since.
 *
 * The file lies outside the log's directory, so that it outlives it. It is not synced: an old or torn mark
 * only promises less.
 *
 * A sole voter keeps its mark in another file, because the first one also says that other voters have the
 * log. */
#ifndef MOLDAU_CONTROLLER_COMMIT_MARK_H
#define MOLDAU_CONTROLLER_COMMIT_MARK_H

#include "broker/broker.h"
#include "raft/raft.h"

#define COMMIT_MARK_FILE "metadata-commit-mark"
#define COMMIT_MARK_SOLE_FILE "metadata-sole-commit-mark"

/* Returns {0, 0} if there is no valid mark of this cluster. Blocks. */
struct raft_point commit_mark_read(struct os *os, const struct node *node, const char *name);
/* Opens the file if *fd is negative. The caller closes it. */
int commit_mark_write(struct os *os, const struct node *node, const char *name, int *fd,
                      struct raft_point mark) MUST_USE;
/* Durably raises the mark to the end of a log that is about to be set aside. Its last records may not be
 * committed, but then a later epoch passes the mark. Blocks. */
int commit_mark_raise(struct os *os, const struct node *node, struct raft_point end) MUST_USE;

#endif
