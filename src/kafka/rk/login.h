/* OAUTHBEARER and GSSAPI for librdkafka, from the settings of Java's clients. Debian's librdkafka cannot ask
 * a token endpoint, and its own way to use a keytab runs kinit and overwrites the user's tickets. */
#ifndef MOLDAU_RK_LOGIN_H
#define MOLDAU_RK_LOGIN_H

#include "rk/properties.h"

#include <librdkafka/rdkafka.h>

enum rk_login {
    RK_LOGIN_NATIVE, /* librdkafka needs no help, or p has its own settings for the mechanism */
    RK_LOGIN_IAM,
    RK_LOGIN_TOKEN,
    RK_LOGIN_KERBEROS,
};
enum rk_login rk_login_of(const struct properties *p);

/* Gets a token or a ticket once, so that a mistake is reported before anything connects. Blocks. */
int rk_login_check(const struct properties *p, enum rk_login kind, struct strbuf *why) MUST_USE;
/* Gives the client a new token, or the reason why there is none. Blocks. */
void rk_login_token(rd_kafka_t *rk, const struct properties *p);
/* Makes tickets available to the logins of the calling thread. Blocks. */
void rk_login_tickets(const struct properties *p);
/* Discards the calling thread's tickets. */
void rk_login_thread_end(void);

/* Reports that a login, whose settings were checked at the start, has no token. librdkafka asks again, and
 * rk_error_code recognizes the text as an outage. */
#define RK_TOKEN_DELAYED "none is available now: "
void rk_token_delay(rd_kafka_t *rk, const char *why);

#endif
