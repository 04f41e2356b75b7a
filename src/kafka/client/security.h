/* How a client hides what it says and shows who it is, from the settings of Java's clients:
 * security.protocol, ssl.*, sasl.mechanism, sasl.jaas.config. docs/SECURITY.md lists them. */
#ifndef MOLDAU_SECURITY_H
#define MOLDAU_SECURITY_H

#include "auth/login.h"
#include "tls/tls.h"

/* librdkafka's name, Java has none: "false" accepts whatever certificate the server shows. */
#define CLIENT_SECURITY_VERIFY "enable.ssl.certificate.verification"

/* The region of an Amazon MSK cluster whose name does not tell it; ours, too. */
#define CLIENT_SECURITY_REGION "moldau.aws.region"

struct client_security {
    struct openssl crypto;
    struct tls_context *tls; /* NULL: the bytes are plain */
    bool sasl;
    /* Of sasl; its texts are here. With AWS_MSK_IAM user, password and token are found anew for each login,
     * by the options in jaas: they may change at any time. */
    struct login_conf login;
    char *texts[4], *jaas;
};
typedef const char *client_setting_cb(const void *arg, const char *name); /* NULL: not set */
/* Reads the files that the settings name; blocks. *out NULL: PLAINTEXT. ERR_INVALID_CONFIG with why. */
int client_security_new(struct os *os, client_setting_cb *get, const void *arg, struct client_security **out,
                        struct strbuf *why) MUST_USE;
void client_security_free(struct client_security *s);

#endif
