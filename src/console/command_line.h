/* A moldau command for a request's cluster: as arguments to run without a shell, and as text to paste into
 * one. */
#ifndef MOLDAU_COMMAND_LINE_H
#define MOLDAU_COMMAND_LINE_H

#include "console/console_int.h"

struct command_line {
    struct ask *ask; /* everything lies in its arena */
    char **argv;     /* ends with NULL */
    size_t n, cap;
    const char *input; /* may be NULL */
};
void command_line_init(struct command_line *c, struct ask *a, const char *tool);
/* Fixed words, separated by spaces. */
void command_line_words(struct command_line *c, const char *words);
/* Adds nothing if value is NULL. */
void command_line_option(struct command_line *c, const char *option, const char *value);
/* The cluster's registry, without a login that its URL may contain. */
void command_line_registry(struct command_line *c);
/* Returns the text, and adds it to the response. */
const char *command_line_show(const struct command_line *c);

#endif
