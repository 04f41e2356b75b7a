/* The web console (docs/CONSOLE.md). */
#ifndef MOLDAU_CONSOLE_H
#define MOLDAU_CONSOLE_H

#include "console/setup.h"

/* Serves until SIGTERM or SIGINT, and prints its URL once it listens. The running program must have moldau's
 * commands, because the console runs it for actions. */
int console_run(const struct setup *setup, struct strbuf *why) MUST_USE;

#endif
