/* A mirror that was stored without an id marks its ACLs with mirr and the CRC-32C of its name. */
#include "ctl/mirrors.h"
#include "base/base64.h"
#include "base/hash.h"
#include "base/text.h"
#include "ctl/elect.h"
#include "kp/access_control_entry_record.h"
#include "kp/remove_access_control_entry_record.h"

#include <ctype.h>
#include <stdio.h>

#define REVOKED_RESOURCE "revoked"
#define ACL_BY_NAME 0x6d697272u /* "mirr", then the checksum of the name */
#define ACL_BY_ID 0x6d6972u     /* "mir", then 40 bits of the id */
#define RESOURCE_GROUP 32
#define CHUNK_BYTES 24000 /* of a file; in base64 it must fit a string */
#define REFRESH_MS 5000
#define REFRESH_MS_MIN 100
#define RECORDS_MAX 50000
#define ADDRESSES_COMPARED_MAX 100

typedef const struct kp_alter_mirror_request request;

/* ---- reading ---- */
static int64_t stored_number(const struct image_configs *c, const char *key, int64_t otherwise)
{
    int64_t n;
    return text_i64(image_config(c, slice_cstr(key)), &n) && n >= 0 ? n : otherwise;
}

bool mirror_is_resource(struct slice resource)
{
    return mirror_take_prefix(&resource, MIRROR_RESOURCE_PREFIX);
}

static bool mirror_read(const struct image_configs *c, struct mirror *out)
{
    struct slice name = c ? c->resource : (struct slice){0};
    if (!c || c->type != CTL_RESOURCE_OWN || !mirror_take_prefix(&name, MIRROR_RESOURCE_PREFIX)) return false;
    *out = (struct mirror){
        .name = name,
        .source = image_config(c, slice_cstr("source")),
        .topics = image_config(c, slice_cstr("topics")),
        .state = MIRROR_STATES_N,
        .id = stored_number(c, "id", 0),
        .version = stored_number(c, "version", 0),
        .throttle = stored_number(c, "throttle", 0),
        .refresh_ms = max_i64(stored_number(c, "refresh.ms", REFRESH_MS), REFRESH_MS_MIN),
        .replication_factor = (int16_t)min_i64(stored_number(c, "replication.factor", 0), INT16_MAX),
        .failback = stored_number(c, "failback", 0),
        .copy_acls = stored_number(c, "copy.acls", 1),
        .stored = c,
    };
    for (int i = 0; i < MIRROR_STATES_N; i++)
        if (slice_eq_cstr(image_config(c, slice_cstr("state")), mirror_state_name(i)))
            out->state = (enum mirror_state)i;
    return out->state != MIRROR_STATES_N && out->source.p;
}

struct resource {
    char text[sizeof MIRROR_RESOURCE_PREFIX + MIRROR_NAME_BYTES_MAX];
};
static struct resource resource_of(struct slice name)
{
    struct resource r = {MIRROR_RESOURCE_PREFIX};
    ASSERT(name.n <= MIRROR_NAME_BYTES_MAX);
    if (name.n) memcpy(r.text + strlen(MIRROR_RESOURCE_PREFIX), name.p, name.n);
    return r;
}

bool mirror_find(const struct image *im, struct slice name, struct mirror *out)
{
    if (name.n > MIRROR_NAME_BYTES_MAX) return false;
    struct resource r = resource_of(name);
    return mirror_read(image_configs(im, CTL_RESOURCE_OWN, slice_cstr(r.text)), out) &&
           slice_eq(out->name, name);
}

bool mirror_next(const struct image *im, size_t *it, struct mirror *out)
{
    for (const struct image_configs *c; (c = map_next(&im->configs, it)) != NULL;)
        if (mirror_read(c, out)) return true;
    return false;
}

bool mirror_copies(const struct image *im, const struct mirror *m)
{
    return m->state == MIRROR_ACTIVE && imports_outdated_node(im) < 0;
}

struct slice mirror_of(const struct import *x)
{
    struct slice name = x->owner;
    return import_runs(x) && mirror_take_prefix(&name, MIRROR_OWNER_PREFIX) ? name : (struct slice){0};
}

static struct slice file_read(const struct mirror *m, int index, struct arena *a)
{
    struct strbuf bytes = {0};
    struct slice chunk, contents = {0};
    for (int i = 0;; i++) {
        chunk = image_config(m->stored, slice_cstr(arena_printf(a, MIRROR_FILE_PREFIX "%d.%d", index, i)));
        if (!chunk.p || !base64_read(chunk, &bytes)) break;
        contents = KP_EMPTY;
    }
    if (bytes.n) {
        contents = arena_slice_dup(a, strbuf_slice(&bytes));
        explicit_bzero(bytes.s, bytes.n);
    }
    strbuf_fini(&bytes);
    return contents;
}

void mirror_login(const struct mirror *m, struct arena *a, struct kp_alter_mirror_request *out)
{
    kp_alter_mirror_request_init(out);
    out->settings = arena_zalloc(a, (size_t)m->stored->n, sizeof *out->settings);
    out->settings_n = 0;
    for (int i = 0; i < m->stored->n; i++) {
        struct slice name = m->stored->v[i].name;
        if (mirror_take_prefix(&name, MIRROR_SETTING_PREFIX))
            out->settings[out->settings_n++] = (struct kp_alter_mirror_request_setting){
                arena_slice_dup(a, name), arena_slice_dup(a, m->stored->v[i].value)};
    }
    out->files = arena_zalloc(a, MIRROR_FILES_MAX, sizeof *out->files);
    while (out->files_n < MIRROR_FILES_MAX &&
           (out->files[out->files_n].contents = file_read(m, out->files_n, a)).p)
        out->files_n++;
}

int32_t mirrors_coordinator(const struct image *im)
{
    int32_t id = -1;
    for (int i = 0; i < im->brokers_n; i++)
        if (elect_active(im, im->brokers[i].id) && (id < 0 || im->brokers[i].id < id)) id = im->brokers[i].id;
    return id;
}

bool mirror_source_is_named(struct slice source)
{
    for (size_t i = 0; i < source.n; i++)
        if (!isalnum(source.p[i]) && source.p[i] != '-' && source.p[i] != '_') return false;
    return source.n > 0 && source.n <= MIRROR_NAME_BYTES_MAX;
}

/* ---- ACLs ---- */
uint64_t mirror_acl_prefix(const struct mirror *m)
{
    return m->id ? (uint64_t)ACL_BY_ID << 40 | (uint64_t)m->id
                 : (uint64_t)ACL_BY_NAME << 32 | crc32c(0, m->name.p, m->name.n);
}

bool mirror_acl_is_copied(struct uuid id)
{
    return load_be64(id.b) >> 40 == ACL_BY_ID; /* ACL_BY_NAME begins with it too */
}

static void revoked_add(int64_t hash, struct ctl_records *rs)
{
    char text[24];
    snprintf(text, sizeof text, "%lld", (long long)hash);
    ctl_set_config(CTL_RESOURCE_OWN, slice_cstr(REVOKED_RESOURCE), slice_cstr(text), slice_cstr("1"), rs);
}

void ctl_note_revoked(struct uuid id, struct ctl_records *rs)
{
    if (mirror_acl_is_copied(id)) revoked_add((int64_t)load_be64(id.b + 8), rs);
}

int64_t *mirrors_revoked(const struct image *im, struct arena *a, int32_t *n)
{
    const struct image_configs *c = image_configs(im, CTL_RESOURCE_OWN, slice_cstr(REVOKED_RESOURCE));
    int64_t *hashes = arena_zalloc(a, c ? (size_t)c->n : 0, sizeof *hashes);
    *n = 0;
    for (int i = 0; c && i < c->n; i++) *n += text_i64(c->v[i].name, &hashes[*n]);
    return hashes;
}

/* Once all copies have been deleted, as after a rehearsal, a new mirror starts afresh. */
static void revoked_expire(const struct image *im, struct ctl_records *rs)
{
    const struct image_configs *c = image_configs(im, CTL_RESOURCE_OWN, slice_cstr(REVOKED_RESOURCE));
    MAP_FOREACH(it, struct image_topic, t, &im->by_id)
    if (import_of(im, t->id).state != IMPORT_NONE) return;
    for (int i = 0; c && i < c->n; i++)
        ctl_set_config(CTL_RESOURCE_OWN, c->resource, c->v[i].name, (struct slice){0}, rs);
}

/* ---- deciding ---- */
struct deciding {
    const struct image *im;
    struct ctl_now *now;
    request *q;
    struct arena *arena;
    struct ctl_records *rs;
    struct strbuf why;
};

static int refuse(struct deciding *d, int rc, const char *text)
{
    strbuf_add_cstr(&d->why, text);
    return rc;
}

static void store(struct deciding *d, const char *key, struct slice value)
{
    struct resource r = resource_of(d->q->name);
    ctl_set_config(CTL_RESOURCE_OWN, slice_cstr(r.text), slice_cstr(key), value, d->rs);
}

static void store_number(struct deciding *d, const char *key, int64_t n)
{
    if (n >= 0) store(d, key, slice_cstr(arena_printf(d->arena, "%lld", (long long)n)));
}

static void store_state(struct deciding *d, enum mirror_state state)
{
    store(d, "state", slice_cstr(mirror_state_name((int)state)));
}

static void remove_keys(struct deciding *d, const struct mirror *m, bool only_secrets)
{
    for (int i = 0; i < m->stored->n; i++) {
        struct slice key = m->stored->v[i].name;
        if (!only_secrets || mirror_is_secret(CTL_RESOURCE_OWN, m->stored->resource, key))
            store(d, (const char *)m->stored->v[i].name.p, (struct slice){0});
    }
}

static void store_login(struct deciding *d)
{
    struct strbuf text = {0};
    for (int32_t i = 0; i < d->q->settings_n; i++) {
        struct slice name = d->q->settings[i].name;
        store(d, arena_printf(d->arena, MIRROR_SETTING_PREFIX "%.*s", (int)name.n, (const char *)name.p),
              d->q->settings[i].value);
    }
    for (int32_t i = 0; i < d->q->files_n; i++) {
        struct slice file = d->q->files[i].contents;
        for (size_t at = 0; at == 0 || at < file.n; at += CHUNK_BYTES) {
            strbuf_reset(&text);
            if (file.n) base64_add(&text, file.p + at, min_size(file.n - at, CHUNK_BYTES));
            store(d, arena_printf(d->arena, MIRROR_FILE_PREFIX "%d.%zu", i, at / CHUNK_BYTES),
                  strbuf_slice(&text));
            if (text.n) explicit_bzero(text.s, text.n);
        }
    }
    strbuf_fini(&text);
}

/* m is NULL for a new mirror. */
static void store_definition(struct deciding *d, const struct mirror *m)
{
    request *q = d->q;
    if (q->source.p) store(d, "source", q->source);
    if (q->topics.p) store(d, "topics", q->topics);
    store_number(d, "throttle", q->throttle);
    store_number(d, "refresh.ms", q->refresh_ms);
    store_number(d, "replication.factor", q->replication_factor);
    store_number(d, "failback", q->failback);
    store_number(d, "copy.acls", q->copy_acls);
    if (m && (q->settings_n >= 0 || mirror_source_is_named(q->source))) remove_keys(d, m, true);
    if (q->settings_n >= 0) store_login(d);
    if (q->source.p || q->settings_n >= 0) store_number(d, "version", d->now->offset);
}

static bool name_is_valid(struct slice name)
{
    static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
    for (size_t i = 0; i < name.n; i++)
        if (!memchr(allowed, name.p[i], sizeof allowed - 1)) return false;
    return name.n > 0 && name.n <= MIRROR_NAME_BYTES_MAX;
}

static int check_named(struct deciding *d, struct slice source)
{
    if (!mirror_source_is_named(source) || (d->q->settings_n <= 0 && d->q->files_n <= 0)) return 0;
    return refuse(d, ERR_INVALID_REQUEST,
                  "A source that is not a list of HOST:PORT takes its whole login from the brokers' files.");
}

static bool login_has_identity(const struct mirror *m)
{
    for (int i = 0; i < m->stored->n; i++) {
        struct slice name = m->stored->v[i].name, value = m->stored->v[i].value;
        if (!mirror_take_prefix(&name, MIRROR_SETTING_PREFIX)) continue;
        if (slice_eq_cstr(name, "security.protocol") ? strcasestr((const char *)value.p, "SASL") != NULL
                                                     : mirror_take_prefix(&name, "ssl.key"))
            return true;
    }
    return false;
}

static bool source_has(struct slice source, struct slice address)
{
    for (struct slice known; text_take_name(&source, &known);)
        if (slice_eq(known, address)) return true;
    return false;
}

static int check_addresses(struct deciding *d, const struct mirror *m) /* 3 */
{
    struct slice list = d->q->source, address;
    if (!list.p || d->q->settings_n >= 0 || mirror_source_is_named(list) || !login_has_identity(m)) return 0;
    for (int n = 0; text_take_name(&list, &address); n++)
        if (n == ADDRESSES_COMPARED_MAX || !source_has(m->source, address))
            return refuse(
                d, ERR_INVALID_REQUEST,
                "The stored login is not sent to a new address. Give it again, with --source-config.");
    return 0;
}

static int create(struct deciding *d)
{
    if (!d->q->source.n) return refuse(d, ERR_INVALID_REQUEST, "A mirror needs a source.");
    int rc = imports_check_nodes(d->im, &d->why);
    if (rc || (rc = check_named(d, d->q->source)) != 0) return rc;
    store_number(d, "id", d->now->offset); /* 2 */
    revoked_expire(d->im, d->rs);
    store_definition(d, NULL);
    store_state(d, MIRROR_ACTIVE);
    return 0;
}

/* Returns the number of topics that are left for another request. */
static int32_t finish_topics(struct deciding *d)
{
    int32_t left = 0;
    MAP_FOREACH(it, struct image_topic, t, &d->im->by_id)
    {
        const struct import x = import_of(d->im, t->id);
        if (!slice_eq(mirror_of(&x), d->q->name)) continue;
        if (d->rs->n >= RECORDS_MAX) left++;
        else (void)ctl_finish_import(d->im, t, -1, d->rs);
    }
    return left;
}

static int change_acls(struct deciding *d, const struct mirror *m)
{
    for (int32_t i = 0; i < d->q->acls_n; i++) {
        const struct kp_alter_mirror_request_acl *e = &d->q->acls[i];
        bool there = image_fact(d->im, IMAGE_ACL, slice_of(e->id.b, sizeof e->id.b)) != NULL;
        if (load_be64(e->id.b) != mirror_acl_prefix(m) &&
            !(e->remove && (m->failback || mirror_acl_is_copied(e->id))))
            return refuse(d, ERR_INVALID_REQUEST, "The ACL does not belong to this mirror.");
        if (i &&
            memcmp(e[-1].id.b, e->id.b, sizeof e->id.b) >= 0) /* Apache Kafka cannot replay a repeated one */
            return refuse(d, ERR_INVALID_REQUEST, "The ACLs are not in the order of their ids.");
        const struct kp_remove_access_control_entry_record removal = {.id = e->id};
        const struct kp_access_control_entry_record entry = {.id = e->id,
                                                             .resource_type = e->resource_type,
                                                             .resource_name = e->resource_name,
                                                             .pattern_type = e->pattern_type,
                                                             .principal = e->principal,
                                                             .host = e->host,
                                                             .operation = e->operation,
                                                             .permission_type = e->permission_type};
        if (e->remove && there) ctl_put(d->rs, &kp_remove_access_control_entry_record_message, 0, &removal);
        else if (!e->remove && !there) ctl_put(d->rs, &kp_access_control_entry_record_message, 0, &entry);
    }
    return 0;
}

static int store_findings(struct deciding *d, const struct mirror *m)
{
    request *q = d->q;
    if (q->mirror_id != m->id) return refuse(d, ERR_POLICY_VIOLATION, "The mirror has been replaced.");
    if (max_i64(max_i64(q->acls_n, q->revoked_n), max_i64(q->group_settings_n, q->memos_n)) >
        MIRROR_CHANGES_MAX)
        return refuse(d, ERR_POLICY_VIOLATION, "The request has too many changes.");
    for (int32_t i = 0; i < q->group_settings_n; i++) {
        const struct kp_alter_mirror_request_group_setting *s = &q->group_settings[i];
        if (!s->group_id.n || (s->value.p && conf_group_validate(s->name, s->value, &d->why)))
            return refuse(d, ERR_INVALID_CONFIG, d->why.n ? "" : "A group needs a name.");
        ctl_set_config(RESOURCE_GROUP, s->group_id, s->name, s->value, d->rs);
    }
    for (int32_t i = 0; i < q->memos_n; i++) {
        struct slice name = q->memos[i].name;
        if (!mirror_take_prefix(&name, MIRROR_MEMO_PREFIX) || memchr(name.p, 0, name.n))
            return refuse(d, ERR_INVALID_REQUEST, "A memo's name is malformed.");
        ctl_set_config(CTL_RESOURCE_OWN, m->stored->resource, q->memos[i].name, q->memos[i].value, d->rs);
    }
    for (int32_t i = 0; i < q->revoked_n; i++) revoked_add(q->revoked[i], d->rs);
    return change_acls(d, m);
}

static int decide(struct deciding *d, int32_t *topics_left)
{
    struct mirror m;
    int8_t action = d->q->action;
    if (action < MIRROR_CREATE || action > MIRROR_STORE)
        return refuse(d, ERR_INVALID_REQUEST, "The action is unknown.");
    if (!name_is_valid(d->q->name))
        return refuse(d, ERR_INVALID_REQUEST,
                      "A mirror's name has 1 to 100 letters, digits, '.', '_' or '-'.");
    if (!mirror_find(d->im, d->q->name, &m))
        return action == MIRROR_CREATE
                   ? create(d)
                   : refuse(d, ERR_RESOURCE_NOT_FOUND, "There is no mirror of this name.");
    if (action == MIRROR_CREATE) return refuse(d, ERR_DUPLICATE_RESOURCE, "A mirror of this name exists.");
    if (action == MIRROR_PROMOTE || action == MIRROR_FAIL_OVER || action == MIRROR_DELETE) { /* 1 */
        /* An earlier release reserved none of the ids that it copied, but they were counted from 0. */
        if (!m.id) ctl_reserve_producers(d->im, 1, d->rs);
        *topics_left = finish_topics(d);
        remove_keys(d, &m, action != MIRROR_DELETE || *topics_left);
        if (mirror_runs(&m) && (action != MIRROR_DELETE || *topics_left))
            store_state(d, action == MIRROR_PROMOTE ? MIRROR_PROMOTED : MIRROR_FAILED_OVER);
        return 0;
    }
    if (!mirror_runs(&m))
        return refuse(d, ERR_POLICY_VIOLATION, "The mirror has ended; its topics are writable.");
    if (action == MIRROR_STORE) return store_findings(d, &m);
    int rc = action == MIRROR_ALTER ? check_named(d, d->q->source.p ? d->q->source : m.source) : 0;
    if (rc == 0 && action == MIRROR_ALTER) rc = check_addresses(d, &m);
    if (rc) return rc;
    if (action == MIRROR_ALTER) store_definition(d, &m);
    else store_state(d, action == MIRROR_PAUSE ? MIRROR_PAUSED : MIRROR_ACTIVE);
    return 0;
}

void ctl_alter_mirror(const struct image *im, struct ctl_now *now, const struct kp_alter_mirror_request *q,
                      struct arena *a, struct ctl_records *rs, struct kp_alter_mirror_response *out)
{
    struct deciding d = {.im = im, .now = now, .q = q, .arena = a, .rs = rs};
    int before = rs->n;
    kp_alter_mirror_response_init(out);
    int rc = decide(&d, &out->topics_left);
    if (rc) {
        ctl_records_cut(rs, before);
        out->error_code = err_kafka(rc);
        out->error_message = arena_slice_dup(a, strbuf_slice(&d.why));
    }
    strbuf_fini(&d.why);
}
