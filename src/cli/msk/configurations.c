/* Configurations: settings of brokers by name, in revisions that never change. A revision keeps its text in
 * base64, as it is sent. */
#include "base/base64.h"
#include "base/text.h"
#include "conf/conf.h"
#include "msk/msk_int.h"

#include <stdio.h>
#include <stdlib.h>

/* Which nodes there are and how they are found is the control plane's. */
static const char *const ours[] = {"process.roles",
                                   "node.id",
                                   "broker.id",
                                   "broker.rack",
                                   "listeners",
                                   "advertised.listeners",
                                   "listener.security.protocol.map",
                                   "inter.broker.listener.name",
                                   "controller.listener.names",
                                   "controller.quorum.voters",
                                   "controller.quorum.bootstrap.servers",
                                   "log.dirs",
                                   "log.dir",
                                   "super.users",
                                   "authorizer.class.name"};

static json_t *find(const struct msk *m, const char *arn)
{
    size_t i;
    json_t *f;
    json_array_foreach(json_object_get(m->state, "configurations"), i, f)
    {
        if (strcmp(msk_text(f, "arn"), arn) == 0) return f;
    }
    return NULL;
}
static json_t *found(const struct msk *m, const struct msk_call *c, struct msk_reply *out)
{
    json_t *f = find(m, c->names[0]);
    /* Terraform's provider recognizes a deleted configuration by this error and these words. */
    if (!f) msk_refuse(out, BAD, "arn", "Configuration ARN does not exist: %s", c->names[0]);
    return f;
}
static json_t *revision_of(const json_t *f, long revision)
{
    return revision > 0 ? json_array_get(json_object_get(f, "revisions"), (size_t)revision - 1) : NULL;
}

bool msk_properties(const struct msk *m, const char *arn, long revision, struct strbuf *out)
{
    const char *text = msk_text(revision_of(find(m, arn), revision), "serverProperties");
    return revision_of(find(m, arn), revision) && base64_read(slice_cstr(text), out);
}

/* MSK's clusters run Kafka 3, whose configurations may have these. The brokers log them as unknown. */
static bool has_unusable(const struct conf *conf, struct strbuf *warnings)
{
    static const char *const removed[] = {
        "zookeeper.connection.timeout.ms", "zookeeper.session.timeout.ms", "log.message.format.version",
        "log.message.timestamp.difference.max.ms", "leader.imbalance.per.broker.percentage"};
    strbuf_reset(warnings);
    for (size_t i = 0; i < conf->extras_n; i++) {
        bool known = false;
        for (size_t k = 0; k < NELEMS(removed); k++) known |= strcmp(conf->extras[i].name, removed[k]) == 0;
        if (!known) conf_warn_unknown(slice_cstr(conf->extras[i].name), warnings);
    }
    struct conf_report r; /* the brokers would not start with these */
    conf_report_init(&r, conf);
    strbuf_add_slice(warnings, strbuf_slice(&r.unsupported));
    conf_report_fini(&r);
    return warnings->n > 0;
}

static bool check(const struct msk_call *c, struct msk_reply *out)
{
    struct strbuf text, errors, warnings;
    struct conf conf;
    strbuf_init(&text);
    strbuf_init(&errors);
    strbuf_init(&warnings);
    conf_init(&conf);
    if (!base64_read(slice_cstr(msk_text(c->body, "serverProperties")), &text) ||
        memchr(strbuf_cstr(&text), 0, text.n))
        msk_refuse(out, BAD, "serverProperties", "Server properties must be a base64 string.");
    else if (conf_load_file(&conf, strbuf_cstr(&text), text.n, &errors, &warnings) ||
             has_unusable(&conf, &warnings))
        msk_refuse(out, BAD, "serverProperties", "Invalid server properties: %s",
                   strbuf_cstr(errors.n ? &errors : &warnings));
    for (size_t i = 0; i < NELEMS(ours) && !out->error; i++) {
        const struct conf_def *d = conf_def_broker(slice_cstr(ours[i]));
        if (d && conf.settings[d->id].text[CONF_LAYER_STATIC].p)
            msk_refuse(out, BAD, "serverProperties", "%s cannot be set in a configuration.", ours[i]);
    }
    conf_fini(&conf);
    strbuf_fini(&text);
    strbuf_fini(&errors);
    strbuf_fini(&warnings);
    return !out->error;
}

static void add_revision(const struct msk_call *c, json_t *f)
{
    json_t *all = json_object_get(f, "revisions");
    json_array_append_new(all, json_pack("{s:i, s:o, s:s, s:s}", "revision", (int)json_array_size(all) + 1,
                                         "creationTime", msk_time(c->q->now_ms), "description",
                                         msk_text(c->body, "description"), "serverProperties",
                                         msk_text(c->body, "serverProperties")));
}
/* Without what is in it. */
static json_t *revision_told(const json_t *r)
{
    json_t *out = json_object();
    msk_take(out, r, "revision");
    msk_take(out, r, "creationTime");
    msk_take(out, r, "description");
    return out;
}
/* What a change is answered with. */
static json_t *told_change(const json_t *f, bool whole)
{
    static const char *const members[] = {"name", "state", "creationTime"};
    const json_t *all = json_object_get(f, "revisions");
    json_t *out = json_pack("{s:O, s:o}", "arn", json_object_get(f, "arn"), "latestRevision",
                            revision_told(json_array_get(all, json_array_size(all) - 1)));
    for (size_t i = 0; whole && i < NELEMS(members); i++) msk_take(out, f, members[i]);
    return out;
}
static json_t *told(const json_t *f)
{
    const json_t *all = json_object_get(f, "revisions");
    json_t *out = json_copy((json_t *)(uintptr_t)f);
    json_object_del(out, "revisions");
    json_object_set_new(out, "latestRevision", revision_told(json_array_get(all, json_array_size(all) - 1)));
    return out;
}

void msk_configuration_create(struct msk *m, const struct msk_call *c, struct msk_reply *out)
{
    const char *name = msk_text(c->body, "name");
    json_t *all = json_object_get(m->state, "configurations"), *f,
           *versions = json_object_get(c->body, "kafkaVersions");
    char uuid[37], arn[256];
    size_t i;
    if (!*name || strlen(name) > 100 || strpbrk(name, "/:%"))
        msk_refuse(out, BAD, "name", "A configuration needs a name that contains neither / nor :");
    json_array_foreach(all, i, f)
    {
        if (!out->error && strcmp(msk_text(f, "name"), name) == 0)
            msk_refuse(out, "ConflictException", "name", "A configuration named %s already exists.", name);
    }
    if (out->error || !check(c, out)) return;
    msk_uuid(c->q->dice, uuid);
    snprintf(arn, sizeof arn, "arn:aws:kafka:%.60s:%.12s:configuration/%s/%s-1", msk_text(m->state, "region"),
             msk_text(m->state, "account"), name, uuid);
    f = json_pack("{s:s, s:s, s:s, s:O, s:o, s:s, s:[]}", "arn", arn, "name", name, "description",
                  msk_text(c->body, "description"), "kafkaVersions",
                  json_is_array(versions) ? versions : json_null(), "creationTime", msk_time(c->q->now_ms),
                  "state", "ACTIVE", "revisions");
    if (!json_is_array(versions)) json_object_set_new(f, "kafkaVersions", json_array());
    add_revision(c, f);
    json_array_append_new(all, f);
    out->body = told_change(f, true);
}
void msk_configuration_update(struct msk *m, const struct msk_call *c, struct msk_reply *out)
{
    json_t *f = found(m, c, out);
    if (!f || !check(c, out)) return;
    add_revision(c, f);
    out->body = told_change(f, false);
}
void msk_configuration_describe(struct msk *m, const struct msk_call *c, struct msk_reply *out)
{
    const json_t *f = found(m, c, out);
    if (f) out->body = told(f);
}
void msk_configuration_list(struct msk *m, const struct msk_call *c, struct msk_reply *out)
{
    json_t *all = json_array(), *f;
    size_t i;
    json_array_foreach(json_object_get(m->state, "configurations"), i, f)
    {
        json_array_append_new(all, told(f));
    }
    msk_list(c, out, "configurations", all);
}
void msk_configuration_delete(struct msk *m, const struct msk_call *c, struct msk_reply *out)
{
    json_t *f = found(m, c, out), *all = json_object_get(m->state, "configurations"), *k;
    size_t i;
    if (!f) return;
    json_array_foreach(msk_clusters(m), i, k)
    {
        if (strcmp(msk_text(k, "info.currentBrokerSoftwareInfo.configurationArn"), c->names[0]) == 0) {
            msk_refuse(out, BAD, "arn", "The cluster %s uses this configuration.",
                       msk_text(k, "info.clusterName"));
            return;
        }
    }
    out->body = json_pack("{s:s, s:s}", "arn", c->names[0], "state", "DELETING");
    for (i = 0; i < json_array_size(all); i++)
        if (json_array_get(all, i) == f) {
            json_array_remove(all, i);
            return;
        }
}

void msk_revision_list(struct msk *m, const struct msk_call *c, struct msk_reply *out)
{
    const json_t *f = found(m, c, out);
    json_t *all = json_array(), *r;
    size_t i;
    json_array_foreach(json_object_get(f, "revisions"), i, r)
    {
        json_array_append_new(all, revision_told(r));
    }
    if (f) msk_list(c, out, "revisions", all);
    else json_decref(all);
}
void msk_revision_describe(struct msk *m, const struct msk_call *c, struct msk_reply *out)
{
    const json_t *f = found(m, c, out);
    json_t *r = revision_of(f, text_i64_or(c->names[1], 0));
    if (f && !r) msk_refuse(out, NOT_FOUND, "revision", "The configuration has no revision %s.", c->names[1]);
    if (!r) return;
    out->body = json_copy(r);
    json_object_set(out->body, "arn", json_object_get(f, "arn"));
}
