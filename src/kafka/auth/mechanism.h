/* SASL's mechanisms and SCRAM's credentials. Widely included headers use this one rather than sasl.h, which
 * brings in OpenSSL's headers: those take longer to parse than most files take to compile. */
#ifndef MOLDAU_MECHANISM_H
#define MOLDAU_MECHANISM_H

#include "base/base.h"

enum sasl_mechanism {
    SASL_PLAIN,
    SASL_SCRAM_SHA_256,
    SASL_SCRAM_SHA_512,
    SASL_AWS_MSK_IAM,
    SASL_OAUTHBEARER,
    SASL_GSSAPI,
    SASL_MECHANISMS_N,
};
const char *sasl_mechanism_name(enum sasl_mechanism m);
int sasl_mechanism_find(struct slice name); /* -1: none */

/* The credential with which a client has logged in, without its secret. */
struct sasl_proof {
    enum sasl_mechanism mechanism;
    char *id;                  /* of an access key or a delegation token; otherwise NULL */
    uint64_t signer;           /* the fingerprint of the key that signed a JSON Web Token; otherwise 0 */
    char *user_agent;          /* of a request that an access key signed; otherwise NULL */
};
void sasl_proof_fini(struct sasl_proof *p);

/* A SCRAM credential as the metadata has it; the slices are borrowed. */
struct scram_credential {
    struct slice salt, stored_key, server_key;
    int32_t iterations;
    /* Of a delegation token: "User:alice", who logs in by it, and its end. */
    struct slice owner;
    int64_t expires_ms;
};

#endif
