/* The security settings of listeners whose meaning depends on more than their own line. */
#ifndef MOLDAU_SERVER_LISTENER_SETTINGS_H
#define MOLDAU_SERVER_LISTENER_SETTINGS_H

#include "conf/conf.h"

/* Appends listener.name.LISTENER.MECHANISM.SETTING, in the lower case that it needs. mechanism may be NULL.
 */
void listener_setting_name(struct strbuf *out, const char *listener, const char *mechanism, enum conf_id id);
/* As in Apache Kafka, ssl.client.auth applies to a SASL_SSL listener only with its prefix (KIP-684). */
const char *listener_client_auth(const struct conf *c, const char *listener);
/* As conf_listener_str. But a key or trust store is either a file or PEM text, so if the listener has one
 * form with its own prefix, the node's setting for the other form is NULL. */
const char *listener_setting(const struct conf *c, const char *listener, const char *mechanism,
                             enum conf_id id);

/* Takes each sasl.jaas.config that is not set from the JAAS file of KAFKA_OPTS. Call it after conf_finish.
 * It fails if a setting that Apache Kafka ignores overrides the file. Blocks. */
int listeners_take_jaas_file(struct conf *c, struct strbuf *warnings, struct strbuf *errors) MUST_USE;
/* Appends a line for each setting that does less than it seems to. */
void listeners_warn(const struct conf *c, struct strbuf *warnings);
/* The same for one name, which may have a listener's prefix. running: it was set after the start. */
void listener_setting_warn(const struct conf *c, const char *name, bool running, struct strbuf *warnings);
/* Whether the listener's sasl.enabled.mechanisms has this one. */
bool listener_enables(const struct conf *c, const char *listener, const char *mechanism);
/* Whether OAUTHBEARER is enabled with nothing to check tokens against, but the listener is of use without it.
 * It then runs and refuses every token. */
bool listener_skips_tokens(const struct conf *c, const char *listener);
/* Appends the ways to make OAUTHBEARER work. */
void listener_advise_tokens(struct strbuf *out, const char *listener);

#endif
