#include "auth/iam.h"
#include "auth/aws_login.h"
#include "base/hash.h"
#include "base/props.h"
#include "base/text.h"

#include <stdlib.h>
#include <strings.h>

#define FILE_BYTES_MAX (4 << 20)

static void texts_add(char ***v, int *n, const char *text)
{
    *v = xrealloc(*v, (size_t)(*n + 1) * sizeof **v);
    (*v)[(*n)++] = xstrdup(text);
}

static bool texts_have(char *const *v, int n, const char *text)
{
    for (int i = 0; i < n; i++)
        if (strcmp(v[i], text) == 0) return true;
    return false;
}

static bool texts_same(char *const *a, int a_n, char *const *b, int b_n)
{
    bool same = true;
    for (int i = 0; i < a_n; i++) same &= texts_have(b, b_n, a[i]);
    for (int i = 0; i < b_n; i++) same &= texts_have(a, a_n, b[i]);
    return same;
}

static void lines_add_once(struct strbuf *to, const struct strbuf *lines)
{
    if (!strstr(strbuf_cstr(to), strbuf_cstr(lines))) strbuf_add_slice(to, strbuf_slice(lines));
}

static void texts_free(char **v, int n)
{
    for (int i = 0; i < n; i++) free(v[i]);
    free(v);
}

/* ---- files ---- */
char *aws_policy_path(const char *keys_path, const char *name)
{
    const char *slash = strrchr(keys_path, '/');
    struct strbuf path = {0};
    if (*name != '/' && slash) strbuf_add(&path, keys_path, (size_t)(slash + 1 - keys_path));
    strbuf_add_cstr(&path, name);
    return path.s;
}

static uint64_t file_stamp(struct os *os, uint64_t h, const char *path)
{
    struct os_stat st;
    if (os_stat(os, path, &st)) return h + 1;
    const int64_t facts[] = {st.mtime_ms, st.size};
    return hash_bytes(h, facts, sizeof facts);
}

bool iam_changed(struct os *os, const struct iam *iam)
{
    uint64_t stamp = 0;
    for (int i = 0; i < iam->files_n; i++) stamp = file_stamp(os, stamp, iam->files[i]);
    return stamp != iam->stamp;
}

struct loading {
    struct os *os;
    const char *path;
    struct iam *iam;
    const struct iam *before;
    struct map drafts; /* identities, including broken ones */
    struct strbuf *faults;
};

static int file_read(struct loading *x, const char *path, struct strbuf *out)
{
    if (!texts_have(x->iam->files, x->iam->files_n, path)) {
        texts_add(&x->iam->files, &x->iam->files_n, path);
        x->iam->stamp = file_stamp(x->os, x->iam->stamp, path);
    }
    return os_read_file(x->os, path, FILE_BYTES_MAX, out);
}

/* ---- identities ---- */
static bool identity_is(const void *who, const void *arn)
{
    return strcmp(((const struct iam_identity *)who)->arn, arn) == 0;
}

static uint64_t arn_hash(const char *arn)
{
    return hash_bytes(0, arn, strlen(arn)); /* only the operator chooses them */
}

static struct iam_identity *identity_find(const struct map *m, const char *arn)
{
    return map_get(m, arn_hash(arn), arn, identity_is);
}

const struct iam_identity *iam_find(const struct iam *iam, const char *arn)
{
    return iam ? identity_find(&iam->identities, arn) : NULL;
}

static void identities_fini(struct map *m)
{
    MAP_FOREACH(it, struct iam_identity, who, m)
    {
        for (int i = 0; i < who->policies_n; i++) policy_put(who->policies[i]);
        free(who->policies);
        texts_free(who->files, who->policies_n);
        texts_free(who->context, who->context_n);
        free(who->arn);
        free(who);
    }
    map_fini(m);
}

static struct iam_identity *identity_add(struct map *m, const char *arn)
{
    struct iam_identity *who = xcalloc(1, sizeof *who);
    who->arn = xstrdup(arn);
    map_put(m, arn_hash(arn), who);
    return who;
}

static struct iam_identity *draft_of(struct loading *x, const char *arn)
{
    struct iam_identity *who = identity_find(&x->drafts, arn);
    return who ? who : identity_add(&x->drafts, arn);
}

static void identity_take_policy(struct iam_identity *who, const char *path, struct policy *p)
{
    who->broken |= !p;
    who->policies = xrealloc(who->policies, (size_t)(who->policies_n + 1) * sizeof *who->policies);
    who->policies[who->policies_n] = p;
    texts_add(&who->files, &who->policies_n, path);
}

static void identity_load_policy(struct loading *x, struct iam_identity *who, const char *path)
{
    if (texts_have(who->files, who->policies_n, path)) return;
    const struct iam_identity *old = iam_find(x->before, who->arn);
    struct strbuf file = {0}, text = {0}, why = {0}, fault = {0};
    struct policy *p = NULL;
    if (file_read(x, path, &file))
        strbuf_printf(&fault, "the policy %s cannot be read: %s\n", path, os_why());
    else if (text_decode_file(strbuf_slice(&file), &text, &why) || policy_read(strbuf_slice(&text), &p, &why))
        strbuf_printf(&fault, "%s, %s\n", path, strbuf_cstr(&why));
    lines_add_once(x->faults, &fault);

    for (int i = 0; !p && old && i < old->policies_n; i++)
        if (strcmp(old->files[i], path) == 0) p = policy_get(old->policies[i]);
    identity_take_policy(who, path, p);
    strbuf_fini(&file);
    strbuf_fini(&text);
    strbuf_fini(&why);
    strbuf_fini(&fault);
}

/* ---- keys ---- */
static void key_add(struct loading *x, const struct aws_key *from)
{
    struct aws_key *k = aws_keys_add(&x->iam->keys);
    struct iam_identity *who = draft_of(x, from->arn);
    k->id = xstrdup(from->id);
    k->secret = xstrdup(from->secret);
    k->token = from->token ? xstrdup(from->token) : NULL;
    k->arn = xstrdup(from->arn);
    for (int i = 0; i < from->policy_files_n; i++) {
        texts_add(&k->policy_files, &k->policy_files_n, from->policy_files[i]);
        char *path = aws_policy_path(x->path, from->policy_files[i]);
        identity_load_policy(x, who, path);
        free(path);
    }
    for (int i = 0; i < from->context_n; i++) {
        texts_add(&k->context, &k->context_n, from->context[i]);
        if (!texts_have(who->context, who->context_n, from->context[i]))
            texts_add(&who->context, &who->context_n, from->context[i]);
    }
}

/* The key that an invalid section stood for. Without an ID, its secret and ARN must single it out. */
static const struct aws_key *key_before(const struct sasl_rules *before, const struct aws_key *k)
{
    if (k->id) return aws_key_of(before, slice_cstr(k->id));
    const struct aws_key *found = NULL;
    for (int i = 0; k->secret && k->arn && i < before->keys_n; i++) {
        const struct aws_key *old = &before->keys[i];
        if (strcmp(old->secret, k->secret) != 0 || strcmp(old->arn, k->arn) != 0) continue;
        if (found) return NULL;
        found = old;
    }
    return found;
}

/* An invalid section may hold a Deny for its identity's other keys, so they must not do without it. */
static void section_add(struct loading *x, const struct aws_key *k)
{
    if (!k->fault) {
        key_add(x, k);
        return;
    }
    const struct aws_key *old = x->before ? key_before(&x->before->keys, k) : NULL;
    strbuf_printf(x->faults, "%s, %s\n", x->path, k->fault);
    if (k->arn) draft_of(x, k->arn)->broken = true;
    if (old) draft_of(x, old->arn)->broken = true;
    if (old && (!k->secret || strcmp(old->secret, k->secret) == 0)) key_add(x, old);
}

static void keys_keep(struct loading *x)
{
    for (int i = 0; x->before && i < x->before->keys.keys_n; i++) {
        const struct aws_key *k = &x->before->keys.keys[i];
        key_add(x, k);
        draft_of(x, k->arn)->broken |= k->held_back;
    }
}

static void keys_load(struct loading *x)
{
    struct sasl_rules sections = {.crypto = x->iam->keys.crypto};
    struct strbuf text = {0}, why = {0};
    int rc = file_read(x, x->path, &text);
    if (rc) strbuf_printf(x->faults, "%s cannot be read: %s\n", x->path, os_why());
    else if (x->before && x->before->keys.keys_n && !java_trim(strbuf_slice(&text)).n) {
        strbuf_printf(x->faults, "%s is empty; to remove every key, leave a comment in it\n", x->path);
        rc = ERR_INVALID_CONFIG;
    } else if ((rc = aws_sections_read(strbuf_slice(&text), &sections, &why)) != 0)
        strbuf_printf(x->faults, "%s, %s\n", x->path, strbuf_cstr(&why));
    if (rc) keys_keep(x);
    for (int i = 0; rc == 0 && i < sections.keys_n; i++) section_add(x, &sections.keys[i]);
    if (text.n) explicit_bzero(text.s, text.n);
    strbuf_fini(&text);
    strbuf_fini(&why);
    sasl_rules_fini(&sections);
}

static bool key_has_arn(const void *k, const void *arn)
{
    return strcmp(((const struct aws_key *)k)->arn, arn) == 0;
}

/* If an identity's sections could differ, a Deny might go unnoticed with a key that is removed. */
static void sections_compare(struct loading *x)
{
    struct map firsts = {0};
    for (int i = 0; i < x->iam->keys.keys_n; i++) {
        struct aws_key *k = &x->iam->keys.keys[i],
                       *first = map_get(&firsts, arn_hash(k->arn), k->arn, key_has_arn);
        struct iam_identity *who = draft_of(x, k->arn);
        if (!first) map_put(&firsts, arn_hash(k->arn), k);
        if (!first || who->broken) continue;
        who->broken =
            !texts_same(k->policy_files, k->policy_files_n, first->policy_files, first->policy_files_n) ||
            !texts_same(k->context, k->context_n, first->context, first->context_n);
        if (who->broken)
            strbuf_printf(x->faults,
                          "%s: the sections of %s differ; give them the same policy and context lines\n",
                          x->path, k->arn);
    }
    map_fini(&firsts);
}

static void draft_publish(struct loading *x, const struct iam_identity *draft)
{
    const struct iam_identity *old = iam_find(x->before, draft->arn);
    const struct iam_identity *from = draft->broken ? old : draft;
    if (!from) return;

    struct iam_identity *who = identity_add(&x->iam->identities, from->arn);
    for (int i = 0; i < from->context_n; i++) texts_add(&who->context, &who->context_n, from->context[i]);
    for (int i = 0; i < from->policies_n; i++) {
        if (from == old) identity_load_policy(x, who, from->files[i]);
        else identity_take_policy(who, from->files[i], policy_get(from->policies[i]));
    }
}

struct iam *iam_load(struct os *os, const char *path, const struct iam *before, struct strbuf *faults)
{
    struct iam *iam = xcalloc(1, sizeof *iam);
    struct loading x = {.os = os, .path = path, .iam = iam, .before = before, .faults = faults};
    iam->refs = 1;
    if (openssl_load(&iam->keys.crypto, faults)) strbuf_add_char(faults, '\n');
    else keys_load(&x);
    sections_compare(&x);

    for (int i = 0; i < iam->keys.keys_n; i++) {
        struct aws_key *k = &iam->keys.keys[i];
        struct iam_identity *who = draft_of(&x, k->arn);
        if (!iam_find(iam, k->arn)) draft_publish(&x, who);
        k->held_back = who->broken;
    }
    identities_fini(&x.drafts);
    return iam;
}

void iam_check_cluster(const struct iam *iam, const char *cluster, struct strbuf *faults)
{
    if (cluster) return;
    MAP_FOREACH(it, const struct iam_identity, who, &iam->identities)
    {
        for (int i = 0; i < who->policies_n; i++) {
            if (!policy_needs_cluster(who->policies[i])) continue;
            strbuf_printf(
                faults,
                "%s names clusters, so it allows nothing until this cluster has a name: add "
                "moldau.iam.cluster.arn=arn:aws:kafka:REGION:ACCOUNT:cluster/NAME/UUID to each node's "
                "file, with the values that the policies use for it\n",
                who->files[i]);
            return;
        }
    }
}

struct iam *iam_get(struct iam *iam)
{
    if (iam) atomic_fetch_add(&iam->refs, 1);
    return iam;
}

void iam_put(struct iam *iam)
{
    if (!iam || atomic_fetch_sub(&iam->refs, 1) > 1) return;
    identities_fini(&iam->identities);
    sasl_rules_fini(&iam->keys);
    texts_free(iam->files, iam->files_n);
    free(iam);
}

/* ---- context ---- */
void iam_ask_as(const struct iam_identity *who, struct policy_ask *q)
{
    q->principal = who->arn;
    q->context = who->context;
    q->context_n = who->context_n;
}

void iam_identity_warn(const struct iam_identity *who, const char *cluster, struct strbuf *warnings)
{
    struct policy_ask q = {.cluster = cluster};
    const char *key;
    iam_ask_as(who, &q);
    for (int i = 0; i < who->policies_n; i++)
        for (int it = 0; (key = policy_next_missing_key(who->policies[i], &q, &it)) != NULL;)
            strbuf_printf(
                warnings,
                "%s uses %s, which %s for %s; to supply it, add `context = %s=VALUE` to that identity in "
                "the credentials file\n",
                who->files[i], key,
                strcasecmp(key, "aws:userid") == 0 ? "has a made-up value" : "has no value", who->arn, key);
    for (int i = 0; i < who->policies_n; i++) {
        struct strbuf lines = {0};
        policy_warn(who->policies[i], who->files[i], &q, &lines);
        lines_add_once(warnings, &lines);
        strbuf_fini(&lines);
    }
}

void iam_warn(const struct iam *iam, const char *cluster, struct strbuf *warnings)
{
    MAP_FOREACH(it, const struct iam_identity, who, &iam->identities)
    iam_identity_warn(who, cluster, warnings);
}
