/* Sessions, and signing in with a password. Sessions live in memory, so a restart ends them all. */
#include "console/console_int.h"
#include "base/hash.h"
#include "base/url.h"
#include "accounts/password.h"
#include "base/version.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

#define SESSIONS_PER_PERSON 20
#define FAILURES_MAX 5
#define THROTTLE_MS 30000

struct session {
    struct list link; /* newest first */
    char token[TOKEN_BYTES];
    int64_t until_ms;
    struct person person;
};

struct slice cookie_get(struct ask *a, const char *ending)
{
    const char *name = arena_printf(&a->arena, "%s%s=", a->console->cookie, ending);
    for (const char *p = web_header(a->request, "Cookie"); p; p = strchr(p, ';')) {
        p += strspn(p, "; ");
        if (strncmp(p, name, strlen(name)) == 0)
            return slice_of(p + strlen(name), strcspn(p + strlen(name), ";"));
    }
    return KP_EMPTY;
}

void cookie_set(struct ask *a, const char *ending, const char *value, int64_t seconds)
{
    const struct setup *s = a->console->setup;
    bool https = s->key || (s->url && url_has_scheme(s->url, "https"));
    web_reply_header(a->request, "Set-Cookie",
                     arena_printf(&a->arena, "%s%s=%s; Max-Age=%lld; Path=/; HttpOnly; SameSite=Lax%s",
                                  a->console->cookie, ending, value, (long long)seconds,
                                  https ? "; Secure" : ""));
}

/* ---- sessions ---- */
static void session_free(struct session *s)
{
    list_remove(&s->link);
    free(s);
}

static struct session *session_of(struct ask *a)
{
    struct slice token = cookie_get(a, "");
    int64_t now_ms = os_wall_ms(a->console->shard.os);
    LIST_FOREACH(it, &a->console->sessions)
    {
        struct session *s = LIST_ENTRY(it, struct session, link);
        if (s->until_ms > now_ms && token_equal(s->token, token)) return s;
    }
    return NULL;
}

bool session_find(struct ask *a)
{
    const struct session *s = session_of(a);
    if (s) a->person = s->person;
    return s || !setup_has_logins(a->console->setup);
}

void session_begin(struct ask *a)
{
    struct console *c = a->console;
    struct session *s = xmalloc(sizeof *s);
    int64_t now_ms = os_wall_ms(c->shard.os);
    int own = 0;
    s->person = a->person;
    s->until_ms = now_ms + c->setup->session_s * 1000;
    token_new(s->token);
    cookie_set(a, "", s->token, c->setup->session_s);
    list_push_front(&c->sessions, &s->link);
    LIST_FOREACH(it, &c->sessions)
    {
        s = LIST_ENTRY(it, struct session, link);
        if (s->until_ms <= now_ms ||
            (strcmp(s->person.name, a->person.name) == 0 && ++own > SESSIONS_PER_PERSON))
            session_free(s);
    }
}

void session_end(struct ask *a)
{
    struct session *s = session_of(a);
    if (s) session_free(s);
    cookie_set(a, "", "", 0);
}

void sessions_free(struct console *c)
{
    LIST_FOREACH(it, &c->sessions) session_free(LIST_ENTRY(it, struct session, link));
}

/* With the role for each prefix, so that the page offers only what is allowed. */
static json_t *cluster_describe(const struct person *p, const struct setup *s, const struct cluster *cluster)
{
    const struct setup_cluster *c = cluster->setup;
    json_t *roles = json_pack("{s:s}", "", role_name(person_role(p, s, c, "")));
    for (size_t i = 0; i < p->accounts_n; i++)
        for (size_t k = 0; k < p->accounts[i]->roles.n; k++) {
            const char *prefix = p->accounts[i]->grants[k].prefix;
            json_object_set_new(roles, prefix, json_string(role_name(person_role(p, s, c, prefix))));
        }
    return json_pack("{s:o, s:o, s:b, s:b, s:b, s:b, s:b, s:b}", "name", json_of_text(slice_cstr(c->name)),
                     "roles", roles, "registry", cluster->registry != NULL, "connect", c->connect != NULL,
                     "services", c->services != NULL, "msk", c->msk != NULL, "msk_logins",
                     s->msk_logins != NULL, "read_only", s->read_only || c->read_only);
}

void session_describe(struct ask *a)
{
    const struct setup *s = a->console->setup;
    json_t *clusters = json_array();
    bool known = session_find(a), passwords = false;
    for (size_t i = 0; i < s->users_n; i++) passwords |= s->users[i].password != NULL;
    for (size_t i = 0; i < a->console->clusters_n; i++)
        if (!a->console->clusters[i].is_deleted &&
            person_role(&a->person, s, a->console->clusters[i].setup, NULL))
            json_array_append_new(clusters, cluster_describe(&a->person, s, &a->console->clusters[i]));
    ask_put(a, "{s:b, s:o, s:b, s:b, s:b, s:o, s:s?}", "admitted", known, "user",
            json_of_text(slice_cstr(a->person.name)), "passwords", passwords, "oidc", s->oidc.issuer != NULL,
            "audit", s->audit_log && person_is_auditor(&a->person, s), "clusters", clusters, "version",
            known ? version_text : NULL);
}

/* ---- passwords ---- */
/* By the hash of the name, so that unknown names are throttled like known ones. */
static struct throttle *throttle_of(struct ask *a)
{
    return &a->console->throttles[hash_bytes(a->console->store.config.seed, a->person.name,
                                             strlen(a->person.name)) %
                                  THROTTLES];
}

/* An attempt counts as failed until it has succeeded, or many at once would all be admitted. */
void signin_admit(struct ask *a)
{
    int64_t now_ms = os_mono_ms(a->console->shard.os);
    snprintf(a->person.name, sizeof a->person.name, "%s", ask_text(a, "user", ""));
    for (char *p = a->person.name; *p; p++) *p = (char)tolower((uint8_t)*p);
    struct throttle *t = throttle_of(a);
    if (now_ms >= t->until_ms) t->failures = 0;
    if (!a->console->setup->users_n) ask_fail(a, 404, "this console has no users with passwords");
    else if (t->failures >= FAILURES_MAX) a->is_locked_out = true;
    else *t = (struct throttle){t->failures + 1, now_ms + THROTTLE_MS};
}

void signin_check(struct ask *a)
{
    const struct setup *s = a->console->setup;
    const struct setup_account *user = setup_account(s->users, s->users_n, a->person.name);
    if (a->is_locked_out) ask_fail(a, 429, "too many attempts have failed; try again in 30 seconds");
    else if (password_matches(user ? user->password : NULL, ask_text(a, "password", "")))
        a->person.accounts[a->person.accounts_n++] = user;
    else ask_fail(a, 401, "the name or the password is wrong");
    if (!user) a->person.name[0] = 0; /* it may be a password that was typed into the wrong field */
    audit_end(a, "sign-in", "");
}

void signin_end(struct ask *a)
{
    throttle_of(a)->failures = 0;
    session_begin(a);
}
