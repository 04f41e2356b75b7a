/* Credentials that a server gives: AWS's Security Token Service, its single sign-on, a container's and a
 * machine's own. All block, with short limits. */
#ifndef MOLDAU_AWS_ASK_H
#define MOLDAU_AWS_ASK_H

#include "aws/aws.h"
#include "aws/aws_profile.h"

struct aws_ask {
    const char *method; /* GET, PUT or POST */
    const char *url;
    const char *header[3]; /* "Name: value", or NULL */
    bool near;             /* it is on this machine or beside it: no proxy, and no long wait */
    bool optional;         /* aws_ask_service returns ERR_NOENT if no server responds */
    bool *unsupported;     /* if set, receives whether a server was there but did not take the request */
    /* Signs the request for this service; NULL: it is not signed. */
    const struct aws_key *key;
    const char *service, *region;
    const char *form;         /* the body of a POST */
    struct slice trust;       /* certificates in PEM; empty: the system's */
    long connect_ms, read_ms; /* 0: the defaults */
};
/* The answer's body; ERR_IO with why, which names no secret, or ERR_BUSY if the status is a transient one. */
int aws_ask(const struct aws_ask *q, struct strbuf *body, struct strbuf *why) MUST_USE;

/* One search for credentials. The functions that take it return AWS_PASSING or ERR_INVALID_CONFIG, and
 * explain that in `why`. */
struct aws_search {
    struct os *os;
    struct aws_profiles files;
    const char *profile; /* whose endpoints and certificates apply */
    int64_t timeout_ms;
    struct strbuf *why;
};
/* Makes one attempt, without the cache. Returns ERR_NOENT if it finds no source. Release out in any case. */
int aws_chain_search(struct os *os, const struct aws_wish *w, struct aws_key *out,
                     struct strbuf *why) MUST_USE;
/* Like aws_ask, for a service of AWS. */
int aws_ask_service(const struct aws_search *s, const struct aws_ask *q, struct strbuf *body) MUST_USE;
/* Appends the service's configured endpoint, or else https://HOST.REGION.DOMAIN, without a final slash. */
int aws_service_url(const struct aws_search *s, const char *service, const char *host, const char *region,
                    struct strbuf *out) MUST_USE;
/* Appends the token of single sign-on for the name of a session, or for a start URL. */
int aws_sso_token(const struct aws_search *s, const char *name, const char *region,
                  struct strbuf *out) MUST_USE;
/* Reads a file without its final white space. Returns ERR_INVALID_CONFIG also if it is missing. */
int aws_token_read(struct os *os, const char *path, struct strbuf *out, struct strbuf *why) MUST_USE;
/* Returns the milliseconds of a time such as 2026-01-31T12:00:00+01:00, or 0 for NULL and other texts. */
int64_t aws_expiration(const char *text);

/* AssumeRole with a key, or, with web_token, AssumeRoleWithWebIdentity. */
struct aws_role {
    const char *arn, *session, *external_id, *region; /* NULL: not given */
    const char *web_token;
};
int aws_assume_role(const struct aws_search *s, const struct aws_role *r, const struct aws_key *by,
                    struct aws_key *out) MUST_USE;
/* ECS and EKS; ERR_NOENT: no variable names such a server. */
int aws_ask_container(const struct aws_search *s, struct aws_key *out) MUST_USE;
/* EC2; ERR_NOENT: the service is disabled or absent, or the instance has no role. */
int aws_ask_instance(const struct aws_search *s, struct aws_key *out) MUST_USE;
/* A document with AccessKeyId, SecretAccessKey, Token or SessionToken, Expiration. */
int aws_read_document(struct slice text, struct aws_key *out, struct strbuf *why) MUST_USE;

#endif
