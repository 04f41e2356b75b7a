#include "api/revoked.h"
#include "api/rights.h"
#include "auth/aws_login.h"
#include "auth/iam.h"
#include "auth/jwks.h"
#include "base/text.h"

#include <stdlib.h>

#define REVIEW_MS_MAX 3600000

static bool scram_user_exists(const struct broker *b, enum sasl_mechanism m, const char *name)
{
    struct strbuf key = {0};
    strbuf_printf(&key, "%c%s", m == SASL_SCRAM_SHA_256 ? 1 : 2, name);
    bool exists = image_fact(&b->image, IMAGE_SCRAM, strbuf_slice(&key)) != NULL;
    strbuf_fini(&key);
    return exists;
}

/* PLAIN users are no part of the metadata, so each node looks for the owner among its own. */
static bool owner_has_password(const struct broker *b, struct slice owner)
{
    text_take_until(&owner, ':');
    char *name = xstrndup(owner.p, owner.n);
    bool has =
        scram_user_exists(b, SASL_SCRAM_SHA_256, name) || scram_user_exists(b, SASL_SCRAM_SHA_512, name);
    for (size_t i = 0; i < NELEMS(b->net.sasl) && !has; i++)
        has = b->net.sasl[i] && sasl_has_user(b->net.sasl[i], name);
    free(name);
    return has;
}

struct token *login_token(struct broker *b, struct slice id)
{
    struct token *k = tokens_find(&b->tokens, id);
    if (!k || token_expired(k, os_wall_ms(b->shard->os))) return NULL;
    return k->is.needs_password && !owner_has_password(b, k->is.owner) ? NULL : k;
}

static bool token_exists(struct broker *b, const char *id)
{
    const struct token *k = login_token(b, slice_cstr(id));
    if (k)
        net_review_within(&b->net,
                          min_i64(k->is.expiration_timestamp - os_wall_ms(b->shard->os), REVIEW_MS_MAX) + 1);
    return k != NULL;
}

static bool signer_exists(const struct jwks *keys, uint64_t fingerprint)
{
    for (int i = 0; keys && i < keys->n; i++)
        if (keys->v[i].fingerprint == fingerprint) return true;
    return false;
}

static bool access_key_exists(const struct iam *iam, const char *id, const char *arn)
{
    const struct aws_key *k = aws_key_of(&iam->keys, slice_cstr(id));
    return k && strcmp(k->arn, arn) == 0;
}

static void review_at_next_date(struct net *n, const struct iam_identity *who)
{
    for (int i = 0; who && i < who->policies_n; i++) {
        int64_t ms = policy_stable_ms(who->policies[i], os_wall_ms(n->shard->os));
        if (ms != INT64_MAX) net_review_within(n, min_i64(ms, REVIEW_MS_MAX) + 1);
    }
}

const char *login_revoked(struct conn *c)
{
    if (!c->login) return NULL;
    struct broker *b = c->net->shard->broker;
    const struct sasl_proof *p = &c->login->proof;
    const char *colon = strchr(conn_principal(c), ':'), *name = colon ? colon + 1 : "";
    if (!conn_sasl(c)->enabled[p->mechanism]) return "its mechanism was disabled";
    if (p->id && !c->login->by_token && !access_key_exists(c->net->iam, p->id, name))
        return "its access key was removed";
    review_at_next_date(c->net, iam_find(c->net->iam, name));
    if (!api_may_stay(c)) return "its policies do not allow kafka-cluster:Connect";
    if (c->login->by_token)
        return token_exists(b, p->id) ? NULL : "its delegation token has expired, or its owner was removed";
    if (p->signer && !signer_exists(c->net->token_keys[c->listener->index], p->signer))
        return "the key that signed its token was removed";
    if (p->mechanism == SASL_PLAIN && !sasl_has_user(conn_sasl(c), name)) return "its password was removed";
    bool scram = p->mechanism == SASL_SCRAM_SHA_256 || p->mechanism == SASL_SCRAM_SHA_512;
    return scram && !scram_user_exists(b, p->mechanism, name) ? "its SCRAM credential was removed" : NULL;
}
