/* The broker's log level as a configuration resource (KIP-412): one logger, root. A change lasts until the
 * broker stops. */
#ifndef MOLDAU_LOGGERS_H
#define MOLDAU_LOGGERS_H

#include "conf/conf.h"

void loggers_describe(void *ctx, conf_describe_cb *cb);
/* value.p NULL: back to the beginning, which Kafka refuses for root. apply: false only checks. */
int loggers_alter(struct slice name, struct slice value, bool apply, const char *who,
                  struct strbuf *why) MUST_USE;

#endif
