/* Signature Version 4, whatever it is that is signed. */
#ifndef MOLDAU_AWS_SIGN_H
#define MOLDAU_AWS_SIGN_H

#include "aws/aws.h"
#include "tls/openssl.h"

#define AWS_SKEW_MS 300000 /* of the clocks of both sides */

/* Undoes percent_add. False: an escape is malformed. */
bool aws_url_decode(struct slice in, struct strbuf *out);
/* SHA-256 in hexadecimal. */
void aws_digest(const struct openssl *o, struct slice s, char out[65]);
/* yyyyMMddTHHmmssZ; -1: it is none. */
int64_t aws_time(struct slice s);

/* KEYID/yyyyMMdd/REGION/SERVICE/aws4_request; the slices point into it. */
struct aws_scope {
    struct slice id, all, date, region, service, end; /* all: but for the id */
};
/* False: it is none of this service and this time. */
bool aws_scope_read(struct slice credential, struct slice date, const char *service, struct aws_scope *s);

#define AWS_ALGORITHM_NAME "AWS4-HMAC-SHA256"
#define AWS_DATE_BYTES 17
void aws_date(int64_t ms, char out[AWS_DATE_BYTES]);

struct aws_header {
    struct slice name; /* in lower case */
    const char *value;
};
/* What a signature covers. The path and the query are as they are sent. */
struct aws_message {
    const char *method;
    struct slice path, query;
    const struct aws_header *headers; /* sorted by name */
    size_t headers_n;
    const char *payload; /* the body's aws_digest, or UNSIGNED-PAYLOAD */
    struct slice date;
};
/* Computes the signature in hexadecimal. Returns false if the query is malformed or has too many parameters.
 */
bool aws_signature(const struct openssl *o, const struct aws_message *m, const struct aws_scope *s,
                   const char *secret, char out[65]) MUST_USE;
/* Appends the value of a request's Authorization header. Returns false as aws_signature does. */
bool aws_authorization_add(const struct openssl *o, const struct aws_message *m, const char *key_id,
                           const char *secret, const char *region, const char *service,
                           struct strbuf *out) MUST_USE;

#endif
