/* Signing in through an OpenID Connect provider: the authorization code flow (Core 1.0, 3.1) with PKCE (RFC
 * 7636). The browser keeps the verifier in a cookie, and state and nonce are derived from it, so a sign-in
 * that is never completed costs no memory. The provider's keys are fetched each time, so they may rotate
 * freely. */
#include "console/console_int.h"
#include "accounts/issuer.h"
#include "auth/jwt.h"
#include "base/logline.h"
#include "base/percent.h"
#include "accounts/password.h"
#include "os/blocking.h"

#include <stdio.h>
#include <stdlib.h>

#define COOKIE "-oidc"
#define FLOW_S 600

static const char *member(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));
    return text ? text : "";
}

static bool listed(const json_t *array, const char *text)
{
    for (size_t i = 0; i < json_array_size(array); i++)
        if (slice_eq_cstr(slice_cstr(json_string_value(json_array_get(array, i))), text)) return true;
    return false;
}

static const char *encoded(struct ask *a, const char *text)
{
    struct strbuf b = {0};
    percent_add(&b, slice_cstr(text));
    text = arena_strndup(&a->arena, b.s, b.n);
    strbuf_fini(&b);
    return text;
}

static const char *joined(struct ask *a, const char *url, const char *path)
{
    size_t n = strlen(url);
    return arena_printf(&a->arena, "%.*s/%s", (int)(n - (n && url[n - 1] == '/')), url, path);
}

/* ---- the provider ---- */
static const char *error_text(struct ask *a, const char *error, const char *description)
{
    struct strbuf b = {0};
    issuer_add_error(&b, error, description);
    const char *text = arena_strndup(&a->arena, b.s, b.n);
    strbuf_fini(&b);
    return text;
}

/* Does nothing if the ask has failed. */
static json_t *provider_ask(struct ask *a, const char *url, const char *form, const char *login)
{
    if (a->status) return NULL;
    struct strbuf why = {0};
    json_t *answer = issuer_request(url, a->console->setup->oidc.ca_file, form, login, &why);
    if (!answer) ask_fail(a, 502, "%s", strbuf_cstr(&why));
    strbuf_fini(&why);
    return answer;
}

static json_t *provider_discover(struct ask *a)
{
    const char *issuer = a->console->setup->oidc.issuer;
    if (!issuer) {
        ask_fail(a, 404, "no OIDC provider is configured");
        return NULL;
    }
    struct strbuf why = {0};
    json_t *provider = issuer_discover(issuer, a->console->setup->oidc.ca_file, &why);
    if (!provider) ask_fail(a, 502, "%s", strbuf_cstr(&why));
    strbuf_fini(&why);
    return provider;
}

static const char *callback_encoded(struct ask *a)
{
    return encoded(a, joined(a, a->console->setup->url, "oidc/callback"));
}

static void state_of(struct ask *a, const char *verifier, char out[TOKEN_BYTES])
{
    token_digest(arena_printf(&a->arena, "state %s", verifier), out);
}

static void redirect(struct ask *a, const char *url)
{
    a->request->status = 303;
    web_reply_header(a->request, "Location", url);
}

void oidc_start(struct ask *a)
{
    char verifier[TOKEN_BYTES], challenge[TOKEN_BYTES], state[TOKEN_BYTES];
    json_t *provider = provider_discover(a);
    const char *url = member(provider, "authorization_endpoint");
    if (!a->status) {
        token_new(verifier);
        token_digest(verifier, challenge);
        state_of(a, verifier, state);
        cookie_set(a, COOKIE, verifier, FLOW_S);
        redirect(a, arena_printf(&a->arena,
                                 "%s%cresponse_type=code&client_id=%s&redirect_uri=%s&scope=%s&state=%s&"
                                 "nonce=%s&code_challenge=%s&"
                                 "code_challenge_method=S256",
                                 url, strchr(url, '?') ? '&' : '?',
                                 encoded(a, a->console->setup->oidc.client_id), callback_encoded(a),
                                 encoded(a, a->console->setup->oidc.scopes), state, state, challenge));
    }
    json_decref(provider);
}

/* ---- the way back ---- */
/* Okta takes a client_id beside the Basic header for a second credential, and refuses the request. */
static json_t *code_redeem(struct ask *a, const json_t *provider, const char *code, const char *verifier)
{
    const struct setup_oidc *o = &a->console->setup->oidc;
    const json_t *methods = json_object_get(provider, "token_endpoint_auth_methods_supported");
    const char *id = encoded(a, o->client_id),
               *secret = o->client_secret ? encoded(a, o->client_secret) : NULL, *login = NULL,
               *form = arena_printf(&a->arena,
                                    "grant_type=authorization_code&redirect_uri=%s&code=%s&code_verifier=%s",
                                    callback_encoded(a), encoded(a, code), encoded(a, verifier));
    bool basic =
        o->auth_method ? strcmp(o->auth_method, OIDC_BASIC) == 0 : !methods || listed(methods, OIDC_BASIC);
    if (secret && basic) login = arena_printf(&a->arena, "%s:%s", id, secret);
    else
        form = arena_printf(&a->arena, "%s&client_id=%s%s%s", form, id, secret ? "&client_secret=" : "",
                            secret ? secret : "");
    return provider_ask(a, member(provider, "token_endpoint"), form, login);
}

/* Returns the claims of a token whose signature, issuer, audience and times are valid. */
static json_t *token_verify(struct ask *a, const json_t *key_set, const char *token)
{
    const struct setup_oidc *o = &a->console->setup->oidc;
    struct jwt_rules rules = {.subject_claim = "sub",
                              .scope_claim = "",
                              .issuer = (char *)o->issuer,
                              .wrong_issuer = "its iss is not the issuer in [oidc]",
                              .wrong_audience = "its aud is not the client-id in [oidc]",
                              .audiences = (char *[]){(char *)o->client_id},
                              .audiences_n = 1,
                              .skew_ms = ISSUER_SKEW_MS};
    struct openssl crypto;
    struct jwks *keys = NULL;
    struct jwt_bearer bearer = {0};
    struct strbuf why = {0};
    char *text = json_dumps(key_set, 0);
    if (openssl_load(&crypto, &why) || jwks_read(&crypto, slice_cstr(text), &keys, &why) ||
        jwt_check(&crypto, &rules, keys, slice_cstr(token), os_now_wall_ms(), &bearer, &why) != JWT_GOOD)
        ask_fail(a, 401, "the ID token is invalid: %s", strbuf_cstr(&why));
    json_t *claims = a->status ? NULL : issuer_claims(token);
    /* Another client's token can have the console among its audiences (Core 1.0, 3.1.3.7). */
    if (*member(claims, "azp") && strcmp(member(claims, "azp"), o->client_id) != 0)
        ask_fail(a, 401, "the ID token is invalid: its azp is not the client-id in [oidc]");
    jwks_put(keys);
    free(bearer.name);
    free(text);
    strbuf_fini(&why);
    return claims;
}

/* Strict providers keep addresses and groups out of the ID token (Core 1.0, 5.4). If this request fails, the
 * token's claims may still be enough. */
static void claims_complete(struct ask *a, json_t *claims, const char *url, const char *access_token)
{
    if (a->status || !*url) return;
    json_t *more = provider_ask(a, url, NULL, access_token);
    const json_t *email = json_object_get(claims, "email");
    if (!email) json_object_del(claims, "email_verified");
    else if (!json_equal(email, json_object_get(more, "email"))) json_object_del(more, "email_verified");
    if (a->status) logline(LOG_WARN, "console", "%s", strbuf_cstr(&a->why));
    else if (strcmp(member(more, "sub"), member(claims, "sub")) == 0)
        json_object_update_missing(claims, more);
    a->status = 0;
    json_decref(more);
}

static void account_add(struct person *p, const struct setup_account *account)
{
    if (account && !account->password && p->accounts_n < PERSON_ACCOUNTS_MAX)
        p->accounts[p->accounts_n++] = account;
}

/* Keycloak sends a group as its path, such as /platform or /eu/platform. */
static const struct setup_account *group_account(const struct setup *s, const char *group)
{
    const struct setup_account *account = setup_account(s->groups, s->groups_n, group);
    return account || *group != '/' ? account : setup_account(s->groups, s->groups_n, group + 1);
}

static const char *groups_trouble(const json_t *claims, const char *claim)
{
    if (json_object_get(claims, claim)) return "";
    if (json_object_get(json_object_get(claims, "_claim_names"), claim) ||
        json_object_get(claims, "hasgroups"))
        return "; the provider left the groups out because there are too many, so have it send only those of "
               "this application";
    return "; the provider did not send that claim, so check groups-claim and scopes";
}

static void person_of(struct ask *a, const json_t *claims)
{
    const struct setup *s = a->console->setup;
    const char *name = member(claims, s->oidc.name_claim);
    const json_t *groups = json_object_get(claims, s->oidc.groups_claim);
    bool vouched = issuer_vouches(claims, s->oidc.name_claim);
    snprintf(a->person.name, sizeof a->person.name, "%s", *name && vouched ? name : member(claims, "sub"));
    if (vouched) account_add(&a->person, setup_account(s->users, s->users_n, name));
    for (size_t i = 0; i < (json_is_array(groups) ? json_array_size(groups) : 1); i++) {
        const char *group = json_string_value(json_is_array(groups) ? json_array_get(groups, i) : groups);
        if (group) account_add(&a->person, group_account(s, group));
    }
    if (a->person.accounts_n) return;
    ask_fail(a, 403, "neither %s nor any group in the claim \"%s\" has a role in this console%s%s",
             a->person.name, s->oidc.groups_claim, groups_trouble(claims, s->oidc.groups_claim),
             !vouched ? "; the provider sent no verified email address (for Entra ID, which never does, set "
                        "name-claim = \"preferred_username\")"
             : *name  ? ""
                      : "; the provider did not send the claim that name-claim names");
}

void oidc_finish(struct ask *a)
{
    struct slice cookie = cookie_get(a, COOKIE);
    const char *verifier = arena_strndup(&a->arena, cookie.p, cookie.n),
               *code = web_query(a->request, "code"), *error = web_query(a->request, "error");
    char state[TOKEN_BYTES] = "";
    if (a->console->setup->oidc.issuer) state_of(a, verifier, state);
    if (!*state || !cookie.n || !token_equal(state, slice_cstr(web_query(a->request, "state"))))
        ask_fail(a, 400,
                 "it took too long, or did not begin in this browser at the console's url; open the console "
                 "again");
    if (!code)
        ask_fail(a, 401, "the provider responded with \"%s\"",
                 error_text(a, error, web_query(a->request, "error_description")));
    if (a->status) return;
    json_t *provider = provider_discover(a), *tokens = code_redeem(a, provider, code, verifier);
    json_t *keys = provider_ask(a, member(provider, "jwks_uri"), NULL, NULL);
    json_t *claims = a->status ? NULL : token_verify(a, keys, member(tokens, "id_token"));
    if (!token_equal(state, slice_cstr(member(claims, "nonce"))))
        ask_fail(a, 401, "the ID token belongs to another sign-in");
    claims_complete(a, claims, member(provider, "userinfo_endpoint"), member(tokens, "access_token"));
    if (!a->status) person_of(a, claims);
    if (!a->status) redirect(a, joined(a, a->console->setup->url, ""));
    cookie_set(a, COOKIE, "", 0);
    audit_end(a, "sign-in", "");
    json_decref(provider);
    json_decref(tokens);
    json_decref(keys);
    json_decref(claims);
}
