/* Named settings, wherever they are kept: a client's properties, or a broker's configuration. */
#ifndef MOLDAU_AUTH_SETTINGS_H
#define MOLDAU_AUTH_SETTINGS_H

#include "base/base.h"

#include <stdlib.h>

/* librdkafka's name, Java has none: "false" accepts whatever certificate the server shows. */
#define CLIENT_SECURITY_VERIFY "enable.ssl.certificate.verification"

/* Returns the value of a setting, or NULL if it is not set. */
typedef const char *settings_cb(const void *arg, const char *name);
struct setting_source {
    settings_cb *get;
    const void *arg;
};

static inline const char *settings_text(const struct setting_source *s, const char *name)
{
    return s->get(s->arg, name);
}

/* Returns otherwise if the setting is missing, or is not a number from 0 to 2^31. */
static inline double settings_number(const struct setting_source *s, const char *name, double otherwise)
{
    const char *text = settings_text(s, name);
    char *end;
    double v = text ? strtod(text, &end) : 0;
    return text && end > text && !*end && v >= 0 && v <= INT32_MAX ? v : otherwise;
}

#endif
