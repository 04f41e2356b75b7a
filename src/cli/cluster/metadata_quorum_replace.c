/* moldau metadata-quorum replace-controller: gives a voter's place to a node that follows the quorum.
 *
 * Each step is chosen from the quorum as it is then, so an interrupted run can be repeated. A live voter is
 * removed only after its successor has become a live voter. Two voters cannot share an id, so the vote of a
 * replaced disk is removed first, and only once it has stopped fetching. */
#include "cluster/metadata_quorum_int.h"
#include "cluster/nodes.h"
#include "kp/describe_quorum.h"
#include "options/args.h"
#include "os/blocking.h"
#include "output/report.h"

#include <stdio.h>

#define LIVE_MS 3000 /* more than controller.quorum.fetch.timeout.ms by default */
#define TIMEOUT_S 60
#define POLL_MS 200
#define STEPS_MAX 4 /* twice as many as it takes */

typedef const struct kp_describe_quorum_response_replica_state member;

struct replacement {
    struct admin *admin;
    struct kp_add_raft_voter_request add; /* of the new controller */
    int32_t old_id;
    bool dry;
    json_t *steps;    /* NULL: text */
    int32_t live_n;   /* voters, at the start */
    int64_t began_ms; /* by the leader's clock */
    bool changed;
    char waiting[200]; /* why no step can be taken */
};
/* The quorum at one moment. */
struct view {
    member *old, *successor; /* NULL: not there */
    bool successor_votes, new_id_votes, old_is_live, is_static;
    int32_t voters_n, live_n;
};

static bool member_is_live(member *m, member *leader)
{
    return m == leader || (m->last_caught_up_timestamp >= 0 &&
                           leader->last_caught_up_timestamp - m->last_caught_up_timestamp < LIVE_MS);
}

/* A node that was killed a moment ago still looks live, so a successor must have fetched since the start. */
static bool member_may_succeed(const struct replacement *r, member *m, member *leader)
{
    return m->replica_id == r->add.voter_id && member_is_live(m, leader) &&
           (m == leader || m->last_caught_up_timestamp > r->began_ms);
}

static int view_take(struct replacement *r, struct view *v)
{
    struct kp_describe_quorum_response resp;
    member *leader = NULL;
    *v = (struct view){0};
    caller_forget(&r->admin->c);
    int rc = admin_quorum(r->admin, &resp);
    if (rc) return rc;
    const struct kp_describe_quorum_response_partition_data *p = resp.topics[0].partitions;
    member *voters = p->current_voters, *voters_end = voters + p->current_voters_n;
    for (member *m = voters; m < voters_end; m++)
        if (m->replica_id == p->leader_id) leader = m;
    if (!leader) return admin_fail(r->admin, "", "the quorum has no leader among its voters");
    if (!r->began_ms) r->began_ms = leader->last_caught_up_timestamp;
    v->voters_n = p->current_voters_n;
    v->is_static = uuid_is_zero(leader->replica_directory_id);
    for (member *m = p->observers; m < p->observers + p->observers_n; m++)
        if (member_may_succeed(r, m, leader) &&
            (!v->successor || m->last_fetch_timestamp > v->successor->last_fetch_timestamp))
            v->successor = m;
    for (member *m = voters; m < voters_end; m++) {
        v->live_n += member_is_live(m, leader);
        if (m->replica_id == r->old_id) v->old = m;
        v->new_id_votes |= m->replica_id == r->add.voter_id;
        /* With the same id, a voter is the new disk only if no other disk waits for its vote. */
        if (!member_may_succeed(r, m, leader) || (v->successor && r->old_id == m->replica_id)) continue;
        v->successor = m;
        v->successor_votes = true;
    }
    if (v->old == v->successor) v->old = NULL;
    v->old_is_live = v->old && member_is_live(v->old, leader);
    return 0;
}

static int step_take(struct replacement *r, bool add, member *m)
{
    char dir[UUID_TEXT_BYTES];
    int32_t id = m->replica_id;
    struct uuid directory = m->replica_directory_id;
    if (add) r->add.voter_directory_id = directory;
    int rc = r->dry ? 0 : add ? quorum_add(r->admin, &r->add) : quorum_remove(r->admin, id, directory);
    if (rc) return rc;
    r->changed = true;
    uuid_format(directory, dir);
    if (r->steps)
        report_add(r->steps, "{s:s, s:i, s:s}", "action", add ? "add" : "remove", "id", id, "directory_id",
                   dir);
    else
        printf("%s controller %d with directory id %s.\n",
               r->dry ? add ? "Would add" : "Would remove"
               : add  ? "Added"
                      : "Removed",
               id, dir);
    fflush(stdout);
    return 0;
}

/* Returns 0 after a step or with a reason to wait, or 1 if nothing is left to do. */
static int step_next(struct replacement *r, const struct view *v)
{
    bool same_id = r->old_id == r->add.voter_id;
    *r->waiting = 0;
    if (!v->successor)
        snprintf(r->waiting, sizeof r->waiting,
                 "node %d does not follow the quorum, or has not caught up. Format it with "
                 "--no-initial-controllers, and start it",
                 r->add.voter_id);
    else if (v->old && same_id && v->old_is_live)
        snprintf(r->waiting, sizeof r->waiting, "controller %d still runs on its old disk. Stop it there",
                 r->old_id);
    else if (v->old && v->successor_votes && v->live_n - v->old_is_live < r->live_n)
        snprintf(r->waiting, sizeof r->waiting, "another voter has gone, so controller %d keeps its vote",
                 r->old_id);
    if (*r->waiting || !v->successor) return 0;
    if (v->successor_votes && !v->old) return 1;
    bool remove_first = v->old && (same_id || v->successor_votes);
    int rc = v->old && remove_first ? step_take(r, false, v->old) : step_take(r, true, v->successor);
    if (rc || !r->dry) return rc;
    if (v->old && !v->successor_votes) rc = step_take(r, remove_first, remove_first ? v->successor : v->old);
    return rc ? rc : 1;
}

static bool is_final(int rc)
{
    return rc == ERR_CLUSTER_AUTHORIZATION_FAILED || rc == ERR_UNSUPPORTED_VERSION;
}

static int replace_run(struct replacement *r, int64_t timeout_ms)
{
    struct view v;
    int steps = 0, rc = view_take(r, &v);
    if (rc) return rc;
    if (v.is_static)
        return admin_fail(r->admin, "",
                          "the quorum is static (controller.quorum.voters), so its voters cannot change. A "
                          "node with the same id and address takes a voter's place");
    if (!v.old && !v.new_id_votes && r->old_id != r->add.voter_id)
        return admin_fail(r->admin, "", "controller %d is not a voter", r->old_id);
    /* After an interruption, the successor is already among the live voters, and their number is even. */
    if (v.new_id_votes && v.old && r->old_id != r->add.voter_id && v.voters_n % 2)
        return admin_fail(r->admin, "",
                          "node %d is a voter already, so it cannot take the place of controller %d; "
                          "remove-controller shrinks the quorum",
                          r->add.voter_id, r->old_id);
    r->live_n = v.live_n - (v.new_id_votes && v.old && r->old_id != r->add.voter_id);
    for (int64_t until = os_now_mono_ms() + timeout_ms;; rc = view_take(r, &v)) {
        if (rc == 0 && (rc = step_next(r, &v)) > 0) return 0;
        if (rc == 0 && !*r->waiting && ++steps <= STEPS_MAX) continue;
        if (rc == 0 && !*r->waiting)
            return admin_fail(r->admin, "", "somebody else is changing the voters too");
        if (is_final(rc) || os_now_mono_ms() >= until)
            return rc ? rc : admin_fail(r->admin, "", "%s", r->waiting);
        os_sleep_ms(POLL_MS);
    }
}

int quorum_replace(struct admin *a, const struct arg_command *c)
{
    struct replacement r = {
        .admin = a, .dry = args_given(c, "dry-run"), .steps = report_begin(args_value(c, "output"), true)};
    struct properties props = {0};
    if (properties_file(&props, args_value(c, "node-config"), &a->why)) cli_die("%s", strbuf_cstr(&a->why));
    kp_add_raft_voter_request_init(&r.add);
    r.add.cluster_id = (struct slice){0};
    r.add.timeout_ms = a->timeout_ms;
    r.add.voter_id = quorum_controller_id(&props);
    quorum_listeners(a, &props, &r.add);
    r.old_id = args_int(PROGRAM, c, "controller-id", r.add.voter_id);
    int rc = replace_run(&r, (int64_t)args_int(PROGRAM, c, "timeout", TIMEOUT_S) * 1000);
    if (rc) fprintf(stderr, "moldau metadata-quorum: %s\n", strbuf_cstr(&a->why));
    else if (!r.dry && r.changed && r.old_id != r.add.voter_id && nodes_unregister_controller(a, r.old_id))
        fprintf(stderr, "Warning: controller %d has no vote, but stays registered: %s\n", r.old_id,
                strbuf_cstr(&a->why));
    if (!rc && !r.dry && !r.steps)
        printf("Controller %d is a voter%s.\n", r.add.voter_id, r.changed ? "" : " already");
    report_end(r.steps, "steps", rc);
    properties_free(&props);
    return rc != 0;
}
