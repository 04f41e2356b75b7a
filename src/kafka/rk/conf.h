/* Java client properties for librdkafka: names, values and defaults that the two spell differently. */
#ifndef MOLDAU_RK_CONF_H
#define MOLDAU_RK_CONF_H

#include "rk/properties.h"

#include <librdkafka/rdkafka.h>

/* A configuration from properties in the order given. Java-only names (serializers, metric reporters, key
 * stores in a format of Java's own, ...) are skipped; a name nobody knows is skipped, too, and told to
 * `unknown`. ERR_INVALID_CONFIG with a sentence in why for values that cannot be used. *out is the caller's
 * unless an error is returned. */
int rk_conf_new(const struct properties *p, bool producer, void (*unknown)(void *arg, const char *name),
                void *arg, rd_kafka_conf_t **out, struct strbuf *why) MUST_USE;
/* rd_kafka_new for such a configuration: a login that needs a new token now and then gets it without anybody
 * polling the client. A producer fails if another cluster takes over its address. */
rd_kafka_t *rk_client_new(rd_kafka_type_t type, rd_kafka_conf_t *conf, char *error, size_t error_n);
/* For error callbacks: the code to act on. librdkafka reports a connection that breaks during the SASL
 * handshake, as it does when a broker restarts, as a refused login. */
int rk_error_code(int err, const char *reason);
/* Bytes that a producer's queue may hold. A value that is larger never fits, and librdkafka would have its
 * sender wait for room for ever. */
int64_t rk_queue_bytes(rd_kafka_t *rk);
/* Whether a name is Java's alone and skipped. */
bool rk_conf_drops(const char *name);

#endif
