/* The node remembers what it has applied in APPLIED_FILE, beside its metadata log. That file has the format
 * of a snapshot, and holds the same salted keys as the metadata. Without it, the records that the directory
 * was formatted with take its place. If those are missing too, nothing tells whether the list or the cluster
 * is newer, and the cluster's users stay as they are.
 *
 *   scram_users_apply -> users_step -> controller -> users_changed -> users_step -> ... -> users_finish
 *
 * 1. APPLIED_FILE is written only after the controller has committed every change, so a crash repeats them.
 * 2. A request has one mechanism, because Apache Kafka's controller refuses to alter a user twice in one. */
#include "server/scram_users.h"
#include "api/handlers.h"
#include "auth/sasl.h"
#include "base/props.h"
#include "base/text.h"
#include "controller/controller.h"
#include "controller/kraft.h"
#include "ctl/snapshot.h"
#include "kp/alter_user_scram_credentials.h"
#include "kp/user_scram_credential_record.h"
#include "membership/ask.h"
#include "server/peers.h"

#include <stdlib.h>

#define SETTING "moldau.scram.users"
#define APPLIED_FILE ".moldau-scram-users"
#define ITERATIONS 4096
#define SALT_BYTES 32
#define KEY_BYTES_MAX 64
#define RETRY_MS 1000
#define POLL_MS 10
#define POLLS_MAX 500 /* another node may replace a credential before this one has seen its own */

typedef struct kp_user_scram_credential_record credential;

enum user_state {
    USER_SETTLED,
    USER_UNKNOWN,   /* this node has never applied it, but another node may have */
    USER_CHANGED,   /* it has to be set or removed */
    USER_COMMITTED, /* it has been, but this node's image may not show that yet */
};

struct user {
    credential is; /* mechanism 0: only the credentials that were applied before follow the password */
    struct slice password; /* null: the user was taken off the list */
    struct slice salted;
    enum user_state state;
};

struct scram_users {
    struct arena arena;
    struct openssl crypto;
    struct user *v;
    size_t n;
    credential *applied;
    size_t applied_n;
    const char *path;
    bool is_recorded; /* APPLIED_FILE agrees with the list */
    bool may_create;  /* a USER_UNKNOWN that the cluster lacks is known to be new */

    struct broker *zero;
    struct kp_alter_user_scram_credentials_request request;
    struct kp_alter_user_scram_credentials_response response;
    int8_t mechanism; /* of the request */
    struct ctl_op op;
    struct controller_ask ask;
    struct timer timer;
    int polls;
    void (*done)(void *arg, bool applied);
    void *arg;
};

static enum sasl_mechanism mechanism_of(const credential *c)
{
    return c->mechanism == 1 ? SASL_SCRAM_SHA_256 : SASL_SCRAM_SHA_512;
}

/* ---- the list ---- */

/* [MECHANISM]:NAME="PASSWORD". The user borrows from the line. */
static bool user_parse(struct slice line, struct user *out)
{
    struct slice mechanism = text_take_until(&line, ':');
    const uint8_t *quote = line.n ? memmem(line.p, line.n, "=\"", 2) : NULL, *end = line.p + line.n;
    int m = sasl_mechanism_find(mechanism);
    if (!quote || quote == line.p || end - quote < 4 || end[-1] != '"' ||
        (mechanism.n && m != SASL_SCRAM_SHA_256 && m != SASL_SCRAM_SHA_512))
        return false;
    *out = (struct user){.password = slice_of(quote + 2, (size_t)(end - quote) - 3)};
    out->is.name = slice_of(line.p, (size_t)(quote - line.p));
    out->is.mechanism = (int8_t)(!mechanism.n ? 0 : m == SASL_SCRAM_SHA_256 ? 1 : 2);
    return true;
}

static struct user *user_find(const struct scram_users *u, int8_t mechanism, struct slice name)
{
    for (size_t i = 0; i < u->n; i++)
        if (u->v[i].is.mechanism == mechanism && slice_eq(u->v[i].is.name, name)) return &u->v[i];
    return NULL;
}

static struct user *user_add(struct scram_users *u, struct user x)
{
    u->v = xrealloc(u->v, (u->n + 1) * sizeof *u->v);
    u->v[u->n] = x;
    return &u->v[u->n++];
}

/* A later line replaces an earlier one. */
static int users_parse(struct scram_users *u, const struct conf *c, struct strbuf *why)
{
    struct slice text = slice_cstr(conf_str(c, CONF_MOLDAU_SCRAM_USERS));
    for (int number = 1; text.n; number++) {
        struct user x;
        if (!user_parse(java_trim(text_take_until(&text, '\n')), &x)) {
            strbuf_printf(why, SETTING ": line %d is not MECHANISM:NAME=\"PASSWORD\"", number);
            return ERR_INVALID_CONFIG;
        }
        struct user *same = user_find(u, x.is.mechanism, x.is.name);
        if (same) *same = x;
        else user_add(u, x);
    }
    return 0;
}

int scram_users_check(const struct conf *c, struct strbuf *why)
{
    struct scram_users u = {0};
    int rc = users_parse(&u, c, why);
    free(u.v);
    return rc;
}

/* ---- passwords ---- */

/* Fills in the keys for the salt and the iterations that c has. Returns the salted password. */
static struct slice credential_derive(struct scram_users *u, credential *c, struct slice password)
{
    const struct openssl *o = &u->crypto;
    uint8_t *salted = arena_alloc(&u->arena, 3 * (size_t)KEY_BYTES_MAX), *stored = salted + KEY_BYTES_MAX,
            *server = stored + KEY_BYTES_MAX;
    bool small = mechanism_of(c) == SASL_SCRAM_SHA_256;
    size_t n = small ? 32 : 64;
    o->PKCS5_PBKDF2_HMAC((const char *)password.p, (int)password.n, c->salt.p, (int)c->salt.n, c->iterations,
                         small ? o->EVP_sha256() : o->EVP_sha512(), (int)n, salted);
    scram_keys(o, mechanism_of(c), slice_of(salted, n), stored, server);
    c->stored_key = slice_of(stored, n);
    c->server_key = slice_of(server, n);
    return slice_of(salted, n);
}

static bool credential_has_password(struct scram_users *u, const credential *c, struct slice password)
{
    credential derived = *c;
    (void)credential_derive(u, &derived, password);
    return slice_eq(derived.stored_key, c->stored_key);
}

static void user_salt(struct scram_users *u, struct os *os, struct user *x, enum user_state state)
{
    uint8_t *salt = arena_alloc(&u->arena, SALT_BYTES);
    os_entropy(os, salt, SALT_BYTES);
    x->is.salt = slice_of(salt, SALT_BYTES);
    x->is.iterations = ITERATIONS;
    x->salted = credential_derive(u, &x->is, x->password);
    x->state = state;
}

/* ---- what was applied ---- */
static int applied_take(void *arg, struct slice value, int64_t offset, int control)
{
    struct scram_users *u = arg;
    credential c;
    (void)offset;
    if (control >= 0 ||
        ctl_read(arena_slice_dup(&u->arena, value), &kp_user_scram_credential_record_message, &u->arena, &c))
        return 0;
    u->applied = xrealloc(u->applied, (u->applied_n + 1) * sizeof *u->applied);
    u->applied[u->applied_n++] = c;
    return 0;
}

static int applied_read(struct scram_users *u, struct os *os, const char *path, struct strbuf *why)
{
    struct strbuf bytes = {0};
    char fault[IMAGE_WHY_BYTES];
    int64_t last_ms;
    int rc = os_read_file(os, path, 64 << 20, &bytes);
    if (rc && rc != ERR_NOENT) strbuf_printf(why, "cannot read %s: %s", path, os_why());
    if (rc == 0 && (rc = snapshot_read(strbuf_slice(&bytes), &last_ms, applied_take, u, fault)) != 0)
        strbuf_printf(why, "%s: %s", path, fault);
    strbuf_fini(&bytes);
    return rc;
}

static int formatted_read(struct scram_users *u, struct os *os, const char *meta_dir, struct strbuf *why)
{
    char name[SNAPSHOT_NAME_BYTES];
    snapshot_name(0, 0, name);
    int rc = applied_read(u, os, arena_printf(&u->arena, "%s/bootstrap.checkpoint", meta_dir), why);
    if (rc != ERR_NOENT) return rc;
    return applied_read(u, os, arena_printf(&u->arena, "%s/" METADATA_TOPIC "-0/%s", meta_dir, name), why);
}

static int applied_write(const struct scram_users *u)
{
    struct os *os = u->zero->shard->os;
    struct ctl_records rs;
    struct kp_writer bytes;
    ctl_records_init(&rs);
    kp_writer_init(&bytes, 0);
    for (size_t i = 0; i < u->n; i++)
        if (u->v[i].is.mechanism && u->v[i].password.p)
            ctl_put(&rs, &kp_user_scram_credential_record_message, 0, &u->v[i].is);
    snapshot_write(&rs, &(struct quorum){0}, 0, 0, os_wall_ms(os), &bytes);
    struct slice all = kp_writer_slice(&bytes);
    int rc = os_write_file_atomic(os, u->path, all.p, all.n);
    kp_writer_fini(&bytes);
    ctl_records_fini(&rs);
    return rc;
}

/* removes: a credential that the list lacks is known to have come from an earlier list. */
static void applied_compare(struct scram_users *u, struct os *os, const credential *was, bool removes)
{
    struct user *x = user_find(u, was->mechanism, was->name), *other = user_find(u, 0, was->name);
    if (!x && !other && !removes) {
        logline(LOG_WARN, "config",
                "the SCRAM user %.*s is not in " SETTING ", but stays, because `storage format` has added it",
                (int)was->name.n, (const char *)was->name.p);
        return;
    }
    if (!x)
        x = user_add(u, (struct user){.is = *was, .password = other ? other->password : (struct slice){0}});
    if (!x->password.p) x->state = USER_CHANGED;
    else if (credential_has_password(u, was, x->password)) x->is = *was;
    else user_salt(u, os, x, USER_CHANGED);
}

static int users_compare(struct scram_users *u, struct os *os, const struct conf *c, const char *meta_dir,
                         struct strbuf *why)
{
    int rc = applied_read(u, os, u->path, why);
    bool has_file = rc == 0;
    if (rc && rc != ERR_NOENT)
        strbuf_add_cstr(why, "; remove it, and check the cluster's SCRAM users against " SETTING);
    if (rc == ERR_NOENT && u->n) rc = formatted_read(u, os, meta_dir, why);
    u->may_create = rc == 0;
    if (rc && rc != ERR_NOENT) return rc;
    if ((u->n || u->applied_n) && (rc = openssl_load(&u->crypto, why)) != 0) return rc;

    /* A new directory may have been formatted by a script with users of its own. */
    bool removes = has_file || (u->applied_n && node_has_run(os, c));
    for (size_t i = 0; i < u->applied_n; i++) applied_compare(u, os, &u->applied[i], removes);
    u->is_recorded = has_file;
    for (size_t i = 0; i < u->n; i++) {
        struct user *x = &u->v[i];
        if (x->is.mechanism && !x->is.salt.p) user_salt(u, os, x, has_file ? USER_CHANGED : USER_UNKNOWN);
        u->is_recorded &= x->state == USER_SETTLED;
    }
    return 0;
}

int scram_users_open(struct os *os, const struct conf *c, const char *meta_dir, struct scram_users **out,
                     struct strbuf *why)
{
    *out = NULL;
    if (!conf_has(c, CONF_MOLDAU_SCRAM_USERS)) return 0;
    struct scram_users *u = xcalloc(1, sizeof *u);
    controller_ask_init(&u->ask);
    u->path = arena_printf(&u->arena, "%s/" APPLIED_FILE, meta_dir);
    int rc = users_parse(u, c, why);
    if (rc == 0) rc = users_compare(u, os, c, meta_dir, why);
    if (rc) scram_users_free(u);
    else *out = u;
    return rc;
}

void scram_users_free(struct scram_users *u)
{
    if (!u) return;
    controller_ask_fini(&u->ask);
    arena_fini(&u->arena);
    free(u->applied);
    free(u->v);
    free(u);
}

/* ---- applying ---- */
static bool cluster_credential(struct scram_users *u, const struct user *x, credential *out)
{
    struct strbuf key = {0};
    strbuf_add_char(&key, (char)x->is.mechanism);
    strbuf_add_slice(&key, x->is.name);
    const struct image_fact *f = image_fact(&u->zero->image, IMAGE_SCRAM, strbuf_slice(&key));
    strbuf_fini(&key);
    return f && scram_record_read(&u->arena, image_fact_record(f), out) == 0;
}

/* A node without earlier records cannot tell a user that was taken off the list from one added by hand. */
static void unlisted_warn(struct scram_users *u, struct image_fact **stored, int stored_n)
{
    for (int i = 0; i < stored_n; i++) {
        credential c;
        if (scram_record_read(&u->arena, image_fact_record(stored[i]), &c) ||
            user_find(u, c.mechanism, c.name) || user_find(u, 0, c.name))
            continue;
        logline(LOG_WARN, "config",
                "user %.*s is not in " SETTING
                ", but keeps its %s password, because this node cannot tell whether it was listed before; to "
                "delete it, run `moldau configs`",
                (int)c.name.n, (const char *)c.name.p, sasl_mechanism_name(mechanism_of(&c)));
    }
}

/* Drops the changes that the cluster has already, and decides about the users that are unknown. */
static void users_check_image(struct scram_users *u)
{
    int stored_n;
    struct image_fact **facts = image_facts(&u->zero->image, IMAGE_SCRAM, &stored_n);
    if (u->n && !u->may_create) unlisted_warn(u, facts, stored_n);
    free(facts);

    for (size_t i = 0; i < u->n; i++) {
        struct user *x = &u->v[i];
        credential stored;
        bool exists = cluster_credential(u, x, &stored);
        if (x->state == USER_SETTLED && x->is.mechanism && !exists)
            logline(LOG_WARN, "config",
                    "user %.*s is in " SETTING ", but its %s password has been deleted from the cluster; set "
                    "it with `moldau configs`, or take the user off the list",
                    (int)x->is.name.n, (const char *)x->is.name.p, sasl_mechanism_name(mechanism_of(&x->is)));
        if (x->state == USER_SETTLED) continue;
        if (x->password.p ? exists && credential_has_password(u, &stored, x->password) : !exists)
            x->state = USER_SETTLED;
        else if (!exists && (u->may_create || !stored_n)) x->state = USER_CHANGED;
        else if (x->state == USER_UNKNOWN)
            logline(LOG_WARN, "config",
                    "the cluster has %s %s password for user %.*s than " SETTING
                    ", and keeps that, because this node cannot tell which is newer; to change it, run "
                    "`moldau configs`",
                    exists ? "another" : "no", sasl_mechanism_name(mechanism_of(&x->is)), (int)x->is.name.n,
                    (const char *)x->is.name.p);
    }
}

static bool image_is_behind(struct scram_users *u)
{
    for (size_t i = 0; i < u->n; i++) {
        const struct user *x = &u->v[i];
        credential stored;
        if (x->state != USER_COMMITTED) continue;
        bool exists = cluster_credential(u, x, &stored);
        if (x->password.p ? !exists || !slice_eq(stored.salt, x->is.salt) : exists) return true;
    }
    return false;
}

static void users_finish(struct scram_users *u)
{
    /* A full disk must not stop the node. The next start finds that the cluster has these changes. */
    if (!u->is_recorded && applied_write(u))
        logline(LOG_ERROR, "config", "cannot write %s: %s", u->path, os_why());
    u->done(u->arg, true);
}

static void users_changed(struct scram_users *u, int rc)
{
    int16_t code = 0;
    for (int32_t i = 0; rc == 0 && !code && i < u->response.results_n; i++)
        if (u->response.results[i].error_code != KERR_RESOURCE_NOT_FOUND)
            code = u->response.results[i].error_code;
    if (code == KERR_CLUSTER_AUTHORIZATION_FAILED || code == KERR_UNACCEPTABLE_CREDENTIAL ||
        code == KERR_UNSUPPORTED_VERSION || code == KERR_POLICY_VIOLATION) {
        logline(LOG_ERROR, "config", "the controller refuses the changes of " SETTING ": %s; %s",
                kafka_error_text(code),
                code == KERR_CLUSTER_AUTHORIZATION_FAILED
                    ? "allow this node's principal Alter on the cluster, or undo the change"
                    : "undo the change");
        u->done(u->arg, false);
        return;
    }
    if (rc || code) {
        logline(LOG_WARN, "config", "cannot apply " SETTING " yet: %s",
                rc ? err_text(rc) : kafka_error_text(code));
        timer_set_ms(u->zero->shard, &u->timer, RETRY_MS);
        return;
    }
    for (size_t i = 0; i < u->n; i++) {
        struct user *x = &u->v[i];
        if (x->state != USER_CHANGED || x->is.mechanism != u->mechanism) continue;
        x->state = USER_COMMITTED;
        logline(LOG_INFO, "config", "%s the %s credential of user %.*s, because " SETTING " has changed",
                x->password.p ? "set" : "removed", sasl_mechanism_name(mechanism_of(&x->is)),
                (int)x->is.name.n, (const char *)x->is.name.p);
    }
    timer_set_ms(u->zero->shard, &u->timer, 0);
}

static void change_build(struct ctl_op *op, struct broker *zero, struct ctl_now *now, struct ctl_records *rs)
{
    struct scram_users *u = CONTAINER_OF(op, struct scram_users, op);
    (void)now;
    scram_alter_own(zero, &u->arena, &u->request, &u->response, rs);
}

static void change_done(struct ctl_op *op, struct shard *home)
{
    (void)home;
    users_changed(CONTAINER_OF(op, struct scram_users, op), op->err);
}

static int16_t change_code(const struct client_call *call)
{
    const struct kp_alter_user_scram_credentials_response *r = call->resp;
    return r->results_n && r->results[0].error_code == KERR_NOT_CONTROLLER ? KERR_NOT_CONTROLLER : 0;
}

static void change_answered(struct controller_ask *ask, struct shard *home)
{
    (void)home;
    users_changed(CONTAINER_OF(ask, struct scram_users, ask), ask->rc);
}

/* Returns false if no change is left. */
static bool request_fill(struct scram_users *u)
{
    struct kp_alter_user_scram_credentials_request *q = &u->request;
    q->deletions_n = q->upsertions_n = 0;
    u->mechanism = 0;
    for (size_t i = 0; i < u->n; i++) {
        const struct user *x = &u->v[i];
        if (x->state != USER_CHANGED || (u->mechanism && x->is.mechanism != u->mechanism)) continue;
        u->mechanism = x->is.mechanism;
        if (x->password.p)
            q->upsertions[q->upsertions_n++] =
                (struct kp_alter_user_scram_credentials_request_scram_credential_upsertion){
                    x->is.name, x->is.mechanism, x->is.iterations, x->is.salt, x->salted};
        else
            q->deletions[q->deletions_n++] =
                (struct kp_alter_user_scram_credentials_request_scram_credential_deletion){x->is.name,
                                                                                           x->is.mechanism};
    }
    return u->mechanism != 0;
}

static void users_step(struct timer *t, struct shard *s)
{
    struct scram_users *u = CONTAINER_OF(t, struct scram_users, timer);
    struct broker *zero = s->broker;
    if (zero->phase == PHASE_STOPPING) return;
    if (!request_fill(u)) {
        if (zero->conf.is_broker && u->polls++ < POLLS_MAX && image_is_behind(u)) timer_set_ms(s, t, POLL_MS);
        else users_finish(u);
    } else if (controller_decides(zero)) {
        u->op = (struct ctl_op){.build = change_build, .done = change_done};
        ctl_submit(zero, &u->op);
    } else {
        u->ask.call.key = KP_API_ALTER_USER_SCRAM_CREDENTIALS;
        u->ask.call.req = &u->request;
        u->ask.call.resp = &u->response;
        u->ask.call.code = change_code;
        u->ask.call.timeout_ms = 5 * RETRY_MS; /* meanwhile this node may have become the controller */
        u->ask.done = change_answered;
        controller_ask(zero, &u->ask);
    }
}

void scram_users_apply(struct scram_users *u, struct broker *zero, void (*done)(void *arg, bool applied),
                       void *arg)
{
    u->zero = zero;
    u->done = done;
    u->arg = arg;
    u->request.deletions = arena_zalloc(&u->arena, u->n, sizeof *u->request.deletions);
    u->request.upsertions = arena_zalloc(&u->arena, u->n, sizeof *u->request.upsertions);
    if (zero->conf.is_broker) users_check_image(u);
    u->timer.fire = users_step;
    timer_set_ms(zero->shard, &u->timer, 0);
}
