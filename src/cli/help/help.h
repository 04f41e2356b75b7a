/* A command's options and subcommands, for manual pages and completion. The option tables are local to their
 * commands and spread over three programs, so they are read through --help, which prints them. */
#ifndef MOLDAU_HELP_H
#define MOLDAU_HELP_H

#include "base/arena.h"

struct help_item {
    const char *name;  /* of an option: with its dashes */
    const char *value; /* its placeholder; NULL if it takes no value */
    char letter;       /* the short option, or 0 */
    const char *text;
    struct help_item *next;
};
struct help {
    const char *synopsis, *description; /* whole lines; may be empty */
    struct help_item *options, *commands;
};
/* command and subcommand may be NULL. They must be names from the parent's help, never the user's text. */
struct help help_read(struct arena *a, const char *command, const char *subcommand);
/* Finds an item by its name or as -LETTER; NULL if there is none. */
const struct help_item *help_find(const struct help_item *list, const char *word);
/* "kafka-topics.sh" for "topics"; NULL if Kafka has no such script. */
const char *help_script_name(struct arena *a, const char *command);

#endif
