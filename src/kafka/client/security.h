/* How a client encrypts its connections and logs in, from the settings of Java's clients: security.protocol,
 * ssl.*, sasl.*. docs/CLIENT-SECURITY.md lists them.
 *
 * Credentials change while a program runs, so each new connection asks for the current ones: files are read
 * again if they have changed, and tokens and tickets are renewed when they are due. That work is done on the
 * pool, by one thread at a time, so any number of clients and shards can use one client_security. */
#ifndef MOLDAU_SECURITY_H
#define MOLDAU_SECURITY_H

#include "auth/settings.h"
#include "tls/tls.h"

/* A refused handshake ends a call as a refused login does, but has these words in its reason. */
#define CLIENT_TLS_FAILED "TLS failed: "

/* librdkafka's names: a certificate and its key in PEM files of their own. */
#define CLIENT_SECURITY_CHAIN_FILE "ssl.certificate.location"
#define CLIENT_SECURITY_KEY_FILE "ssl.key.location"

/* The region of an Amazon MSK cluster whose name does not tell it; ours, too. */
#define CLIENT_SECURITY_REGION "moldau.aws.region"

struct client_security;
struct login_conf;
/* Checks the settings and reads the files that they name; blocks. *out is NULL for PLAINTEXT. Returns
 * ERR_INVALID_CONFIG with why. */
int client_security_new(struct os *os, settings_cb *get, const void *arg, struct client_security **out,
                        struct strbuf *why) MUST_USE;
/* Its two steps. The first asks no server. The second looks for AWS credentials if the login needs them, and
 * may return AWS_PASSING; call it before the first connection. s may be NULL, and stays usable after a
 * failure. */
int client_security_load(struct os *os, settings_cb *get, const void *arg, struct client_security **out,
                         struct strbuf *why) MUST_USE;
int client_security_probe(const struct client_security *s, struct os *os, struct strbuf *why) MUST_USE;
void client_security_free(struct client_security *s);
/* Whether these settings would use the AWS credentials of this process. Does not block. */
bool client_settings_use_own_aws(settings_cb *get, const void *arg);

/* Appends the certificates in a directory that `openssl rehash` has prepared. Returns false if dir cannot be
 * listed. Blocks. */
bool client_authorities_read(struct os *os, const char *dir, struct strbuf *pem);

/* Has later connections use these settings; any thread, and it does not block. Settings that cannot be used,
 * or that have another security.protocol, are logged and ignored. s may be NULL. */
void client_security_update(struct client_security *s, settings_cb *get, const void *arg);

/* Reads the settings in a file, and passes them to take. Blocks. */
typedef int client_file_cb(const char *path, void (*take)(void *to, const struct setting_source *from),
                           void *to, struct strbuf *why);
/* Has later connections use the values that change in this file, from which the settings came. Call it before
 * the first connection; blocks. s may be NULL. */
void client_security_follow(struct client_security *s, const char *path, client_file_cb *read);

/* ---- for one connection; these block, and return ERR_BUSY while another thread is at work ---- */
bool client_security_has_tls(const struct client_security *s);
bool client_security_has_login(const struct client_security *s);
/* *out is held for the caller. */
int client_security_tls(struct client_security *s, struct os *os, int64_t now_ms,
                        struct tls_context **out) MUST_USE;
/* Prepares a login at this host. The caller frees *out with login_conf_fini. */
int client_security_login(struct client_security *s, struct os *os, int64_t now_ms, const char *host,
                          struct login_conf *out, struct strbuf *why) MUST_USE;
/* Reports a refused login, so that the next one gets a new token or ticket. Does not block. */
void client_security_refused(struct client_security *s);
/* Keeps s for a job that may outlive its owner; client_security_free releases it. */
struct client_security *client_security_hold(struct client_security *s);

#endif
