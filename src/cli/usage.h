/* Option checks that exit with code 2, so that a script can tell a wrong command line from a failure. The
 * commands that use cli.h or args.h directly exit with 1 for both. */
#ifndef MOLDAU_USAGE_H
#define MOLDAU_USAGE_H

#include "cli/cli.h"

#define USAGE_VALUE(name, help)                                                                              \
    {                                                                                                        \
        name, true, help, NULL, 0                                                                            \
    }
#define USAGE_FLAG(name, help)                                                                               \
    {                                                                                                        \
        name, false, help, NULL, 0                                                                           \
    }

/* Like cli_parse, but an option may be abbreviated to any unique prefix, as in Kafka's tools. */
void usage_parse(int argc, char **argv, const char *usage, struct cli_option *options, char ***rest,
                 int *rest_n);
_Noreturn void usage_error(const char *fmt, ...) PRINTF_LIKE(1, 2);

#endif
