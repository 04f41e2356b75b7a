/* Logins by SASL, seen from the client: PLAIN, SCRAM-SHA-256 and -512, AWS_MSK_IAM. No I/O and no clock of
 * its own. */
#ifndef MOLDAU_LOGIN_H
#define MOLDAU_LOGIN_H

#include "auth/sasl.h"

struct login_conf {
    enum sasl_mechanism mechanism;
    bool by_token;               /* user and password are a delegation token's id and HMAC (SCRAM) */
    const char *user, *password; /* of AWS_MSK_IAM: the access key and its secret */
    const char *token;           /* AWS's session token; NULL: none */
    const char *region;          /* of AWS */
};
struct login_run;
/* host: the server as it was dialled. conf must outlive it. */
struct login_run *login_run_new(const struct openssl *o, const struct login_conf *conf, const char *host);
void login_run_free(struct login_run *l);
/* What to send next, to out; in: what the server answered, empty at first. 0, or ERR_* with why: the server
 * is not who it says, or speaks something else. */
int login_run_step(struct login_run *l, const struct sasl_world *w, struct slice in, struct strbuf *out,
                   struct strbuf *why) MUST_USE;
/* The server has to say no more. */
bool login_run_over(const struct login_run *l);

#endif
