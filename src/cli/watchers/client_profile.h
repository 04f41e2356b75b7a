/* How the monitor's client speaks to a cluster: Burrow's sections tls, sasl and iam, or a file of Java's
 * client properties, as the settings that client/security.h reads. */
#ifndef MOLDAU_CLIENT_PROFILE_H
#define MOLDAU_CLIENT_PROFILE_H

#include "client/security.h"
#include "lag/config.h"

/* Reads the files that it names; blocks. *out NULL: PLAINTEXT. ERR_INVALID_CONFIG with why. */
int client_profile_security(const struct lag_client_profile *p, struct client_security **out,
                            struct strbuf *why) MUST_USE;

#endif
