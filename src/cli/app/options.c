#include "app/options.h"

void options_default(struct properties *p, const char *name, const char *value)
{
    if (!properties_get(p, name)) properties_set(p, name, value);
}

void options_bootstrap(struct properties *p, const struct cli_option *o)
{
    const char *given = cli_value(o, "bootstrap-server");
    if (given) properties_set(p, "bootstrap.servers", given);
    else options_default(p, "bootstrap.servers", "localhost:9092");
}
