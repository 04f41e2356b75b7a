#include "api/loggers.h"
#include "base/err.h"
#include "base/logline.h"

#define DYNAMIC_BROKER_LOGGER 6 /* the source, in Kafka's numbers */

static const char *const names[] = {"DEBUG", "INFO", "WARN", "ERROR", "FATAL"};

void loggers_describe(void *ctx, conf_describe_cb *cb)
{
    struct conf_entry e = {.name = "root",
                           .value = slice_cstr(names[logline_level()]),
                           .source = (enum conf_source)DYNAMIC_BROKER_LOGGER,
                           .type = CONF_TYPE_STRING,
                           .doc = "The minimum severity of messages in the broker's log."};
    cb(ctx, &e);
}

int loggers_alter(struct slice name, struct slice value, bool apply, const char *who, struct strbuf *why)
{
    if (!slice_eq_cstr(name, "root")) {
        strbuf_printf(why, "There is no logger %.*s; the only logger is root", (int)name.n,
                      (const char *)name.p);
        return ERR_INVALID_CONFIG;
    }
    if (!value.p) {
        strbuf_add_cstr(why, "Removing the log level of the root logger is not allowed");
        return ERR_INVALID_REQUEST;
    }
    enum log_level level = logline_level_of(value);
    if (level != LOG_NONE) {
        if (!apply || level == logline_level()) return 0;
        enum log_level old = logline_level();
        logline_set_level(LOG_INFO);
        logline(LOG_INFO, "change", "%s changed the log level from %s to %s", who, names[old], names[level]);
        logline_set_level(level);
        logline(LOG_ERROR, "server", "the log level is now %.*s", (int)value.n, (const char *)value.p);
        return 0;
    }
    strbuf_printf(
        why,
        "Cannot set the log level of root to %.*s: it must be one of DEBUG, INFO, WARN, ERROR, FATAL, TRACE",
        (int)value.n, (const char *)value.p);
    return ERR_INVALID_CONFIG;
}
