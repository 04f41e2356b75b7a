#include "console/setup.h"
#include "base/err.h"
#include "base/text.h"
#include "accounts/password.h"
#include "base/toml.h"

#include <strings.h>

#define TOPIC_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
#define SESSION_S (12 * INT64_C(3600))

static const struct form_field top_fields[] = {
    FORM_FIELD("listen", setup, listen, FORM_TEXT, false),
    FORM_FIELD("url", setup, url, FORM_TEXT, false),
    FORM_FIELD("certificate", setup, certificate, FORM_PATH, false),
    FORM_FIELD("key", setup, key, FORM_PATH, false),
    FORM_FIELD("history", setup, history, FORM_PATH, false),
    FORM_FIELD("audit-log", setup, audit_log, FORM_PATH, false),
    FORM_FIELD("read-only", setup, read_only, FORM_FLAG, false),
    FORM_FIELD("no-login", setup, no_login, FORM_FLAG, false),
    {"session-seconds", FORM_INT64, FORM_AT(setup, session_s), .least = 1, .most = INT32_MAX},
    FORM_FIELD("cluster", setup, clusters, FORM_SECTION, false),
    FORM_FIELD("user", setup, users, FORM_SECTION, false),
    FORM_FIELD("group", setup, groups, FORM_SECTION, false),
    FORM_FIELD("mask", setup, masks, FORM_SECTION, false),
    FORM_FIELD("oidc", setup, oidc, FORM_SECTION, false),
    {0},
};
static const struct form_field cluster_fields[] = {
    FORM_FIELD("bootstrap-server", setup_cluster, bootstrap, FORM_TEXT, true),
    FORM_FIELD("command-config", setup_cluster, command_config, FORM_PATH, false),
    FORM_FIELD("registry", setup_cluster, registry, FORM_TEXT, false),
    FORM_FIELD("connect", setup_cluster, connect, FORM_TEXT, false),
    FORM_FIELD("services", setup_cluster, services, FORM_TEXT, false),
    FORM_FIELD("msk", setup_cluster, msk, FORM_TEXT, false),
    FORM_FIELD("aws-credentials", setup_cluster, aws_credentials, FORM_PATH, false),
    FORM_FIELD("aws-region", setup_cluster, aws_region, FORM_TEXT, false),
    FORM_FIELD("read-only", setup_cluster, read_only, FORM_FLAG, false),
    {0},
};
static const struct form_field user_fields[] = {
    FORM_FIELD("password", setup_account, password, FORM_TEXT, false), /* groups have all but this one */
    FORM_FIELD("roles", setup_account, roles, FORM_TEXTS, true),
    FORM_FIELD("unmasked", setup_account, unmasked, FORM_FLAG, false),
    {0},
};
static const struct form_field mask_fields[] = {
    FORM_FIELD("clusters", setup_mask, clusters, FORM_TEXTS, false),
    FORM_FIELD("topics", setup_mask, topics, FORM_TEXTS, false),
    FORM_FIELD("fields", setup_mask, fields, FORM_TEXTS, true),
    FORM_FIELD("key", setup_mask, key, FORM_FLAG, false),
    {0},
};
static const struct form_field oidc_fields[] = {
    FORM_FIELD("issuer", setup_oidc, issuer, FORM_TEXT, true),
    FORM_FIELD("client-id", setup_oidc, client_id, FORM_TEXT, true),
    FORM_FIELD("client-secret", setup_oidc, client_secret, FORM_TEXT, false),
    FORM_FIELD("token-endpoint-auth-method", setup_oidc, auth_method, FORM_TEXT, false),
    FORM_FIELD("scopes", setup_oidc, scopes, FORM_TEXT, false),
    FORM_FIELD("name-claim", setup_oidc, name_claim, FORM_TEXT, false),
    FORM_FIELD("groups-claim", setup_oidc, groups_claim, FORM_TEXT, false),
    FORM_FIELD("ca-file", setup_oidc, ca_file, FORM_PATH, false),
    {0},
};

const char *role_name(enum role r)
{
    return (const char *[]){"none", "see", "work", "administer"}[r];
}

const struct setup_cluster *setup_cluster(const struct setup *s, const char *name)
{
    for (size_t i = 0; i < s->clusters_n; i++)
        if (strcasecmp(s->clusters[i].name, name) == 0) return &s->clusters[i];
    return NULL;
}

const struct setup_account *setup_account(const struct setup_account *v, size_t n, const char *name)
{
    for (size_t i = 0; i < n; i++)
        if (strcasecmp(v[i].name, name) == 0) return &v[i];
    return NULL;
}

bool setup_mask_covers(const struct setup_mask *m, const struct setup *s, const struct setup_cluster *c,
                       const char *topic)
{
    bool cluster = !m->clusters.n, name = !m->topics.n || !topic;
    for (size_t i = 0; i < m->clusters.n; i++) cluster |= setup_cluster(s, m->clusters.v[i]) == c;
    for (size_t i = 0; !name && i < m->topics.n; i++)
        name = strncasecmp(topic, m->topics.v[i], strlen(m->topics.v[i])) == 0;
    return cluster && name;
}

/* ROLE[:CLUSTER[:PREFIX]] */
static void grant_read(struct form *x, const struct toml *t, const char *text, struct setup_grant *g)
{
    char *rest = arena_strndup(x->arena, text, strlen(text));
    const char *role = strsep(&rest, ":"), *cluster = strsep(&rest, ":");
    g->prefix = rest ? rest : "";
    g->role = ROLE_ADMINISTER;
    while (g->role && strcasecmp(role, role_name(g->role)) != 0) g->role--;
    if (!g->role) form_fail(x, t, role, "is not a role; there are see, work and administer");
    if (cluster && strcmp(cluster, "*") != 0 && !(g->cluster = setup_cluster(x->owner, cluster)))
        form_fail(x, t, cluster, "is not a cluster of this file");
    form_check_prefix(x, t, g->prefix);
}

static void account_check(struct form *x, const struct toml *t, void *element)
{
    struct setup_account *a = element;
    a->grants = arena_zalloc(x->arena, a->roles.n, sizeof *a->grants);
    for (size_t i = 0; i < a->roles.n; i++) grant_read(x, toml_get(t, "roles"), a->roles.v[i], &a->grants[i]);
    if (a->password && !password_is_hash(a->password))
        form_fail(x, toml_get(t, "password"), "password",
                  "must be a hash that moldau console --hash-password prints");
    if (!a->password && !((const struct setup *)x->owner)->oidc.issuer)
        form_fail(x, t, a->name, "cannot sign in without a password or an [oidc] section");
}

static const char *mask_field_fault(const char *field)
{
    struct slice name = slice_cstr(field);
    const char *dot = strrchr(field, '.'), *last = dot ? dot + 1 : field;
    if (strpbrk(field, "*[")) return "must be the name of a field, not a pattern";
    if (!last[strspn(last, "_-")]) return "is not a name";
    if (strpbrk(field, ",;|\"'") || strstr(field, "，") || strstr(field, "、"))
        return "must be one name; list several as [\"a\", \"b\"]";
    for (size_t at = 0, n; at < name.n; at++) {
        n = text_space_bytes(slice_of(name.p + at, name.n - at));
        if (n && (!at || at + n == name.n || field + at == last)) return "begins or ends with a space";
    }
    for (const char *p = field; *p; p++)
        if (text_space_bytes(slice_cstr(p)))
            return "has a space; list several names as [\"a\", \"b\"], or join the words of one with _";
    return NULL;
}

static const char *mask_quoted(struct form *x, const char *text)
{
    return arena_printf(x->arena, "\"%s\"", text);
}

static void mask_check(struct form *x, const struct toml *t, void *element)
{
    struct setup_mask *m = element;
    for (size_t i = 0; i < m->clusters.n; i++)
        if (!setup_cluster(x->owner, m->clusters.v[i]))
            form_fail(x, t, m->clusters.v[i], "is not a cluster of this file");
    for (size_t i = 0; i < m->topics.n; i++) {
        form_check_prefix(x, t, m->topics.v[i]);
        if (m->topics.v[i][strspn(m->topics.v[i], TOPIC_CHARACTERS)])
            form_fail(x, t, mask_quoted(x, m->topics.v[i]), "cannot begin a topic's name");
    }
    if (!m->fields.n && !m->key) form_fail(x, t, "the mask", "lists no fields, and lacks key = true");
    for (size_t i = 0; i < m->fields.n; i++) {
        const char *fault = mask_field_fault(m->fields.v[i]);
        if (fault) form_fail(x, t, mask_quoted(x, m->fields.v[i]), fault);
    }
}

static void all_read(struct form *x, const struct toml *root)
{
    struct setup *s = x->owner;
    const struct toml *oidc = toml_get(root, "oidc");
    s->session_s = SESSION_S;
    s->oidc = (struct setup_oidc){
        .scopes = "openid email profile", .name_claim = "email", .groups_claim = "groups"};
    form_read_table(x, root, top_fields, s);
    if (x->rc == 0 && oidc) form_read_table(x, oidc, oidc_fields, &s->oidc);
    const char *method = s->oidc.auth_method;
    if (oidc && method && strcmp(method, OIDC_BASIC) != 0 && strcmp(method, OIDC_POST) != 0)
        form_fail(x, oidc, "token-endpoint-auth-method", "must be " OIDC_BASIC " or " OIDC_POST);
    if (oidc && !s->url)
        form_fail(x, oidc, "[oidc]", "needs url, the address at which people open the console");
    s->clusters = form_read_sections(x, toml_get(root, "cluster"), cluster_fields, sizeof *s->clusters,
                                     &s->clusters_n, NULL);
    if (!s->clusters_n) form_fail(x, root, "a section such as [cluster.local]", "is missing");
    s->users = form_read_sections(x, toml_get(root, "user"), user_fields, sizeof *s->users, &s->users_n,
                                  account_check);
    s->groups = form_read_sections(x, toml_get(root, "group"), user_fields + 1, sizeof *s->groups,
                                   &s->groups_n, account_check);
    s->masks =
        form_read_sections(x, toml_get(root, "mask"), mask_fields, sizeof *s->masks, &s->masks_n, mask_check);
    if (!s->certificate != !s->key) form_fail(x, root, "certificate and key", "must be set together");
}

int setup_read(struct setup *s, const char *path, struct slice text, struct strbuf *why)
{
    struct form x = {.arena = &s->arena, .path = path, .why = why, .owner = s};
    const struct toml *root = form_parse(&x, text);
    if (root) all_read(&x, root);
    return x.rc;
}
