/* Turns --source-config into a login that brokers can use. They read none of this machine's files and run no
 * programs, so files are sent along, and AWS profiles are resolved here. */
#include "mirroring/mirror_int.h"
#include "auth/jaas.h"
#include "aws/aws.h"
#include "aws/aws_profile.h"
#include "base/text.h"
#include "rk/implied_login.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#define FILE_BYTES_MAX (1 << 20)
#define IAM_MODULE "software.amazon.msk.auth.iam.IAMLoginModule"

struct login {
    struct arena *arena;
    struct kp_alter_mirror_request *request;
    const char *path;
};

/* Returns what stands for the file in the settings. */
static const char *attach(struct login *l, const char *name, const char *path)
{
    struct kp_alter_mirror_request *q = l->request;
    struct strbuf bytes = {0};
    if (q->files_n == MIRROR_FILES_MAX) cli_die("%s names more than %d files.", l->path, MIRROR_FILES_MAX);
    if (strcmp(name, "ssl.ca.location") == 0 && client_authorities_read(NULL, path, &bytes)) {
        if (!bytes.n) cli_die("%s: %s has no certificates; run `openssl rehash` on it.", l->path, path);
        if (bytes.n > FILE_BYTES_MAX) cli_die("%s: %s has too many certificates.", l->path, path);
    } else if (os_read_file(NULL, path, FILE_BYTES_MAX, &bytes))
        cli_die("%s: cannot read %s: %s", l->path, path, os_why());
    q->files[q->files_n].contents = arena_slice_dup(l->arena, strbuf_slice(&bytes));
    strbuf_fini(&bytes);
    return arena_printf(l->arena, MIRROR_FILE_FORMAT, q->files_n++);
}

static void option_add(struct strbuf *out, const char *name, const char *value)
{
    strbuf_printf(out, " %s=\"", name);
    for (; *value; value++) {
        if (*value == '"' || *value == '\\' || *value == '\n') strbuf_add_char(out, '\\');
        strbuf_add_char(out, *value == '\n' ? 'n' : *value);
    }
    strbuf_add_char(out, '"');
}

/* Long-term keys are sent. Temporary ones would expire, so the brokers must then have a role of their own. */
static void aws_keys_add(const struct login *l, const char *profile, struct strbuf *out)
{
    struct aws_profiles files;
    struct aws_key key = {0};
    struct strbuf why = {0};
    const char *in_use = profile ? profile : getenv("AWS_ACCESS_KEY_ID") ? NULL : aws_profile_default();
    aws_profiles_read(NULL, &files);
    char *process = in_use ? aws_profile_get(&files, in_use, "credential_process") : NULL;
    aws_profiles_fini(&files);
    if (process)
        cli_die("%s: AWS profile %s uses credential_process, and brokers run no programs. Use a profile with "
                "long-term keys, or give the brokers a role.",
                l->path, in_use);
    int rc = aws_credentials_find(NULL, &(struct aws_wish){.profile = profile}, &key, &why);
    if (profile && (rc || key.token))
        cli_die("%s: %s", l->path,
                rc ? strbuf_cstr(&why)
                   : "the AWS profile has temporary credentials, which would expire. Use long-term keys with "
                     "awsRoleArn, or give the brokers a role.");
    if (rc || key.token) fprintf(stderr, "The brokers will log in with their own AWS credentials.\n");
    else {
        fprintf(stderr, "The brokers will log in with the AWS access key %s.\n", key.id);
        option_add(out, "awsRoleAccessKeyId", key.id);
        option_add(out, "awsRoleSecretAccessKey", key.secret);
    }
    aws_credentials_fini(&key);
    strbuf_fini(&why);
}

static const char *jaas_for_brokers(struct login *l, const char *text, bool aws)
{
    struct strbuf out = {0};
    struct jaas j = {0};
    if (jaas_read(slice_cstr(text), &j, &out)) cli_die("%s: %s", l->path, strbuf_cstr(&out));
    strbuf_printf(&out, "%s required", j.module);
    for (int i = 0; i < j.options_n; i++) {
        const struct jaas_option *o = &j.options[i];
        if (strcmp(o->name, "awsProfileName") == 0) continue;
        option_add(&out, o->name,
                   mirror_names_file(slice_cstr(o->name)) ? attach(l, o->name, o->value) : o->value);
    }
    if (aws && !jaas_option(&j, "awsRoleAccessKeyId"))
        aws_keys_add(l, jaas_option(&j, "awsProfileName"), &out);
    const char *result = arena_printf(l->arena, "%s;", out.s);
    strbuf_fini(&out);
    jaas_fini(&j);
    return result;
}

static bool uses_aws(const struct properties *p)
{
    const char *mechanism = properties_get(p, "sasl.mechanism"),
               *handler = properties_get(p, "sasl.login.callback.handler.class");
    return (mechanism && strcmp(mechanism, "AWS_MSK_IAM") == 0) ||
           (handler && strstr(handler, "IAMOAuthBearer"));
}

static void aws_complete(struct properties *p, const char *source)
{
    struct slice list = slice_cstr(source), server = {0};
    if (!properties_get(p, "sasl.jaas.config"))
        properties_set(p, "sasl.jaas.config", IAM_MODULE " required;");
    if (properties_get(p, CLIENT_SECURITY_REGION) || !text_take_name(&list, &server)) return;
    struct slice name = text_take_until(&server, ':');
    char *host = xstrndup(name.p, name.n), *region = aws_region_find(NULL, host, NULL);
    if (region) properties_set(p, CLIENT_SECURITY_REGION, region);
    free(region);
    free(host);
}

/* The brokers have another environment, so the authorities that this one names are sent along. */
static void trust_complete(struct properties *p)
{
    const char *protocol = properties_get(p, "security.protocol"), *file = getenv("SSL_CERT_FILE");
    if (!file || !*file || !protocol ||
        (strcasecmp(protocol, "SSL") != 0 && strcasecmp(protocol, "SASL_SSL") != 0))
        return;
    for (int i = 0; i < p->n; i++)
        if (strncmp(p->names[i], "ssl.truststore.", 15) == 0 || strncmp(p->names[i], "ssl.ca.", 7) == 0)
            return;
    fprintf(stderr, "The brokers will trust the certificates in %s, which SSL_CERT_FILE names.\n", file);
    properties_set(p, "ssl.truststore.type", "PEM");
    properties_set(p, "ssl.truststore.location", file);
}

static bool concerns_login(const char *name)
{
    return strncmp(name, "ssl.", 4) == 0 || strncmp(name, "sasl.", 5) == 0 ||
           strcmp(name, "security.protocol") == 0 || strcmp(name, CLIENT_SECURITY_VERIFY) == 0 ||
           strcmp(name, CLIENT_SECURITY_REGION) == 0;
}

void mirror_login_read(struct arena *a, const char *path, const char *source,
                       struct kp_alter_mirror_request *q)
{
    struct login l = {a, q, path};
    struct properties p = {0};
    struct strbuf why = {0};
    if (properties_file(&p, path, &why)) cli_die("%s", strbuf_cstr(&why));
    int given = p.n;
    if (implied_login_add(&p, &why)) cli_die("%s", strbuf_cstr(&why));
    if (p.n > given && !properties_get(&p, "sasl.kerberos.keytab"))
        fprintf(stderr, "The brokers will use the login of the JAAS file in KAFKA_OPTS.\n");
    if (!properties_get(&p, "sasl.mechanism") && properties_get(&p, "sasl.mechanisms"))
        properties_set(&p, "sasl.mechanism", properties_get(&p, "sasl.mechanisms"));
    bool aws = uses_aws(&p);
    if (aws) aws_complete(&p, source);
    trust_complete(&p);
    q->settings = arena_zalloc(a, (size_t)p.n, sizeof *q->settings);
    q->settings_n = 0;
    q->files = arena_zalloc(a, MIRROR_FILES_MAX, sizeof *q->files);
    for (int i = 0; i < p.n; i++) {
        const char *name = p.names[i], *value = p.values[i];
        if (value != properties_get(&p, name) || strncmp(name, "config.providers", 16) == 0) continue;
        if (strcmp(name, "ssl.ca.location") == 0 && strcmp(value, "probe") == 0) continue;
        if (!concerns_login(name)) {
            fprintf(stderr, "%s: a mirror does not use %s.\n", path, name);
            continue;
        }
        if (strcmp(name, "sasl.jaas.config") == 0) value = jaas_for_brokers(&l, value, aws);
        else if (mirror_names_file(slice_cstr(name))) value = attach(&l, name, value);
        if (strlen(value) > KP_STRING_BYTES_MAX)
            cli_die("%s: %s is too long; put it into a file.", path, name);
        q->settings[q->settings_n++] = (struct kp_alter_mirror_request_setting){
            arena_slice_dup(a, slice_cstr(name)), arena_slice_dup(a, slice_cstr(value))};
    }
    properties_free(&p);
    strbuf_fini(&why);
}
