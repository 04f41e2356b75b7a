/* moldau.scram.users: the SCRAM users that a node's file lists, as the container image writes them. A start
 * applies the entries that have changed since this node last applied the list, and leaves the others alone,
 * because an administrator may have changed those users since. */
#ifndef MOLDAU_SERVER_SCRAM_USERS_H
#define MOLDAU_SERVER_SCRAM_USERS_H

#include "broker/broker.h"

struct scram_users;

/* Returns ERR_INVALID_CONFIG, with a sentence that quotes no password, if the list is malformed. */
int scram_users_check(const struct conf *c, struct strbuf *why) MUST_USE;
/* Finds the changes. Call it before the metadata log is opened. *out is NULL if the setting is not set.
 * Blocks. */
int scram_users_open(struct os *os, const struct conf *c, const char *meta_dir, struct scram_users **out,
                     struct strbuf *why) MUST_USE;
/* Has the controller make the changes, for as long as that takes, and on a broker waits until its image has
 * them. Then calls done on shard 0; `applied` is false after a refusal, which has been logged. Call it once,
 * and on a broker only when its image is current. */
void scram_users_apply(struct scram_users *u, struct broker *zero, void (*done)(void *arg, bool applied),
                       void *arg);
/* After the loops have ended. NULL is allowed. */
void scram_users_free(struct scram_users *u);

#endif
