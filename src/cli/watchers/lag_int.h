/* The other faces of `moldau lag`, beside the monitor. */
#ifndef MOLDAU_LAG_INT_H
#define MOLDAU_LAG_INT_H

#include "cli/tools.h"
#include "lag/config.h"

/* Each gives the exit code. */
int lag_explain(const struct cli_option *options, const char *group);
/* Appends the time, the group's offsets and lag, and an empty line to
 * GROUP_consumer_group_offset.log, again and again, until it is told to stop. */
int lag_record(const struct cli_option *options, const char *group);
/* A table in the terminal that goes on. */
int lag_watch(const struct cli_option *options);

/* Lines of the log go where the configuration says, from the level on that it names. */
int lag_log_begin(const struct lag_config *c, struct strbuf *why) MUST_USE;
/* Writes the pidfile if one is wanted; ERR_EXISTS if another process is running by it. */
int lag_pid_begin(const struct lag_config *c, struct strbuf *why) MUST_USE;
void lag_pid_end(const struct lag_config *c);

/* The body of a page, from host:port or http://host:port/path (default: /metrics). */
int lag_get_page(const char *where, struct strbuf *out, struct strbuf *why) MUST_USE;

#endif
