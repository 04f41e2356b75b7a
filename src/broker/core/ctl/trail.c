#include "ctl/trail.h"
#include "auth/acl.h"
#include "base/text.h"
#include "kp/metadata_records.h"

#define TEXT(s) (int)min_size((s).n, 300), (const char *)(s).p

enum { RESOURCE_TOPIC = 2, RESOURCE_BROKER = 4, RESOURCE_CLIENT_METRICS = 16, RESOURCE_GROUP = 32 };

/* Each function below describes the record if it is of its kind. */
struct describing {
    const struct image *im;
    struct slice record;
    struct arena arena;
    struct strbuf line;
};
#define IS(x, type, out) (ctl_read((x)->record, &kp_##type##_message, &(x)->arena, (out)) == 0)

static void topic_describe(struct describing *x)
{
    struct kp_topic_record added;
    struct kp_remove_topic_record removed;
    struct kp_partition_record part;
    const struct image_topic *t;
    if (IS(x, topic_record, &added)) strbuf_printf(&x->line, "created topic %.*s", TEXT(added.name));
    if (IS(x, partition_record, &part) && (t = image_topic_by_id(x->im, part.topic_id)) &&
        part.partition_id == t->parts_n)
        strbuf_printf(&x->line, "added partitions to topic %s, which had %d", t->name, t->parts_n);
    if (!IS(x, remove_topic_record, &removed) || !(t = image_topic_by_id(x->im, removed.topic_id))) return;
    const struct image_configs *c = image_configs(x->im, RESOURCE_TOPIC, slice_cstr(t->name));
    strbuf_printf(&x->line, "deleted topic %s, which had %d partition%s", t->name, t->parts_n,
                  t->parts_n == 1 ? "" : "s");
    for (int i = 0; c && i < c->n; i++)
        if (conf_def_topic(c->v[i].name))
            strbuf_printf(&x->line, ", %.*s=%.*s", TEXT(c->v[i].name), TEXT(c->v[i].value));
}

static void replicas_describe(struct describing *x)
{
    struct kp_partition_change_record r;
    if (!IS(x, partition_change_record, &r) || (r.replicas_n <= 0 && r.removing_replicas_n <= 0)) return;
    const struct image_topic *t = image_topic_by_id(x->im, r.topic_id);
    if (!t || r.partition_id < 0 || r.partition_id >= t->parts_n) return;
    const struct image_part *p = &t->parts[r.partition_id];
    if (p->adding_n > 0 || p->removing_n > 0) return; /* the line was written when the move began */
    strbuf_printf(&x->line, "reassigned %s-%d, whose replicas were", t->name, r.partition_id);
    for (int32_t i = 0; i < p->replicas_n; i++)
        strbuf_printf(&x->line, "%c%d", i ? ',' : ' ', p->replicas[i]);
}

static void value_add(struct strbuf *line, const char *before, struct slice value, bool secret)
{
    strbuf_add_cstr(line, before);
    if (value.p && !secret) strbuf_printf(line, "\"%.*s\"", TEXT(value));
    else strbuf_add_cstr(line, value.p ? "a hidden value" : "the default");
}

static void setting_describe(struct describing *x)
{
    struct kp_config_record r;
    if (!IS(x, config_record, &r)) return;
    const char *kind = r.resource_type == RESOURCE_TOPIC            ? "topic "
                       : r.resource_type == RESOURCE_GROUP          ? "group "
                       : r.resource_type == RESOURCE_CLIENT_METRICS ? "client metrics "
                       : r.resource_type != RESOURCE_BROKER         ? NULL
                       : r.resource_name.n                          ? "broker "
                                                                    : "all brokers";
    if (!kind) return; /* the state of mirrors and imports */
    const struct conf_def *d = conf_def_broker(r.name);
    bool secret = r.resource_type == RESOURCE_BROKER && (!d || conf_def_sensitive(d));
    strbuf_printf(&x->line, "changed %.*s of %s%.*s", TEXT(r.name), kind, TEXT(r.resource_name));
    value_add(&x->line, " from ",
              image_config(image_configs(x->im, r.resource_type, r.resource_name), r.name), secret);
    value_add(&x->line, " to ", r.value, secret);
}

static const char *or_unknown(const char *name)
{
    return name ? name : "UNKNOWN";
}

static void acl_describe(struct describing *x)
{
    struct kp_remove_access_control_entry_record removed;
    struct kp_access_control_entry_record r;
    const struct image_fact *old =
        IS(x, remove_access_control_entry_record, &removed)
            ? image_fact(x->im, IMAGE_ACL, slice_of(removed.id.b, sizeof removed.id.b))
            : NULL;
    if (ctl_read(old ? image_fact_record(old) : x->record, &kp_access_control_entry_record_message, &x->arena,
                 &r))
        return;
    strbuf_printf(&x->line, "%s the ACL %s %.*s %s on %s %s %.*s from %.*s", old ? "removed" : "added",
                  or_unknown(acl_permission_name(r.permission_type)), TEXT(r.principal),
                  or_unknown(acl_operation_name(r.operation)), or_unknown(acl_pattern_name(r.pattern_type)),
                  or_unknown(acl_resource_name(r.resource_type)), TEXT(r.resource_name), TEXT(r.host));
}

static void user_describe(struct describing *x)
{
    struct kp_user_scram_credential_record set;
    struct kp_remove_user_scram_credential_record r;
    const char *verb = "removed";
    if (IS(x, user_scram_credential_record, &set)) {
        r = (struct kp_remove_user_scram_credential_record){set.name, set.mechanism};
        const char *key =
            arena_printf(&x->arena, "%c%.*s", r.mechanism, (int)r.name.n, (const char *)r.name.p);
        verb = image_fact(x->im, IMAGE_SCRAM, slice_cstr(key)) ? "replaced" : "added";
    } else if (!IS(x, remove_user_scram_credential_record, &r)) return;
    strbuf_printf(&x->line, "%s the SCRAM-SHA-%d credential of user %.*s", verb, r.mechanism == 1 ? 256 : 512,
                  TEXT(r.name));
}

static void quota_describe(struct describing *x)
{
    struct kp_client_quota_record r, was;
    struct kp_writer key = {0};
    if (!IS(x, client_quota_record, &r)) return;
    image_quota_key(&r, &key);
    const struct image_fact *old = image_fact(x->im, IMAGE_QUOTA, kp_writer_slice(&key));
    strbuf_printf(&x->line, "changed the quota %.*s of", TEXT(r.key));
    for (int32_t i = 0; i < r.entity_n; i++) {
        struct slice name = r.entity[i].entity_name.p ? r.entity[i].entity_name : slice_cstr("<default>");
        strbuf_printf(&x->line, " %.*s %.*s", TEXT(r.entity[i].entity_type), TEXT(name));
    }
    bool had = old && image_quota_read(&x->arena, old, &was) == 0;
    strbuf_printf(&x->line, " from %s to %s", had ? arena_printf(&x->arena, "%.15g", was.value) : "none",
                  r.remove ? "none" : arena_printf(&x->arena, "%.15g", r.value));
    kp_writer_fini(&key);
}

void trail_describe(const struct image *im, const struct ctl_records *rs, const char *who, struct strbuf *out)
{
    struct describing x = {.im = im};
    for (int i = 0; i < rs->n; i++) {
        x.record = ctl_record(rs, i);
        topic_describe(&x);
        replicas_describe(&x);
        setting_describe(&x);
        acl_describe(&x);
        user_describe(&x);
        quota_describe(&x);
        arena_reset(&x.arena);
        if (!x.line.n) continue;
        text_add_printable(out, slice_of(who, strnlen(who, 300)));
        strbuf_add_char(out, ' ');
        text_add_printable(out, strbuf_slice(&x.line));
        strbuf_add_char(out, '\n');
        strbuf_reset(&x.line);
    }
    strbuf_fini(&x.line);
    arena_fini(&x.arena);
}
