/* Profiles as AWS's tools keep them: [NAME] of the credentials file together with [profile NAME] of the
 * configuration file, whose settings yield to those of the former. */
#ifndef MOLDAU_AWS_PROFILE_H
#define MOLDAU_AWS_PROFILE_H

#include "base/strbuf.h"
#include "os/os.h"

struct aws_profiles {
    struct strbuf credentials, config;
    struct strbuf credentials_path, config_path;
};
/* A file that is not there is empty. */
void aws_profiles_read(struct os *os, struct aws_profiles *p);
void aws_profiles_fini(struct aws_profiles *p);
/* Returns false if a section's header is not closed, so that its keys would count for the section before. */
bool aws_profiles_check(const struct aws_profiles *p, struct strbuf *why);
bool aws_profile_exists(const struct aws_profiles *p, const char *profile);
/* Whether its key is in the credentials file. */
bool aws_profile_has_shared_key(const struct aws_profiles *p, const char *profile);
/* On the heap; NULL: it has no such setting. */
char *aws_profile_get(const struct aws_profiles *p, const char *profile, const char *setting);
/* Calls cb with the setting's value in every profile. */
typedef void aws_value_cb(void *arg, const char *value);
void aws_profiles_each(const struct aws_profiles *p, const char *setting, aws_value_cb *cb, void *arg);
/* As aws_profile_get, of [sso-session NAME]. */
char *aws_session_get(const struct aws_profiles *p, const char *session, const char *setting);
/* The URL that the environment or the profile gives a service, such as "s3", in the AWS CLI's order. It is on
 * the heap, or NULL. */
char *aws_profile_endpoint(const struct aws_profiles *p, const char *profile, const char *service);
/* The same for the path of the certificates to trust. */
char *aws_profile_ca_bundle(const struct aws_profiles *p, const char *profile);
/* Whether the user asks for the endpoints that also have IPv6 addresses. */
bool aws_profile_wants_dual_stack(const struct aws_profiles *p, const char *profile);
/* Returns false, with why, if the user asks for FIPS endpoints, whose names a service must be given. */
bool aws_profile_allows_default_endpoint(const struct aws_profiles *p, const char *profile,
                                         const char *service, struct strbuf *why);
/* Returns NULL if the environment variable is unset or empty. */
const char *aws_variable(const char *name);
/* AWS_PROFILE, AWS_DEFAULT_PROFILE, or "default". */
const char *aws_profile_default(void);

#endif
