/* Arguments for the table of actions.c. The name of the action's topic or group is not used. */
#ifndef MOLDAU_CONSOLE_EDITING_H
#define MOLDAU_CONSOLE_EDITING_H

#include "console/command_line.h"
#include "conf/conf.h"

/* The page shows times and sizes with units, so it takes them, too. Other text is left to the broker. */
const char *setting_value(struct ask *a, const char *name, const char *value);
/* Refuses a value that no broker takes. The ranges of numbers differ between versions, so they are left to
 * the broker, like an unknown setting. d and value may be NULL. */
void setting_check(struct ask *a, const struct conf_def *d, const char *value);
/* A NULL value restores the default. */
void with_setting_value(struct command_line *c, const char *name, const char *value);
/* The request's "throttle", if it has one, in the units of a quota. */
void with_throttle(struct command_line *c);

void with_broker_setting(struct command_line *c, const char *unused);
void with_acl(struct command_line *c, const char *unused);
void with_new_acl(struct command_line *c, const char *unused);
void with_password(struct command_line *c, const char *unused);
void without_password(struct command_line *c, const char *unused);
void with_quota(struct command_line *c, const char *unused);

#endif
