/* A node's settings beyond what conf can do without I/O: placeholders, settings stored in the metadata log,
 * and the log lines about settings that have no effect. */
#ifndef MOLDAU_SERVER_SETTINGS_H
#define MOLDAU_SERVER_SETTINGS_H

#include "broker/broker.h"

/* conf_resolve with the configured providers. warnings may be NULL. Blocks. */
int settings_resolve(struct os *os, struct conf *c, struct strbuf *warnings, struct strbuf *errors) MUST_USE;
/* The same, but a placeholder that fails keeps the value that it had in an earlier call with `known`. */
struct placeholders;
int settings_resolve_again(struct os *os, struct conf *c, struct placeholders *known,
                           struct strbuf *errors) MUST_USE;
/* Calls found with each file or directory that a placeholder of the file refers to, and with the providers'
 * allowed.paths. */
void settings_provider_paths(const struct conf *c, void *arg,
                             void (*found)(void *arg, const char *path, bool is_dir));

/* Initializes out with the settings that the node's certificates and logins start from: those of c, and above
 * them those that were set for this node at run time. If the latter cannot all be used, it logs that and
 * fills in `damage`, which must be zeroed. Blocks, and changes no file. */
struct secure_damage;
void settings_for_start(struct os *os, const struct conf *c, struct conf *out, struct secure_damage *damage);

/* Loads the certificates, keys and logins of the listeners and of the connections to other nodes, and
 * discards them. Blocks. */
int settings_try_security(struct os *os, const struct conf *c, struct strbuf *warnings,
                          struct strbuf *why) MUST_USE;
/* Fails, and names the command that corrects it, if settings_for_start would find damage. The settings of c
 * have passed settings_try_security. Blocks. */
int settings_check_stored(struct os *os, const struct conf *c, struct strbuf *why) MUST_USE;

/* Logs the settings of the file that have no effect. */
void settings_log_file(const struct conf *c);
/* Logs the stored settings that cannot be honoured. */
void settings_log_stored(const struct broker *b);

#endif
