/* GSSAPI (RFC 4752): logins by Kerberos tickets. MIT's library is loaded when a listener offers them; it
 * reads the keytab at each login, so new keys need no restart. */
#ifndef MOLDAU_KERBEROS_H
#define MOLDAU_KERBEROS_H

#include "base/err.h"
#include "base/strbuf.h"

struct kerberos;
struct kerberos_conf {
    const char *keytab; /* NULL: the library's own */
    const char *
        principal; /* "kafka/broker.example.com@EXAMPLE.COM", whose tickets are taken; NULL: any of service */
    const char *service; /* "kafka"; NULL: any in the keytab */
    const char *rules;   /* as in local_names.h */
    /* The file in which the library notes what was said, so that it counts once. */
    const char *replays;
};
/* Blocks. why: one sentence. */
int kerberos_new(const struct kerberos_conf *c, struct kerberos **out, struct strbuf *why) MUST_USE;
void kerberos_free(struct kerberos *k);

#endif
