/* The part of Amazon MSK's requests that is about what is in a cluster: topics, and users whose names and
 * passwords are in secrets. The brokers answer in milliseconds; who cannot be reached is given up at once. */
#include "cluster/configs_int.h"
#include "up/up_fleet.h"
#include "msk/nodes.h"

#include <stdio.h>
#include <stdlib.h>

#define BAD "BadRequestException"
#define SECRET_BYTES_MAX 65536

/* False: nobody answers, and a->why says why. To be closed in any case. */
static bool open_cluster(const struct fleet *f, const json_t *k, struct admin *a)
{
    char path[4400];
    struct strbuf servers;
    fleet_path(f, k, UP_ADMIN, path);
    strbuf_init(&servers);
    msk_inner_servers(k, &servers);
    bool well = admin_connect(a, strbuf_cstr(&servers), path) == 0;
    strbuf_fini(&servers);
    return well;
}

/* ---- secrets ---- */
/* arn:aws:secretsmanager:REGION:ACCOUNT:secret:NAME-xxxxxx is the file secrets/NAME.json: there is no Secrets
 * Manager here, and one in the cloud is none of our business. */
static bool read_secret(const struct fleet *f, const char *arn, json_t **out, struct strbuf *why)
{
    const char *name = strstr(arn, ":secret:"), *dash = name ? strrchr(name, '-') : NULL;
    struct strbuf text;
    char path[4600];
    *out = NULL;
    if (!dash || strlen(dash) != 7 || strlen(name) > 200 || strchr(name, '/')) {
        strbuf_printf(
            why, "%s is not the ARN of a secret: arn:aws:secretsmanager:REGION:ACCOUNT:secret:NAME-xxxxxx",
            arn);
        return false;
    }
    snprintf(path, sizeof path, "%s/secrets/%.*s.json", f->home, (int)(dash - name - 8), name + 8);
    strbuf_init(&text);
    if (os_read_file(NULL, path, SECRET_BYTES_MAX, &text))
        strbuf_printf(why, "The secret refers to the file %s, which cannot be read: %s", path, os_why());
    else if (!(*out = json_loadb(text.s, text.n, 0, NULL)) || !*msk_text(*out, "username") ||
             !*msk_text(*out, "password")) {
        strbuf_printf(why, "%s is not of the form {\"username\": \"alice\", \"password\": \"...\"}", path);
        json_decref(*out);
        *out = NULL;
    }
    if (text.s) explicit_bzero(text.s, text.n);
    strbuf_fini(&text);
    return *out != NULL;
}
static bool user_alter(struct admin *a, const char *user, const char *password, struct strbuf *why)
{
    struct strbuf value = {0};
    if (password) strbuf_printf(&value, "password=%s", password);
    int rc = configs_users_alter(
        a, user, &(struct change){.name = "SCRAM-SHA-512", .value = password ? value.s : NULL}, 1);
    if (rc) strbuf_add_slice(why, strbuf_slice(&a->why));
    if (value.n) explicit_bzero(value.s, value.n);
    strbuf_fini(&value);
    return rc == 0;
}

/* Maps each associated ARN to the user that it has created, since its file may have changed or gone. */
static json_t *secret_users(json_t *k)
{
    if (!json_object_get(k, "secretUsers")) json_object_set_new(k, "secretUsers", json_object());
    return json_object_get(k, "secretUsers");
}

/* Deletes the user that this secret has created, unless another secret has it too. */
static bool user_release(struct admin *a, json_t *k, const char *arn, const char *user, struct strbuf *why)
{
    const char *other;
    json_t *name;
    json_object_foreach(secret_users(k), other, name)
    {
        if (strcmp(other, arn) != 0 && json_is_string(name) && strcmp(json_string_value(name), user) == 0)
            return true;
    }
    return user_alter(a, user, NULL, why);
}

static bool secret_add(struct fleet *f, struct admin *a, json_t *k, const char *arn, struct strbuf *why)
{
    json_t *secret;
    if (!read_secret(f, arn, &secret, why)) return false;
    const char *user = msk_text(secret, "username"),
               *before = json_string_value(json_object_get(secret_users(k), arn));
    bool is_ours = strcmp(user, "moldau") == 0;
    if (is_ours)
        strbuf_add_cstr(why, "The user name moldau is reserved: the brokers use it as a super user.");
    bool done = !is_ours && user_alter(a, user, msk_text(secret, "password"), why) &&
                (!before || strcmp(before, user) == 0 || user_release(a, k, arn, before, why));
    if (done) json_object_set_new(secret_users(k), arn, json_string(user));
    json_decref(secret);
    return done;
}

/* Earlier releases did not note the user, so only the file can name it. */
static bool secret_remove(struct fleet *f, struct admin *a, json_t *k, const char *arn, struct strbuf *why)
{
    json_t *secret = NULL;
    const char *user = json_string_value(json_object_get(secret_users(k), arn));
    if (!user && !read_secret(f, arn, &secret, why)) return false;
    bool done = user_release(a, k, arn, user ? user : msk_text(secret, "username"), why);
    if (done) json_object_del(secret_users(k), arn);
    json_decref(secret);
    return done;
}

bool live_secrets(struct fleet *f, json_t *k, struct strbuf *why)
{
    const json_t *all = json_object_get(k, "secrets");
    struct admin a;
    bool well = true;
    if (!json_array_size(all)) return true;
    if (!open_cluster(f, k, &a)) {
        strbuf_add_slice(why, strbuf_slice(&a.why));
        well = false;
    }
    for (size_t i = 0; well && i < json_array_size(all); i++)
        well = secret_add(f, &a, k, json_string_value(json_array_get(all, i)), why);
    admin_close(&a);
    return well;
}

static size_t index_of(const json_t *all, const char *text)
{
    size_t i = 0;
    while (i < json_array_size(all) && strcmp(json_string_value(json_array_get(all, i)), text) != 0) i++;
    return i;
}
static void change_secrets(struct fleet *f, struct admin *a, const struct msk_live_call *c,
                           struct msk_reply *out)
{
    json_t *asked = json_object_get(c->body, "secretArnList"), *have = json_object_get(c->cluster, "secrets"),
           *failed = json_array(), *v;
    struct strbuf why;
    size_t i;
    strbuf_init(&why);
    json_array_foreach(asked, i, v)
    {
        const char *arn = json_string_value(v) ? json_string_value(v) : "";
        size_t at = index_of(have, arn);
        strbuf_reset(&why);
        if (!(c->what == MSK_ADD_SECRETS ? secret_add : secret_remove)(f, a, c->cluster, arn, &why))
            json_array_append_new(failed, json_pack("{s:s, s:s, s:s}", "secretArn", arn, "errorCode",
                                                    "InvalidSecret", "errorMessage", strbuf_cstr(&why)));
        else if (c->what == MSK_ADD_SECRETS && at == json_array_size(have)) json_array_append(have, v);
        else if (c->what == MSK_REMOVE_SECRETS && at < json_array_size(have)) json_array_remove(have, at);
    }
    strbuf_fini(&why);
    out->body = json_pack("{s:O, s:o}", "clusterArn", msk_at(c->cluster, "info.clusterArn"),
                          "unprocessedScramSecrets", failed);
}

void live_answer(struct fleet *f, const struct msk_live_call *c, struct msk_reply *out)
{
    struct admin a;
    if (!open_cluster(f, c->cluster, &a))
        msk_refuse(out, "ServiceUnavailableException", NULL, "The brokers do not respond: %s",
                   strbuf_cstr(&a.why));
    else if (c->what == MSK_ADD_SECRETS || c->what == MSK_REMOVE_SECRETS) change_secrets(f, &a, c, out);
    else live_topics(&a, c, out);
    admin_close(&a);
}
