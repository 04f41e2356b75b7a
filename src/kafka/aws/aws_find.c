/* Credentials and region as AWS's SDKs find them on the machine where a program runs. */
#include "aws/aws_ask.h"
#include "base/percent.h"
#include "aws/aws_profile.h"
#include "libs/jansson.h"
#include "os/blocking.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

#define DEPTH_MAX 5            /* of profiles that name each other */
#define OUTPUT_BYTES_MAX 65536 /* of credential_process */

static char *copy(const char *s)
{
    return s && *s ? xstrdup(s) : NULL;
}
static void take(struct aws_key *out, char *id, char *secret, char *token)
{
    *out = (struct aws_key){.id = id, .secret = secret, .token = token};
}
void aws_credentials_fini(struct aws_key *k)
{
    if (k->secret) explicit_bzero(k->secret, strlen(k->secret));
    free(k->id);
    free(k->secret);
    free(k->token);
    *k = (struct aws_key){0};
}

/* ---- profiles ---- */
static int of_profile(struct aws_search *s, const char *name, int depth, struct aws_key *out);
static char *get(const struct aws_search *s, const char *profile, const char *setting)
{
    return aws_profile_get(&s->files, profile, setting);
}

static int of_web_identity(struct aws_search *s, const char *file, const char *role, const char *session,
                           struct aws_key *out)
{
    struct strbuf token;
    char *region = aws_region_find(s->os, "", s->profile);
    strbuf_init(&token);
    const struct aws_role r = {
        .arn = role, .session = session, .region = region, .web_token = strbuf_cstr(&token)};
    int rc = aws_token_read(s->os, file, &token, s->why);
    struct aws_role now = r;
    now.web_token = strbuf_cstr(&token);
    if (rc == 0) rc = aws_assume_role(s, &now, NULL, out);
    if (token.n) explicit_bzero(token.s, token.n);
    strbuf_fini(&token);
    free(region);
    return rc;
}

/* Whose key may take the profile's role. */
static int source_of(struct aws_search *s, const char *profile, int depth, struct aws_key *out)
{
    char *source = get(s, profile, "source_profile"), *kind = get(s, profile, "credential_source");
    int rc = ERR_INVALID_CONFIG;
    if (source) rc = of_profile(s, source, depth + 1, out);
    else if (kind && strcmp(kind, "EcsContainer") == 0) rc = aws_ask_container(s, out);
    else if (kind && strcmp(kind, "Ec2InstanceMetadata") == 0) rc = aws_ask_instance(s, out);
    else if (kind && strcmp(kind, "Environment") == 0 && aws_variable("AWS_ACCESS_KEY_ID") &&
             aws_variable("AWS_SECRET_ACCESS_KEY")) {
        take(out, copy(getenv("AWS_ACCESS_KEY_ID")), copy(getenv("AWS_SECRET_ACCESS_KEY")),
             copy(getenv("AWS_SESSION_TOKEN")));
        rc = 0;
    } else
        strbuf_printf(s->why,
                      "profile %s has a role_arn but no credentials to assume it with (source_profile)",
                      profile);
    if (rc == ERR_NOENT && !s->why->n)
        strbuf_printf(s->why, "the credential_source of profile %s is not available", profile);
    free(source);
    free(kind);
    return rc == ERR_NOENT ? ERR_INVALID_CONFIG : rc; /* no other identity may stand in for the role */
}
static int of_role(struct aws_search *s, const char *profile, const char *role, int depth,
                   struct aws_key *out)
{
    struct aws_key by = {0};
    char *session = get(s, profile, "role_session_name"), *external = get(s, profile, "external_id"),
         *region = get(s, profile, "region");
    const struct aws_role r = {.arn = role, .session = session, .external_id = external, .region = region};
    int rc = source_of(s, profile, depth, &by);
    if (rc == 0) rc = aws_assume_role(s, &r, &by, out);
    aws_credentials_fini(&by);
    free(session);
    free(external);
    free(region);
    return rc;
}

static int read_role_credentials(struct strbuf *body, struct aws_key *out, struct strbuf *why)
{
    json_t *root = jansson_read(strbuf_slice(body), why);
    const json_t *c = root ? json_object_get(root, "roleCredentials") : NULL;
    const json_t *id = c ? json_object_get(c, "accessKeyId") : NULL,
                 *secret = c ? json_object_get(c, "secretAccessKey") : NULL,
                 *token = c ? json_object_get(c, "sessionToken") : NULL,
                 *until = c ? json_object_get(c, "expiration") : NULL;
    if (json_is_string(id) && json_is_string(secret)) {
        take(out, copy(json_string_value(id)), copy(json_string_value(secret)),
             json_is_string(token) ? copy(json_string_value(token)) : NULL);
        out->expires_ms = json_is_integer(until) ? json_integer_value(until) : 0;
    }
    json_decref(root);
    if (out->id && out->secret) return 0;
    if (!why->n) strbuf_add_cstr(why, "single sign-on returned no key");
    return AWS_PASSING;
}
static int of_sso(struct aws_search *s, const char *profile, struct aws_key *out)
{
    char *session = get(s, profile, "sso_session"), *account = get(s, profile, "sso_account_id"),
         *role = get(s, profile, "sso_role_name"),
         *start = session ? aws_session_get(&s->files, session, "sso_start_url")
                          : get(s, profile, "sso_start_url"),
         *region =
             session ? aws_session_get(&s->files, session, "sso_region") : get(s, profile, "sso_region");
    struct strbuf url, header, body;
    int rc = ERR_INVALID_CONFIG;
    strbuf_init(&url);
    strbuf_init(&header);
    strbuf_init(&body);
    strbuf_add_cstr(&header, "x-amz-sso_bearer_token: ");
    if (!account || !role || !region || !start)
        strbuf_printf(s->why, "profile %s lacks sso_account_id, sso_role_name, sso_region or sso_start_url",
                      profile);
    else rc = aws_sso_token(s, session ? session : start, region, &header);
    if (rc == 0) rc = aws_service_url(s, "sso", "portal.sso", region, &url);
    if (rc == 0) {
        strbuf_add_cstr(&url, "/federation/credentials?role_name=");
        percent_add(&url, slice_cstr(role));
        strbuf_printf(&url, "&account_id=%s", account);
        const struct aws_ask q = {.method = "GET", .url = url.s, .header = {header.s}};
        rc = aws_ask_service(s, &q, &body);
        if (rc == 0) rc = read_role_credentials(&body, out, s->why);
    }
    explicit_bzero(header.s, header.n);
    if (body.n) explicit_bzero(body.s, body.n);
    strbuf_fini(&url);
    strbuf_fini(&header);
    strbuf_fini(&body);
    free(session), free(account), free(role), free(start), free(region);
    return rc;
}

static int of_process(struct aws_search *s, const char *command, struct aws_key *out)
{
    struct strbuf text;
    strbuf_init(&text);
    int rc = os_output(command, OUTPUT_BYTES_MAX, &text);
    if (rc) strbuf_add_cstr(s->why, "credential_process failed");
    else rc = aws_read_document(strbuf_slice(&text), out, s->why);
    if (text.n) explicit_bzero(text.s, text.n);
    strbuf_fini(&text);
    return rc ? ERR_INVALID_CONFIG : 0;
}

/* Whether a profile without a key still names a login. The search must not go on to another identity. */
static bool names_a_login(struct aws_search *s, const char *name)
{
    static const char *const settings[] = {"sso_role_name", "web_identity_token_file", "login_session"};
    bool found = false;
    for (size_t i = 0; i < NELEMS(settings); i++) {
        char *value = get(s, name, settings[i]);
        found |= value != NULL;
        free(value);
    }
    return found;
}

static int of_profile(struct aws_search *s, const char *name, int depth, struct aws_key *out)
{
    char *role = get(s, name, "role_arn"), *web = get(s, name, "web_identity_token_file"),
         *sso = get(s, name, "sso_account_id"), *id = get(s, name, "aws_access_key_id"),
         *secret = get(s, name, "aws_secret_access_key"), *process = get(s, name, "credential_process");
    char *session = get(s, name, "role_session_name"), *source = get(s, name, "source_profile");
    int rc = ERR_NOENT;
    /* A profile may be its own source: its keys take its role. */
    bool itself = depth && role && source && strcmp(source, name) == 0;
    if (depth > DEPTH_MAX) strbuf_printf(s->why, "profiles refer to each other in a cycle: %s", name);
    else if (role && web) rc = of_web_identity(s, web, role, session, out);
    else if (role && !itself) rc = of_role(s, name, role, depth, out);
    else if (sso) rc = of_sso(s, name, out);
    else if (process && !aws_profile_has_shared_key(&s->files, name)) rc = of_process(s, process, out);
    else if (id && secret) {
        take(out, copy(id), copy(secret), get(s, name, "aws_session_token"));
        rc = 0;
    } else if (id || secret) {
        strbuf_printf(s->why, "profile %s needs both aws_access_key_id and aws_secret_access_key", name);
        rc = ERR_INVALID_CONFIG;
    } else if (names_a_login(s, name)) {
        strbuf_printf(s->why, "profile %s is incomplete, or has a kind of login that is not supported", name);
        rc = ERR_INVALID_CONFIG;
    } else if (depth) strbuf_printf(s->why, "there is no profile %s with a key", name);
    if (secret) explicit_bzero(secret, strlen(secret));
    free(role), free(web), free(sso), free(id), free(secret), free(process), free(session), free(source);
    return rc;
}

/* ---- the order ---- */
static bool profile_assumes_role(struct aws_search *s)
{
    char *role = get(s, s->profile, "role_arn"), *source = get(s, s->profile, "source_profile"),
         *kind = get(s, s->profile, "credential_source");
    bool assumes = role && (source || kind);
    free(role), free(source), free(kind);
    return assumes;
}

/* As in botocore, a profile's role comes before the web identity that EKS gives every pod. */
static int of_environment(struct aws_search *s, struct aws_key *out)
{
    const char *id = getenv("AWS_ACCESS_KEY_ID"), *secret = getenv("AWS_SECRET_ACCESS_KEY"),
               *web = aws_variable("AWS_WEB_IDENTITY_TOKEN_FILE"), *role = aws_variable("AWS_ROLE_ARN");
    if (id && *id && secret && *secret) {
        take(out, copy(id), copy(secret), copy(getenv("AWS_SESSION_TOKEN")));
        return 0;
    }
    if ((id && *id) || (web && !role)) {
        strbuf_add_cstr(s->why, id && *id ? "AWS_ACCESS_KEY_ID is set without AWS_SECRET_ACCESS_KEY"
                                          : "AWS_WEB_IDENTITY_TOKEN_FILE is set without AWS_ROLE_ARN");
        return ERR_INVALID_CONFIG;
    }
    if (!web || profile_assumes_role(s)) return ERR_NOENT;
    return of_web_identity(s, web, role, getenv("AWS_ROLE_SESSION_NAME"), out);
}
/* ERR_NOENT: there is nothing to be found there; other errors end the search, as something is there and
 * wrong. */
static int of_chain(struct aws_search *s, const char *profile, struct aws_key *out)
{
    int rc = profile ? ERR_NOENT : of_environment(s, out);
    if (rc == ERR_NOENT && !aws_profiles_check(&s->files, s->why)) return ERR_INVALID_CONFIG;
    if (rc == ERR_NOENT) rc = of_profile(s, profile ? profile : aws_profile_default(), 0, out);
    if (rc == ERR_NOENT && !profile && strcmp(s->profile, "default") != 0 &&
        !aws_profile_exists(&s->files, s->profile)) {
        strbuf_printf(s->why, "%s is set, but the credentials file has no section [%s]",
                      aws_variable("AWS_PROFILE") ? "AWS_PROFILE" : "AWS_DEFAULT_PROFILE", s->profile);
        return ERR_INVALID_CONFIG;
    }
    if (rc == ERR_NOENT && !profile) rc = aws_ask_container(s, out);
    if (rc == ERR_NOENT && !profile) rc = aws_ask_instance(s, out);
    if (rc == ERR_NOENT && s->why->n) strbuf_add_cstr(s->why, ", so ");
    if (rc == ERR_NOENT)
        strbuf_printf(
            s->why,
            "there are no AWS credentials: AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY are not set, %s has "
            "no section [%s] with a key, and no container or EC2 instance credentials are available",
            getenv("AWS_SHARED_CREDENTIALS_FILE") ? getenv("AWS_SHARED_CREDENTIALS_FILE")
                                                  : "~/.aws/credentials",
            profile ? profile : aws_profile_default());
    return rc;
}

int aws_chain_search(struct os *os, const struct aws_wish *w, struct aws_key *out, struct strbuf *why)
{
    struct aws_search s = {.os = os,
                           .profile = w->profile ? w->profile : aws_profile_default(),
                           .timeout_ms = w->timeout_ms,
                           .why = why};
    struct aws_key by = {0};
    int rc = 0;
    aws_profiles_read(os, &s.files);
    if (w->key_id && w->secret) take(&by, copy(w->key_id), copy(w->secret), copy(w->token));
    else rc = of_chain(&s, w->profile, &by);
    if (rc == 0 && w->role_arn) {
        const struct aws_role r = {.arn = w->role_arn,
                                   .session = w->role_session,
                                   .external_id = w->role_external_id,
                                   .region = w->sts_region};
        rc = aws_assume_role(&s, &r, &by, out);
        aws_credentials_fini(&by);
    } else *out = by;
    aws_profiles_fini(&s.files);
    return rc;
}

/* b-1.name.x.c2.kafka.REGION.amazonaws.com, and the like */
char *aws_region_find(struct os *os, const char *host, const char *profile)
{
    const char *region = getenv("AWS_REGION"), *end = strstr(host, ".amazonaws.com"), *from = end;
    if (!region || !*region) region = getenv("AWS_DEFAULT_REGION");
    while (from && from > host && from[-1] != '.') from--;
    if (from && (end == from || !isdigit((unsigned char)end[-1]) || strncmp(from, "compute", 7) == 0))
        from = NULL; /* as in PrivateLink's and EC2's names */
    if (from || (region && *region)) return from ? xstrndup(from, (size_t)(end - from)) : xstrdup(region);
    struct aws_profiles files;
    aws_profiles_read(os, &files);
    char *found = aws_profile_get(&files, profile ? profile : aws_profile_default(), "region");
    aws_profiles_fini(&files);
    struct strbuf why = {0};
    int rc = found ? 0 : aws_instance_region(&found, &why);
    strbuf_fini(&why);
    return rc ? NULL : found;
}
