/* Metadata, ApiVersions, DescribeCluster and what else describes the cluster from the image alone. */
#include "membership/create.h"
#include "base/topic_name.h"
#include "api/handlers.h"
#include "ctl/feature.h"
#include "api/seen.h"
#include "kp/api_versions.h"
#include "kp/kp_api.h"
#include "kp/metadata.h"
#include "ctl/elect.h"

#define SOFTWARE_BYTES_MAX 256 /* of the name and version that client metrics subscriptions match */

/* KIP-1242: a client may name the cluster and the broker that it expects at this address. */
static int16_t destination_error(struct req *r, const struct kp_api_versions_request *in)
{
    const struct broker *b = req_broker(r);
    if ((in->cluster_id.p == NULL) != (in->node_id == -1)) return KERR_INVALID_REQUEST;
    if (!in->cluster_id.p || r->conn->listener->controller || !r->conn->known) return KERR_NONE;
    bool here = in->node_id == b->node->id && slice_eq_cstr(in->cluster_id, b->node->cluster_id);
    return here ? KERR_NONE : KERR_REBOOTSTRAP_REQUIRED;
}

void api_api_versions(struct req *r)
{
    struct broker *b = req_broker(r);
    struct kp_api_versions_request in;
    struct kp_api_versions_response out;
    int n;
    const struct api_handler *h = api_handlers(&n);
    kp_api_versions_response_init(&out);
    bool known = r->version >= 0 && r->version <= 5;
    if (!known) {
        out.error_code = KERR_UNSUPPORTED_VERSION;
        r->version = 0;
    } else if (!API_READ(r, api_versions, &in)) return;
    else if (r->conn->listener->controller &&
             feature_software_is_too_old(in.client_software_name, in.client_software_version)) {
        req_kill(r, "the peer " FEATURE_TOO_OLD); /* so it can neither register, nor vote or fetch */
        return;
    } else if (!r->conn->known && r->conn->login && r->conn->login->sasl) {
        out.error_code = KERR_ILLEGAL_SASL_STATE;
        r->close_after = true;
    } else if (r->version >= 3) {
        out.error_code = destination_error(r, &in);
        for (int i = 0; i < 2; i++) {
            struct slice s = i ? in.client_software_version : in.client_software_name;
            bool ok = s.n > 0;
            for (size_t k = 0; k < s.n; k++) {
                uint8_t c = s.p[k];
                bool alnum = (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
                ok &= alnum || ((c == '-' || c == '.') && k > 0 && k + 1 < s.n);
            }
            if (!ok) out.error_code = KERR_INVALID_REQUEST;
            char **kept = i ? &r->conn->software_version : &r->conn->software_name;
            if (ok && !*kept && conf_bool(&b->conf, CONF_MOLDAU_METRICS_CLIENTS_ENABLE))
                *kept = xstrndup(s.p, min_size(s.n, SOFTWARE_BYTES_MAX));
        }
    }
    out.api_keys = arena_zalloc(&r->arena, (size_t)n, sizeof *out.api_keys);
    if (known && out.error_code) n = 0;
    for (int key = 0, at = 0; at < n && key <= KP_API_KEY_MAX; key++)
        for (int i = 0; i < n; i++) {
            if (h[i].key != key) continue;
            if ((!known && key != KP_API_API_VERSIONS) || !api_served(r, h[i].key)) {
                at++;
                continue;
            }
            out.api_keys[out.api_keys_n++] =
                (struct kp_api_versions_response_version){h[i].key, h[i].min, h[i].max};
            at++;
        }
    /* Other clients see only Kafka's keys. */
    bool ours = known && r->version >= 3 && slice_eq_cstr(in.client_software_name, "moldau");
    for (int i = 0; ours && i < n; i++)
        if (h[i].key >= KP_API_OWN_FIRST && api_served(r, h[i].key))
            out.api_keys[out.api_keys_n++] =
                (struct kp_api_versions_response_version){h[i].key, h[i].min, h[i].max};
    if (known && out.error_code == 0 && r->version >= 3) {
        const struct image *im = &b->image;
        size_t known_n;
        const struct feature *f = features_known(&known_n);
        out.supported_features = arena_zalloc(&r->arena, known_n + 1, sizeof *out.supported_features);
        out.supported_features[out.supported_features_n++] =
            (struct kp_api_versions_response_supported_feature_key){slice_cstr("metadata.version"), MV_FIRST,
                                                                    MV_LATEST};
        for (size_t i = 0; i < known_n; i++)
            if (f[i].min > 0 ||
                r->version >= 4) /* before, a client takes a least level of 0 for malformed (KIP-1022) */
                out.supported_features[out.supported_features_n++] =
                    (struct kp_api_versions_response_supported_feature_key){slice_cstr(f[i].name), f[i].min,
                                                                            f[i].max};
        out.finalized_features =
            arena_zalloc(&r->arena, (size_t)im->features_n + 1, sizeof *out.finalized_features);
        for (int i = 0; i < im->features_n; i++)
            out.finalized_features[out.finalized_features_n++] =
                (struct kp_api_versions_response_finalized_feature_key){
                    slice_cstr(im->features[i].name), im->features[i].level, im->features[i].level};
        if (im->kraft_version > 0)
            out.finalized_features[out.finalized_features_n++] =
                (struct kp_api_versions_response_finalized_feature_key){slice_cstr("kraft.version"),
                                                                        im->kraft_version, im->kraft_version};
        out.finalized_features_epoch = im->offset;
    }
    API_REPLY(r, api_versions, &out);
}

struct metadata {
    struct req *r;
    struct kp_metadata_request in;
    struct auto_create create;
    bool *not_created; /* [in.topics_n] those that this client may not make; NULL: none */
};

/* Returns whether the client finds this broker in the list of brokers. */
static bool is_listed(struct req *r, int32_t id)
{
    const struct broker *b = req_broker(r);
    return broker_endpoint(b, r->conn, id) && !image_broker(&b->image, id)->fenced;
}

int32_t *api_offline_replicas(struct req *r, const struct image_part *p, int32_t *n)
{
    const struct image *im = &req_broker(r)->image;
    int32_t *offline = NULL;
    *n = 0;
    for (int32_t i = 0; i < p->replicas_n; i++) {
        int32_t id = p->replicas[i];
        if (is_listed(r, id) && elect_dir_online(image_broker(im, id), image_dir(p, id))) continue;
        if (!offline) offline = arena_zalloc(&r->arena, (size_t)p->replicas_n, sizeof *offline);
        offline[(*n)++] = id;
    }
    return offline;
}

static int32_t *only_listed(struct req *r, const int32_t *ids, int32_t *n)
{
    int32_t *listed = arena_zalloc(&r->arena, (size_t)*n, sizeof *listed), kept = 0;
    for (int32_t i = 0; i < *n; i++)
        if (is_listed(r, ids[i])) listed[kept++] = ids[i];
    *n = kept;
    return listed;
}

/* Takes out the brokers that the client cannot reach: the leader, and in version 0 every replica. */
static void hide_unlisted(struct req *r, struct kp_metadata_response_partition *o)
{
    int32_t replicas_n = o->replica_nodes_n;
    if (r->version == 0) {
        o->replica_nodes = only_listed(r, o->replica_nodes, &o->replica_nodes_n);
        o->isr_nodes = only_listed(r, o->isr_nodes, &o->isr_nodes_n);
        if (o->replica_nodes_n < replicas_n) o->error_code = KERR_REPLICA_NOT_AVAILABLE;
    }
    if (o->leader_id < 0 || broker_endpoint(req_broker(r), r->conn, o->leader_id)) return;
    o->error_code = r->version >= 6 ? KERR_LISTENER_NOT_FOUND : KERR_LEADER_NOT_AVAILABLE;
    o->leader_id = -1;
}

static void fill_topic(struct req *r, struct image_topic *t, struct kp_metadata_response_topic *o)
{
    o->name = slice_cstr(t->name);
    o->topic_id = t->id;
    o->is_internal = topic_is_internal(o->name);
    o->partitions = arena_zalloc(&r->arena, (size_t)t->parts_n, sizeof *o->partitions);
    o->partitions_n = t->parts_n;
    for (int32_t i = 0; i < t->parts_n; i++) {
        struct image_part *p = &t->parts[i];
        kp_metadata_response_partition_init(&o->partitions[i]);
        o->partitions[i].partition_index = i;
        o->partitions[i].leader_id = p->leader;
        o->partitions[i].leader_epoch = p->leader_epoch;
        o->partitions[i].replica_nodes = p->replicas;
        o->partitions[i].replica_nodes_n = p->replicas_n;
        o->partitions[i].isr_nodes = p->isr;
        o->partitions[i].isr_nodes_n = p->isr_n;
        o->partitions[i].offline_replicas = api_offline_replicas(r, p, &o->partitions[i].offline_replicas_n);
        if (o->partitions[i].offline_replicas_n) hide_unlisted(r, &o->partitions[i]);
        if (p->leader < 0) o->partitions[i].error_code = KERR_LEADER_NOT_AVAILABLE;
    }
}

static void answer(struct metadata *m)
{
    struct req *r = m->r;
    struct broker *b = req_broker(r);
    struct kp_metadata_response out;
    kp_metadata_response_init(&out);
    out.brokers = arena_zalloc(&r->arena, (size_t)b->image.brokers_n, sizeof *out.brokers);
    for (int i = 0; i < b->image.brokers_n; i++) {
        const struct image_broker *ib = &b->image.brokers[i];
        const struct image_endpoint *e = broker_endpoint(b, r->conn, ib->id);
        if (ib->fenced || !e) continue;
        kp_metadata_response_broker_init(&out.brokers[out.brokers_n]);
        out.brokers[out.brokers_n].node_id = ib->id;
        out.brokers[out.brokers_n].host = e->host;
        out.brokers[out.brokers_n].port = e->port;
        out.brokers[out.brokers_n++].rack = ib->rack;
    }
    out.cluster_id = slice_cstr(b->node->cluster_id);
    out.controller_id = b->node->id;
    bool all = m->in.topics_n < 0 || (r->version == 0 && m->in.topics_n == 0);
    if (all) {
        int n;
        struct image_topic **topics = image_sorted(&b->image, &n);
        out.topics = arena_zalloc(&r->arena, (size_t)n, sizeof *out.topics);
        for (int i = 0; i < n; i++) {
            if (!api_may(r, ACL_DESCRIBE, ACL_TOPIC, slice_cstr(topics[i]->name))) continue;
            kp_metadata_response_topic_init(&out.topics[out.topics_n]);
            fill_topic(r, topics[i], &out.topics[out.topics_n++]);
        }
    } else {
        struct seen seen;
        bool by_ids = false; /* one id makes all of them count, and only them */
        for (int32_t i = 0; i < m->in.topics_n; i++) by_ids |= !uuid_is_zero(m->in.topics[i].topic_id);
        seen_init(&seen, &r->arena, (size_t)m->in.topics_n, prng_next(&b->prng));
        out.topics = arena_zalloc(&r->arena, (size_t)m->in.topics_n, sizeof *out.topics);
        for (int32_t i = 0; i < m->in.topics_n; i++) {
            const struct kp_metadata_request_topic *q = &m->in.topics[i];
            bool by_id = by_ids || !q->name.p;
            if (by_ids && uuid_is_zero(q->topic_id)) continue;
            if (seen_note(&seen, by_id ? slice_of(q->topic_id.b, sizeof q->topic_id.b) : q->name, by_id, i) >=
                0)
                continue;
            struct kp_metadata_response_topic *o = &out.topics[out.topics_n++];
            kp_metadata_response_topic_init(o);
            struct image_topic *t =
                by_id ? image_topic_by_id(&b->image, q->topic_id) : image_topic(&b->image, q->name);
            o->name = by_id ? (struct slice){0} : q->name;
            o->topic_id = q->topic_id;
            if ((t || !by_id) &&
                (!api_authorize(r, ACL_DESCRIBE, ACL_TOPIC, t ? slice_cstr(t->name) : q->name) ||
                 (m->not_created && m->not_created[i]))) {
                o->error_code = KERR_TOPIC_AUTHORIZATION_FAILED;
                continue;
            }
            if (t) {
                fill_topic(r, t, o);
                continue;
            }
            struct strbuf why;
            strbuf_init(&why);
            o->error_code = by_id ? KERR_UNKNOWN_TOPIC_ID : KERR_UNKNOWN_TOPIC_OR_PARTITION;
            if (!by_id && topic_name_check(q->name, &why)) o->error_code = KERR_INVALID_TOPIC_EXCEPTION;
            strbuf_fini(&why);
        }
    }
    for (int32_t i = 0; i < out.topics_n && m->in.include_topic_authorized_operations; i++)
        if (out.topics[i].name.p && out.topics[i].error_code != KERR_TOPIC_AUTHORIZATION_FAILED)
            out.topics[i].topic_authorized_operations = api_operations(r, ACL_TOPIC, out.topics[i].name);
    if (m->in.include_cluster_authorized_operations)
        out.cluster_authorized_operations = api_cluster_operations(r);
    if (api_asks_in_vain(r)) r->close_after = true; /* the client then tries another broker */
    API_REPLY(r, metadata, &out);
}

/* Ids of topics have their field since version 10 and count since version 12; an entry with neither id nor
 * name is one for which Kafka has no error of its own. */
static bool refuse_ids(struct metadata *m)
{
    struct req *r = m->r;
    struct kp_metadata_response out;
    bool ids = false, nameless = false;
    for (int32_t i = 0; i < m->in.topics_n; i++) {
        ids |= !uuid_is_zero(m->in.topics[i].topic_id);
        nameless |= !m->in.topics[i].name.p;
    }
    int16_t error = r->version < 12 && (ids || nameless) ? KERR_INVALID_REQUEST
                    : !ids && nameless                   ? KERR_UNKNOWN_SERVER_ERROR
                                                         : 0;
    if (!error) return false;
    kp_metadata_response_init(&out);
    out.error_code = error;
    out.topics = arena_zalloc(&r->arena, (size_t)m->in.topics_n, sizeof *out.topics);
    out.topics_n = m->in.topics_n;
    for (int32_t i = 0; i < m->in.topics_n; i++) {
        kp_metadata_response_topic_init(&out.topics[i]);
        out.topics[i].name = m->in.topics[i].name.p ? m->in.topics[i].name : slice_cstr("");
        out.topics[i].topic_id = m->in.topics[i].topic_id;
        out.topics[i].error_code = error;
    }
    API_REPLY(r, metadata, &out);
    return true;
}

static void created(struct auto_create *c, struct shard *home)
{
    (void)home;
    answer(CONTAINER_OF(c, struct metadata, create));
}

void api_metadata(struct req *r)
{
    struct broker *b = req_broker(r);
    struct metadata *m = arena_zalloc(&r->arena, 1, sizeof *m);
    m->r = r;
    if (!API_READ(r, metadata, &m->in) || refuse_ids(m)) return;
    bool may_create = r->version < 4 || m->in.allow_auto_topic_creation;
    int missing = 0;
    if (may_create && m->in.topics_n > 0) {
        bool any = api_may(r, ACL_CREATE, ACL_CLUSTER, slice_cstr(ACL_CLUSTER_NAME));
        m->create.names = arena_zalloc(&r->arena, (size_t)m->in.topics_n, sizeof *m->create.names);
        if (!any) m->not_created = arena_zalloc(&r->arena, (size_t)m->in.topics_n, sizeof *m->not_created);
        for (int32_t i = 0; i < m->in.topics_n; i++) {
            struct slice name = m->in.topics[i].name;
            if (!name.p || image_topic(&b->image, name)) continue;
            if (!conf_bool(&b->conf, CONF_AUTO_CREATE_TOPICS_ENABLE) && !topic_is_internal(name)) continue;
            if (!api_may(r, ACL_DESCRIBE, ACL_TOPIC, name)) continue;
            if (!any && !api_authorize(r, ACL_CREATE, ACL_TOPIC, name)) {
                m->not_created[i] = true;
                continue;
            }
            m->create.names[missing++] = name;
        }
    }
    if (missing == 0) {
        answer(m);
        return;
    }
    m->create.names_n = missing;
    m->create.holds_connection = true;
    m->create.done = created;
    if (!conf_alone(&b->conf)) /* the controller sees only this broker */
        for (int32_t i = 0;
             i < missing && log_may(&b->created_pace, os_mono_ns(b->shard->os), (char[LOG_PACE_BYTES]){0});
             i++)
            logline(LOG_INFO, "change", "%s asked for topic %.*s, which is created on first use",
                    api_who(m->r), (int)m->create.names[i].n, (const char *)m->create.names[i].p);
    m->create.op.who = api_who(m->r);
    auto_create_topics(b, &m->create);
}
