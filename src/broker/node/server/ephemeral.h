/* moldau server --ephemeral: brokers for tests, which leave nothing behind (docs/FIXTURES.md). */
#ifndef MOLDAU_EPHEMERAL_H
#define MOLDAU_EPHEMERAL_H

#include "conf/conf.h"

#define EPHEMERAL_BROKERS_MAX 9
#define ADVANCE_MS_MAX (INT64_C(50) * 365 * 86400000) /* deadlines in nanoseconds must not overflow */

/* Runs until a stop signal arrives, the parent process exits or a broker fails; returns the exit code.
 * given holds the user's settings, before conf_finish. temp_dir may be NULL. */
int ephemeral_run(const struct conf *given, int brokers, const char *temp_dir, bool control);
/* Gives a single broker the same defaults, before conf_finish. Unless c names log directories, creates a
 * temporary one, which the caller removes. */
int ephemeral_defaults(struct conf *c, struct strbuf *made_dir, struct strbuf *why) MUST_USE;

#endif
