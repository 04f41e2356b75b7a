/* Logins from the client's side, spoken by hand: the example of RFC 7677, and what a server must not let in.
 */
#include "auth/sasl.h"
#include "auth/sasl_int.h"
#include "base/test.h"

TEST_MAIN

#define SAID "rOprNGfwEbeRWgbNEkqO"
#define SALT "W22ZaJ0SNY7soEsUEjb6gQ=="
#define PENCIL "pencil"

struct talk {
    struct sasl_rules rules;
    struct sasl_world world;
    struct sasl *s;
    struct strbuf out, why, salt;
    uint8_t stored[64], server[64];
    const char *asked; /* the user that the mechanism looked for */
    char asked_for[64];
};

static bool find_user(void *arg, enum sasl_mechanism m, struct slice user, bool token,
                      struct scram_credential *out)
{
    struct talk *t = arg;
    size_t n = m == SASL_SCRAM_SHA_256 ? 32 : 64;
    snprintf(t->asked_for, sizeof t->asked_for, "%.*s", (int)user.n, (const char *)user.p);
    t->asked = t->asked_for;
    if (token != slice_eq_cstr(user, "id")) return false;
    if (slice_eq_cstr(user, "nobody3"))
        *out =
            (struct scram_credential){.salt = slice_cstr("1a2b3c4d5e6f7g8h9i0j1k2l3m"), .iterations = 8192};
    if (!token && !slice_eq_cstr(user, "user") && !slice_eq_cstr(user, "a,b=c")) return false;
    *out = (struct scram_credential){strbuf_slice(&t->salt),   slice_of(t->stored, n),
                                     slice_of(t->server, n),   4096,
                                     slice_cstr("User:owner"), 7};
    return true;
}
static void salted(struct talk *t, const char *password, uint8_t out[32])
{
    struct slice salt = strbuf_slice(&t->salt);
    t->rules.crypto.PKCS5_PBKDF2_HMAC(password, (int)strlen(password), salt.p, (int)salt.n, 4096,
                                      t->rules.crypto.EVP_sha256(), 32, out);
}
static void talk_init(struct talk *t, enum sasl_mechanism m)
{
    uint8_t key[32];
    *t = (struct talk){.rules.refs = 1}; /* never the last */
    strbuf_init(&t->out);
    strbuf_init(&t->why);
    strbuf_init(&t->salt);
    if (openssl_load(&t->rules.crypto, &t->why)) abort();
    base64_read(slice_cstr(SALT), &t->salt);
    salted(t, PENCIL, key);
    scram_keys(&t->rules.crypto, SASL_SCRAM_SHA_256, slice_of(key, 32), t->stored, t->server);
    t->world = (struct sasl_world){.credential = find_user, .arg = t};
    memcpy(t->world.nonce, "123456789012345678", sizeof t->world.nonce);
    t->s = sasl_new(&t->rules, m);
}
static void talk_fini(struct talk *t)
{
    sasl_free(t->s);
    strbuf_fini(&t->out);
    strbuf_fini(&t->why);
    strbuf_fini(&t->salt);
}
static enum sasl_result say(struct talk *t, const char *text)
{
    strbuf_reset(&t->out);
    strbuf_reset(&t->why);
    return sasl_step(t->s, &t->world, slice_cstr(text), &t->out, &t->why);
}

/* What a client with this password sends last; `bare` is its first message without the channel's header. */
static void last_message(struct talk *t, const char *bare, const char *channel, const char *nonce,
                         const char *password, struct strbuf *to)
{
    const struct openssl *o = &t->rules.crypto;
    uint8_t key[32], client[32], stored[32], proof[32];
    unsigned n;
    struct strbuf said;
    strbuf_init(&said);
    strbuf_printf(to, "c=%s,r=%s", channel, nonce);
    strbuf_printf(&said, "%s,%s,%s", bare, t->s->server_first.s, to->s);
    salted(t, password, key);
    o->HMAC(o->EVP_sha256(), key, 32, (const uint8_t *)"Client Key", 10, client, &n);
    o->EVP_Digest(client, 32, stored, &n, o->EVP_sha256(), NULL);
    o->HMAC(o->EVP_sha256(), stored, 32, (const uint8_t *)said.s, said.n, proof, &n);
    for (int i = 0; i < 32; i++) proof[i] ^= client[i];
    strbuf_add_cstr(to, ",p=");
    base64_add(to, proof, 32);
    strbuf_fini(&said);
}

TEST(the_example_of_rfc_7677)
{
    struct talk t;
    static const char nonce[] = SAID "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
    talk_init(&t, SASL_SCRAM_SHA_256);
    CHECK_INT(say(&t, "n,,n=user,r=" SAID), SASL_MORE);
    CHECK_STR(t.out.s, "r=" SAID "MTIzNDU2Nzg5MDEyMzQ1Njc4,s=" SALT ",i=4096");
    /* The example's server chose this nonce, which ours would not. */
    strbuf_reset(&t.s->nonce);
    strbuf_add_cstr(&t.s->nonce, nonce);
    strbuf_reset(&t.s->server_first);
    strbuf_printf(&t.s->server_first, "r=%s,s=" SALT ",i=4096", nonce);
    CHECK_INT(say(&t, "c=biws,r=" SAID "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,"
                      "p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="),
              SASL_DONE);
    CHECK_STR(t.out.s, "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
    CHECK_STR(sasl_principal(t.s), "User:user");
    talk_fini(&t);
}

/* One conversation; the last message is made with these, NULL: as it should be. */
static enum sasl_result converse(const char *header, const char *bare, const char *channel, const char *nonce,
                                 const char *password)
{
    struct talk t;
    struct strbuf m;
    char first[100];
    talk_init(&t, SASL_SCRAM_SHA_256);
    strbuf_init(&m);
    snprintf(first, sizeof first, "%s%s", header, bare);
    enum sasl_result r = say(&t, first);
    if (r == SASL_MORE) {
        last_message(&t, bare, channel ? channel : "biws", nonce ? nonce : t.s->nonce.s,
                     password ? password : PENCIL, &m);
        r = say(&t, m.s);
    }
    ASSERT(r != SASL_REFUSED || !strstr(t.out.s, PENCIL));
    strbuf_fini(&m);
    talk_fini(&t);
    return r;
}
TEST(only_the_right_proof_over_the_same_words_is_let_in)
{
    static const char ours[] = SAID "MTIzNDU2Nzg5MDEyMzQ1Njc4", other[] = SAID "MTIzNDU2Nzg5MDEyMzQ1Njc5";
    CHECK_INT(converse("n,,", "n=user,r=" SAID, NULL, NULL, NULL), SASL_DONE);
    CHECK_INT(converse("n,,", "n=user,r=" SAID, NULL, ours, NULL), SASL_DONE);
    CHECK_INT(converse("n,,", "n=user,r=" SAID, NULL, NULL, "pencil "), SASL_REFUSED);
    CHECK_INT(converse("n,,", "n=user,r=" SAID, NULL, other, NULL), SASL_REFUSED);
    CHECK_INT(converse("n,,", "n=user,r=" SAID, NULL, "", NULL), SASL_REFUSED);
    CHECK_INT(converse("n,,", "n=user,r=" SAID, "eSws", NULL, NULL), SASL_REFUSED); /* y,, */
    /* A client that could have bound the channel, and one that insists. */
    CHECK_INT(converse("y,,", "n=user,r=" SAID, "eSws", NULL, NULL), SASL_REFUSED);
    CHECK_INT(converse("p=tls-unique,,", "n=user,r=" SAID, NULL, NULL, NULL), SASL_REFUSED);
    CHECK_INT(converse("n,,", "n=nobody,r=" SAID, NULL, NULL, NULL), SASL_REFUSED);
}
TEST(librdkafka_says_its_nonce_twice)
{
    CHECK_INT(converse("n,,", "n=user,r=" SAID, NULL, SAID SAID "MTIzNDU2Nzg5MDEyMzQ1Njc4", NULL), SASL_DONE);
}
TEST(a_token_logs_in_as_its_owner)
{
    struct talk t;
    struct strbuf said;
    static const char first[] = "n=id,r=" SAID ",tokenauth=true";
    talk_init(&t, SASL_SCRAM_SHA_256);
    strbuf_init(&said);
    strbuf_printf(&said, "n,,%s", first);
    CHECK_INT(say(&t, said.s), SASL_MORE);
    strbuf_reset(&said);
    last_message(&t, first, "biws", strbuf_cstr(&t.s->nonce), PENCIL, &said);
    CHECK_INT(say(&t, said.s), SASL_DONE);
    CHECK_STR(sasl_principal(t.s), "User:owner");
    CHECK(sasl_by_token(t.s));
    CHECK_INT(sasl_expires_ms(t.s), 7);
    strbuf_fini(&said);
    talk_fini(&t);
    CHECK_INT(converse("n,,", "n=id,r=" SAID, NULL, NULL, NULL), SASL_REFUSED); /* a user of that name */
    CHECK_INT(converse("n,,", "n=user,r=" SAID ",tokenauth=true", NULL, NULL, NULL), SASL_REFUSED);
}
TEST(names_are_escaped)
{
    struct talk t;
    CHECK_INT(converse("n,,", "n=a=2Cb=3Dc,r=" SAID, NULL, NULL, NULL), SASL_DONE);
    CHECK_INT(converse("n,,", "n=a=2cb,r=" SAID, NULL, NULL, NULL), SASL_REFUSED);
    CHECK_INT(converse("n,,", "n=,r=" SAID, NULL, NULL, NULL), SASL_REFUSED);
    talk_init(&t, SASL_SCRAM_SHA_256);
    CHECK_INT(say(&t, "n,a=x=2C,n=x=2C,r=1"), SASL_MORE);
    CHECK_STR(t.asked, "x,");
    talk_fini(&t);
    talk_init(&t, SASL_SCRAM_SHA_256);
    CHECK_INT(say(&t, "n,a=root,n=user,r=1"), SASL_REFUSED); /* in another's name */
    talk_fini(&t);
}
TEST(who_does_not_exist_learns_it_last_and_always_has_the_same_salt)
{
    struct talk t;
    char first[200];
    talk_init(&t, SASL_SCRAM_SHA_256);
    CHECK_INT(say(&t, "n,,n=nobody,r=1"), SASL_MORE);
    snprintf(first, sizeof first, "%s", t.out.s);
    talk_fini(&t);
    talk_init(&t, SASL_SCRAM_SHA_256);
    CHECK_INT(say(&t, "n,,n=nobody,r=1"), SASL_MORE);
    CHECK_STR(t.out.s, first);
    talk_fini(&t);
    talk_init(&t, SASL_SCRAM_SHA_256);
    CHECK_INT(say(&t, "n,,n=nobody2,r=1"), SASL_MORE);
    CHECK(strcmp(t.out.s, first) != 0);
    talk_fini(&t);
}
TEST(a_stranger_cannot_tell_by_the_salt_who_exists)
{
    struct talk t;
    struct strbuf salt;
    strbuf_init(&salt);
    talk_init(&t, SASL_SCRAM_SHA_256);
    CHECK_INT(say(&t, "n,,n=nobody,r=1"), SASL_MORE);
    const char *at = strstr(t.out.s, ",s=") + 3;
    CHECK(base64_read(slice_of(at, strcspn(at, ",")), &salt));
    CHECK_INT(salt.n, 24); /* as `moldau configs` makes them */
    talk_fini(&t);
    talk_init(&t, SASL_SCRAM_SHA_256);
    CHECK_INT(say(&t, "n,,n=nobody3,r=1"), SASL_MORE);
    at = strstr(t.out.s, ",s=") + 3;
    strbuf_reset(&salt);
    CHECK(base64_read(slice_of(at, strcspn(at, ",")), &salt));
    CHECK_INT(salt.n, 26); /* as others of this cluster */
    CHECK_INT(strspn(strbuf_cstr(&salt), "0123456789abcdefghijklmnopqrstuvwxyz"), 26);
    CHECK(strstr(t.out.s, ",i=8192"));
    talk_fini(&t);
    strbuf_fini(&salt);
}

static enum sasl_result plain(const char *text, size_t n, const char *name)
{
    struct talk t;
    char a[] = "alice", b[] = "wonder;land", c[] = "al", d[] = "";
    struct plain_user users[] = {{a, b}, {c, d}};
    talk_init(&t, SASL_PLAIN);
    t.rules.users = users;
    t.rules.users_n = 2;
    enum sasl_result r = sasl_step(t.s, &t.world, slice_of(text, n), &t.out, &t.why);
    ASSERT(r != SASL_DONE || strcmp(sasl_principal(t.s), name) == 0);
    talk_fini(&t);
    return r;
}
#define PLAIN(text) plain(text, sizeof text - 1, "User:alice")
TEST(plain_has_three_parts)
{
    CHECK_INT(PLAIN("\0alice\0wonder;land"), SASL_DONE);
    CHECK_INT(PLAIN("alice\0alice\0wonder;land"), SASL_DONE);
    CHECK_INT(PLAIN("bob\0alice\0wonder;land"), SASL_REFUSED);
    CHECK_INT(PLAIN("\0alice\0wonder;lanD"), SASL_REFUSED);
    CHECK_INT(PLAIN("\0alice\0wonder;land\0"), SASL_REFUSED);
    CHECK_INT(PLAIN("\0alice\0"), SASL_REFUSED);
    CHECK_INT(PLAIN("\0alice"), SASL_REFUSED);
    CHECK_INT(PLAIN("\0Alice\0wonder;land"), SASL_REFUSED);
    CHECK_INT(PLAIN("\0al\0"), SASL_REFUSED); /* whose password is empty has none */
    CHECK_INT(PLAIN("\0\0"), SASL_REFUSED);
    CHECK_INT(PLAIN(""), SASL_REFUSED);
    CHECK_INT(PLAIN("alice"), SASL_REFUSED);
}
