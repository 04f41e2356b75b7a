/* moldau.sandbox: the broker gives up what it does not need of the file system, before its first thread. */
#ifndef MOLDAU_SANDBOX_H
#define MOLDAU_SANDBOX_H

#include "base/strbuf.h"
#include "conf/conf.h"

/* Makes the log directories that are missing, which afterwards nobody could. ERR_INVALID_CONFIG with why:
 * the setting says always, and the kernel cannot. */
int sandbox_enter(const struct conf *c, struct strbuf *why) MUST_USE;

#endif
