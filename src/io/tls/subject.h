/* The name of a certificate's owner, as the ends of a connection call him. */
#ifndef MOLDAU_SUBJECT_H
#define MOLDAU_SUBJECT_H

#include "base/strbuf.h"
#include "tls/openssl.h"

/* As Java's X500Principal.getName() writes it, which is what Apache Kafka's principals are made of: RFC 2253,
 * where only CN, C, L, ST, STREET, O, OU, DC and UID have names; others are numbers with their value in
 * hexadecimal. */
void subject_name(const struct openssl *o, X509 *x, struct strbuf *out);
/* As OpenSSL writes it, which older releases took: emailAddress=ann@example.org. */
void subject_old_name(const struct openssl *o, X509 *x, struct strbuf *out);

#endif
