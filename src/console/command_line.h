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
    /* If the input is a prefix and a secret, the shown command has $SECRET instead. */
    const char *secret, *secret_prefix;
};
void command_line_init(struct command_line *c, struct ask *a, const char *tool);
/* Fixed words, separated by spaces. */
void command_line_words(struct command_line *c, const char *words);
/* Adds nothing if value is NULL. */
void command_line_option(struct command_line *c, const char *option, const char *value);
/* The request's member that is named like the option; it is required. */
void command_line_number(struct command_line *c, const char *option, int64_t min);
/* moldau topics takes a regular expression, in which a.b would also match a-b. */
void command_line_topic_pattern(struct command_line *c, const char *topic);
/* What moldau drain is to empty, for its plan and for its run. */
void command_line_drained(struct command_line *c);
/* The request's topic, for which the person needs this role, and its new number of replicas. */
void command_line_factor(struct command_line *c, enum role role);
/* The cluster's registry, without a login that its URL may contain. */
void command_line_registry(struct command_line *c);
/* Returns the text, and adds it to the response. */
const char *command_line_show(const struct command_line *c);

#endif
