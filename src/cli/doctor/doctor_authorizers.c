/* Finds a cluster in which only some nodes have an authorizer. Until it has an ACL, nothing else stops the
 * others from serving everybody. Also finds brokers that disagree on resources without ACLs. */
#include "doctor/doctor_int.h"
#include "base/i64s.h"
#include "base/props.h"

#include <strings.h>

typedef struct kp_describe_quorum_response_replica_state replica;

static void replicas_add_lacking(const replica *v, int32_t n, struct i64s *lacking)
{
    for (int32_t i = 0; i < n; i++)
        if (v[i].lacks_authorizer && !i64s_has(lacking, v[i].replica_id)) i64s_add(lacking, v[i].replica_id);
}

static bool opens_unlisted(const struct kp_describe_configs_response_result *r)
{
    for (int32_t k = 0; k < r->configs_n; k++)
        if (slice_eq_cstr(r->configs[k].name, "allow.everyone.if.no.acl.found")) {
            struct slice v = java_trim(r->configs[k].value);
            return v.n == 4 && strncasecmp((const char *)v.p, "true", 4) == 0;
        }
    return false;
}

static void judge_unlisted(const struct exam *x, struct findings *out)
{
    const struct exam_broker *open = NULL, *closed = NULL;
    for (const struct exam_broker *b = x->brokers; b < x->brokers + x->brokers_n; b++)
        if (doctor_is_moldau(b)) *(opens_unlisted(b->settings) ? &open : &closed) = b;
    if (!open || !closed) return;
    strbuf_printf(&out->text,
                  "Broker %d has allow.everyone.if.no.acl.found=true and broker %d does not, so the first "
                  "admits users whom the second refuses: give every node the same value.\n",
                  open->id, closed->id);
    out->counts[PROBLEM_SETTING]++;
}

void doctor_authorizers(const struct exam *x, struct findings *out)
{
    struct i64s lacking = {0};
    bool some_have = x->quorum && x->quorum->has_authorizer;
    for (int32_t i = 0; i < x->brokers_n; i++) {
        const struct kp_describe_configs_response_result *r = x->brokers[i].settings;
        for (int32_t k = 0; r && k < r->configs_n; k++) {
            if (!slice_eq_cstr(r->configs[k].name, "authorizer.class.name") || r->configs[k].is_sensitive)
                continue;
            if (r->configs[k].value.n) some_have = true;
            else i64s_add(&lacking, x->brokers[i].id);
        }
    }
    if (x->quorum && x->quorum->topics_n > 0 && x->quorum->topics->partitions_n > 0) {
        const struct kp_describe_quorum_response_partition_data *p = x->quorum->topics->partitions;
        replicas_add_lacking(p->current_voters, p->current_voters_n, &lacking);
        replicas_add_lacking(p->observers, p->observers_n, &lacking);
    }

    for (int i = 0; some_have && i < lacking.n; i++) {
        strbuf_printf(
            &out->text,
            "Node %lld has no authorizer, although others have one, so it may admit any user who reaches it: "
            "give every node the same authorizer.class.name and super.users.\n",
            (long long)lacking.v[i]);
        out->counts[PROBLEM_SETTING]++;
    }
    if (some_have && !lacking.n) judge_unlisted(x, out);
    i64s_fini(&lacking);
}
