/* Settings from environment variables, as the container images of Apache, Confluent and Bitnami name them. */
#ifndef MOLDAU_CONF_ENV_H
#define MOLDAU_CONF_ENV_H

#include "base/strbuf.h"

/* The KAFKA_ and then the KAFKA_CFG_ variables of env, as a server.properties. A variable that names no
 * setting is left out, with a line in warnings, or in errors if it resembles a guard (conf_guard.h). */
void conf_print_env(char *const *env, struct strbuf *out, struct strbuf *warnings, struct strbuf *errors);
/* Appends the variable for a setting whose name has no underscores or dashes. */
void conf_env_spell(struct strbuf *out, const char *prefix, const char *name);
/* Prints a properties file as lines of NAME=VALUE in UTF-8, without comments, so that a script can search
 * them. Returns ERR_FORMAT with "LINE: sentence" in why. */
int conf_print_file(struct slice file, struct strbuf *out, struct strbuf *why) MUST_USE;

#endif
