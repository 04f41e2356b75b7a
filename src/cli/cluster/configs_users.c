#include "cluster/configs_int.h"
#include "base/text.h"
#include "auth/sasl.h"
#include "kp/alter_user_scram_credentials.h"
#include "kp/describe_user_scram_credentials.h"

#include <stdio.h>
#include <stdlib.h>

#define ITERATIONS 4096

/* ---- describe ---- */
int configs_users_describe(struct admin *a, const char *name, json_t *json)
{
    struct kp_describe_user_scram_credentials_request req;
    struct kp_describe_user_scram_credentials_request_user_name one = {.name = slice_cstr(name)};
    struct kp_describe_user_scram_credentials_response resp;
    kp_describe_user_scram_credentials_request_init(&req);
    if (name) req.users = &one;
    req.users_n = name ? 1 : -1;
    int rc = admin_call(a, KP_API_DESCRIBE_USER_SCRAM_CREDENTIALS, -1, &req, &resp);
    if (rc == 0 && resp.error_code) rc = admin_fail_code(a, resp.error_code, resp.error_message);
    for (int32_t i = 0; rc == 0 && i < resp.results_n; i++) {
        const struct kp_describe_user_scram_credentials_response_result *r = &resp.results[i];
        if (r->error_code == KERR_RESOURCE_NOT_FOUND) continue; /* a user without credentials */
        if (r->error_code) return admin_fail_code(a, r->error_code, r->error_message);
        for (int32_t k = 0; json && k < r->credential_infos_n; k++)
            report_add(json, "{s:o, s:s, s:i}", "user", report_text(r->user), "mechanism",
                       r->credential_infos[k].mechanism == 1 ? "SCRAM-SHA-256" : "SCRAM-SHA-512",
                       "iterations", r->credential_infos[k].iterations);
        if (json) continue;
        printf("SCRAM credential configs for user-principal '%.*s' are ", SHOWN(r->user));
        for (int32_t k = 0; k < r->credential_infos_n; k++)
            printf("%sSCRAM-SHA-%s=iterations=%d", k ? ", " : "",
                   r->credential_infos[k].mechanism == 1 ? "256" : "512", r->credential_infos[k].iterations);
        printf("\n");
    }
    return rc;
}

/* ---- alter ---- */
static int8_t mechanism_of(const char *name)
{
    return strcmp(name, "SCRAM-SHA-256") == 0 ? 1 : strcmp(name, "SCRAM-SHA-512") == 0 ? 2 : 0;
}
/* iterations=8192,password=secret: the password is all the rest, commas included. */
static int credential(struct admin *a, const struct openssl *o, const char *user, const struct change *c,
                      struct kp_alter_user_scram_credentials_request_scram_credential_upsertion *u)
{
    const char *text = c->value, *password;
    int64_t iterations = ITERATIONS;
    if (strncmp(text, "iterations=", 11) == 0) {
        const char *end = text + 11;
        iterations = text_take_i64(&end, 0);
        if (iterations == -1) iterations = ITERATIONS;
        if (end == text + 11 || *end != ',') iterations = -1;
        text = *end == ',' ? end + 1 : end;
    }
    if (iterations < 0 || iterations > INT32_MAX || strncmp(text, "password=", 9) != 0)
        return admin_fail(a, "java.lang.IllegalArgumentException",
                          "Invalid credential property %s: write %s=[iterations=8192,password=…]", c->name,
                          c->name);
    password = text + 9;
    bool is_256 = mechanism_of(c->name) == 1;
    int n = is_256 ? 32 : 64;
    uint8_t *bytes = arena_alloc(&a->c.arena, 24 + 64);
    os_entropy(NULL, bytes, 24);
    if (!*password)
        return admin_fail(a, "java.lang.IllegalArgumentException", "The password of %s is empty", user);
    o->PKCS5_PBKDF2_HMAC(password, (int)strlen(password), bytes, 24, (int)iterations,
                         is_256 ? o->EVP_sha256() : o->EVP_sha512(), n, bytes + 24);
    *u = (struct kp_alter_user_scram_credentials_request_scram_credential_upsertion){
        .name = slice_cstr(user),
        .mechanism = mechanism_of(c->name),
        .iterations = (int32_t)iterations,
        .salt = slice_of(bytes, 24),
        .salted_password = slice_of(bytes + 24, (size_t)n)};
    return 0;
}
int configs_users_alter(struct admin *a, const char *name, const struct change *v, int n)
{
    struct kp_alter_user_scram_credentials_request req;
    struct kp_alter_user_scram_credentials_response resp;
    struct openssl o;
    kp_alter_user_scram_credentials_request_init(&req);
    req.deletions = arena_zalloc(&a->c.arena, (size_t)n, sizeof *req.deletions);
    req.upsertions = arena_zalloc(&a->c.arena, (size_t)n, sizeof *req.upsertions);
    int rc = openssl_load(&o, &a->why);
    for (int i = 0; i < n && rc == 0; i++) {
        if (v[i].value) rc = credential(a, &o, name, &v[i], &req.upsertions[req.upsertions_n++]);
        else
            req.deletions[req.deletions_n++] =
                (struct kp_alter_user_scram_credentials_request_scram_credential_deletion){
                    .name = slice_cstr(name), .mechanism = mechanism_of(v[i].name)};
    }
    if (rc == 0) rc = admin_call(a, KP_API_ALTER_USER_SCRAM_CREDENTIALS, -1, &req, &resp);
    for (int32_t i = 0; i < req.upsertions_n; i++)
        explicit_bzero((void *)(uintptr_t)req.upsertions[i].salted_password.p,
                       req.upsertions[i].salted_password.n);
    for (int32_t i = 0; rc == 0 && i < resp.results_n; i++)
        if (resp.results[i].error_code)
            rc = admin_fail_code(a, resp.results[i].error_code, resp.results[i].error_message);
    return rc;
}
