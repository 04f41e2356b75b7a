/* Finds the replicas and other files that brokers cannot use. Metadata need not show them: a damaged replica
 * stays in sync while it is needed, and the only one stays the leader. */
#include "doctor/doctor_int.h"
#include "base/text.h"

#define NAMES_MAX 3 /* of partitions in a sentence */
#define SEE_INCIDENTS "see \"A disk has failed\" in INCIDENTS.md"

typedef struct kp_describe_log_dirs_response_replica_fault replica_fault;

#define AFTER_LOSS                                                                                           \
    "restore them from a backup under another name, run moldau transactions find-hanging, and restart the "  \
    "broker to end this report"

enum fault_kind {
    FAULT_FAILED,
    FAULT_DAMAGED,
    FAULT_UNREADABLE,
    FAULT_LOST,
    FAULT_ELECTED,
    FAULT_DISCARDED,
    FAULT_SET_ASIDE,
    FAULT_SHORT,
    FAULT_REFUSED,
    FAULT_REPAIR_NO_ROOM,
    FAULT_REPAIR_LINK,
    FAULT_REPAIR_ERROR
};
static const struct {
    enum problem problem; /* PROBLEMS_N: it gets a note, because it may be over, or explains a problem */
    const char *before, *after;
} kinds[] = {
    [FAULT_FAILED] = {PROBLEM_REPLICA_FAILED, "cannot open, write or sync the files of",
                      "repair the cause that its log names, and restart it"},
    [FAULT_DAMAGED] =
        {PROBLEM_REPLICA_DAMAGED, "has damaged or missing records, which stop consumers, in",
         "if another replica is whole and in sync, stop this broker, move the partition's directory away, "
         "and start it. If it leads, and running followers stay out of sync at the damage, stop it and run "
         "moldau leader-election --election-type unclean, which drops the records from there on. If no "
         "replica is whole, restore a backup, or accept the loss with moldau delete-records up to the offset "
         "after the damage, which deletes all earlier records too, and which compacted, protected and "
         "internal topics refuse; " SEE_INCIDENTS},
    [FAULT_UNREADABLE] = {PROBLEM_REPLICA_DAMAGED, "could not complete its last read of",
                          "check the disk that its log names"},
    [FAULT_LOST] = {PROBLEM_RECORDS_MISSING, "started without synced records of the only replica of",
                    AFTER_LOSS},
    [FAULT_ELECTED] = {PROBLEM_RECORDS_MISSING, "became the leader without synced records of", AFTER_LOSS},
    [FAULT_DISCARDED] = {PROBLEM_RECORDS_MISSING, "discarded committed records, which the leader lacks, of",
                         "new records may reuse their offsets, so check the groups' offsets, " AFTER_LOSS},
    [FAULT_SET_ASIDE] = {PROBLEM_RECORDS_MISSING, "set aside records that a mirror's source lacks from",
                         "they may exist only in its directories named *-stray, so read them with moldau "
                         "dump-log, remove those directories, and restart the broker to end this report"},
    [FAULT_SHORT] =
        {PROBLEMS_N, "started without synced records of",
         "it copies those that the leader has, and any others are lost; check what removed its files"},
    [FAULT_REFUSED] = {PROBLEMS_N, "lacked disk space or file descriptors for its last write to",
                       "writes resume by themselves once there is enough"},
    [FAULT_REPAIR_NO_ROOM] = {PROBLEMS_N, "lacks the disk space to repair",
                              "the repair starts by itself once twice the replica's size is free, and more "
                              "if other repairs are under way"},
    [FAULT_REPAIR_LINK] = {PROBLEMS_N, "cannot replace the linked directory of",
                           "stop it, empty the directory that the link leads to, and start it"},
    [FAULT_REPAIR_ERROR] = {PROBLEMS_N, "cannot set aside the old files of",
                            "the repair starts by itself once you remove the cause that its log names"},
};

/* Returns true also if the partition is not known. */
static bool is_only_replica(const struct exam *x, const replica_fault *r)
{
    for (const struct kp_metadata_response_topic *t = x->meta->topics;
         t < x->meta->topics + x->meta->topics_n; t++) {
        if (!slice_eq(t->name, r->name)) continue;
        for (int32_t i = 0; i < t->partitions_n; i++)
            if (t->partitions[i].partition_index == r->partition_index)
                return t->partitions[i].replica_nodes_n < 2;
    }
    return true;
}

static enum fault_kind fault_kind_of(const struct exam *x, const replica_fault *r)
{
    if (slice_eq_cstr(r->reason, "damaged")) return FAULT_DAMAGED;
    if (slice_eq_cstr(r->reason, "read_error")) return FAULT_UNREADABLE;
    if (slice_eq_cstr(r->reason, "records_missing")) return is_only_replica(x, r) ? FAULT_LOST : FAULT_SHORT;
    if (slice_eq_cstr(r->reason, "records_lost")) return is_only_replica(x, r) ? FAULT_LOST : FAULT_ELECTED;
    if (slice_eq_cstr(r->reason, "records_discarded")) return FAULT_DISCARDED;
    if (slice_eq_cstr(r->reason, "records_set_aside")) return FAULT_SET_ASIDE;
    if (slice_eq_cstr(r->reason, "disk_full") || slice_eq_cstr(r->reason, "no_files")) return FAULT_REFUSED;
    if (slice_eq_cstr(r->reason, "repair_no_room")) return FAULT_REPAIR_NO_ROOM;
    if (slice_eq_cstr(r->reason, "repair_link")) return FAULT_REPAIR_LINK;
    if (slice_eq_cstr(r->reason, "repair_error")) return FAULT_REPAIR_ERROR;
    return FAULT_FAILED;
}

static void fault_name_add(struct strbuf *names, const replica_fault *r)
{
    if (names->n) strbuf_add_cstr(names, ", ");
    text_add_printable(names, r->name);
    strbuf_printf(names, "-%d", r->partition_index);
    if (r->missing_from < r->missing_to)
        strbuf_printf(names, " at offsets %lld to %lld", (long long)r->missing_from,
                      (long long)r->missing_to - 1);
}

static void broker_faults_report(const struct exam *x, const struct exam_broker *b, struct findings *out)
{
    struct strbuf names[NELEMS(kinds)] = {0};
    int counts[NELEMS(kinds)] = {0};
    for (int32_t i = 0; i < b->dirs->replica_faults_n; i++) {
        enum fault_kind kind = fault_kind_of(x, &b->dirs->replica_faults[i]);
        if (counts[kind]++ < NAMES_MAX) fault_name_add(&names[kind], &b->dirs->replica_faults[i]);
    }
    for (size_t k = 0; k < NELEMS(kinds); k++) {
        if (!counts[k]) continue;
        bool is_problem = kinds[k].problem != PROBLEMS_N;
        if (counts[k] > NAMES_MAX) strbuf_printf(&names[k], " and %d more", counts[k] - NAMES_MAX);
        strbuf_printf(is_problem ? &out->text : &out->notes, "Broker %d %s %d partition%s (%s): %s.\n", b->id,
                      kinds[k].before, counts[k], counts[k] == 1 ? "" : "s", strbuf_cstr(&names[k]),
                      kinds[k].after);
        if (is_problem) out->counts[kinds[k].problem]++;
        strbuf_fini(&names[k]);
    }
}

static void broker_files_report(const struct exam *x, const struct exam_broker *b, struct findings *out)
{
    bool alone = x->brokers_n == 1; /* otherwise the topics can have been deleted while it was down */
    if (b->dirs->orphans > 0) {
        strbuf_printf(
            alone ? &out->text : &out->notes,
            "Broker %d started with %d partition%s on its disks, but without any topic in its metadata log: "
            "unless all topics were deleted, stop it and put back __cluster_metadata-0, or restore a "
            "backup. If they were, remove those directories and restart it.\n",
            b->id, b->dirs->orphans, b->dirs->orphans == 1 ? "" : "s");
        out->counts[PROBLEM_RECORDS_MISSING] += alone;
    }
    if (b->dirs->strays > 0)
        strbuf_printf(
            &out->notes,
            "Broker %d started with %d partition%s that the metadata does not assign to it: inspect its "
            "directories named *-stray, and remove them if no topic is missing. Those of a mirrored topic "
            "may "
            "hold the last copy of records that its source has lost.\n",
            b->id, b->dirs->strays, b->dirs->strays == 1 ? "" : "s");
    if (!b->dirs->audit_fails) return;
    strbuf_printf(&out->text,
                  "Broker %d loses audit events, because it cannot write moldau.audit.log: repair the cause "
                  "that its log names, and restart it if the file's directory was missing.\n",
                  b->id);
    out->counts[PROBLEM_AUDIT]++;
}

static void reload_report(const char *role, int32_t id, struct slice failures, struct findings *out)
{
    if (!failures.n) return;
    strbuf_printf(&out->text, "%s %d cannot reload ", role, id);
    text_add_printable(&out->text, failures);
    strbuf_add_cstr(
        &out->text,
        ", so access that was removed there may still work: repair the cause that its log names.\n");
    out->counts[PROBLEM_RELOAD]++;
}

static void standbys_report(const struct kp_describe_quorum_response_replica_state *v, int32_t n,
                            struct findings *out)
{
    for (int32_t i = 0; i < n; i++)
        if (v[i].reload_fails)
            reload_report("Controller", v[i].replica_id, slice_cstr("its certificates, users or policies"),
                          out);
}

void doctor_replicas(const struct exam *x, struct findings *out)
{
    if (x->quorum && x->quorum->topics_n > 0 && x->quorum->topics->partitions_n > 0) {
        const struct kp_describe_quorum_response_partition_data *p = x->quorum->topics->partitions;
        reload_report("Controller", p->leader_id, x->quorum->reload_failures, out);
        standbys_report(p->current_voters, p->current_voters_n, out);
        standbys_report(p->observers, p->observers_n, out);
    }
    for (int32_t i = 0; i < x->brokers_n; i++) {
        if (!x->brokers[i].dirs) continue;
        broker_faults_report(x, &x->brokers[i], out);
        broker_files_report(x, &x->brokers[i], out);
        reload_report("Broker", x->brokers[i].id, x->brokers[i].dirs->reload_failures, out);
    }
}
