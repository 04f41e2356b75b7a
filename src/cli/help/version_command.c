/* moldau version. */
#include "base/version.h"
#include "cli/commands.h"
#include "options/usage.h"

#include <stdio.h>

int version_main(int argc, char **argv)
{
    struct cli_option none[] = {{0}};
    usage_parse(
        argc, argv,
        "usage: moldau version\nPrints the version of this program, and the commit that it was built from.",
        none, NULL, NULL);
    puts(version_text);
    return 0;
}
