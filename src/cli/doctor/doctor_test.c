#include "doctor/doctor_int.h"
#include "base/test.h"

TEST_MAIN

typedef struct kp_describe_cluster_response_broker node;
typedef struct kp_metadata_response_partition partition;
typedef struct kp_metadata_response_topic topic;
typedef struct kp_describe_quorum_response_replica_state voter;

#define PARTS 9
#define NOW 1000000

/* Three brokers that are controllers too, one topic whose partitions they lead in turn: all is well. */
struct patient {
    struct exam x;
    node nodes[3];
    struct kp_describe_cluster_response cluster;
    int32_t ids[4]; /* 1 2 3 1 */
    partition parts[PARTS];
    topic topic;
    struct kp_metadata_response meta;
    int32_t min_isr;
    voter voters[3];
    struct kp_describe_quorum_response_partition_data quorum_part;
    struct kp_describe_quorum_response_topic_data quorum_topic;
    struct kp_describe_quorum_response quorum;
    struct kp_describe_log_dirs_response_result dir;
    struct kp_describe_log_dirs_response dirs;
    struct kp_api_versions_response_supported_feature_key features[2];
    struct kp_api_versions_response versions[2]; /* the second: newer */
    struct exam_broker brokers[3];
};

static void patient_init(struct patient *p)
{
    *p = (struct patient){.ids = {1, 2, 3, 1}, .min_isr = 1};
    p->quorum_part = (struct kp_describe_quorum_response_partition_data){
        .leader_id = 1, .current_voters = p->voters, .current_voters_n = 3};
    p->quorum_topic =
        (struct kp_describe_quorum_response_topic_data){.partitions = &p->quorum_part, .partitions_n = 1};
    p->quorum = (struct kp_describe_quorum_response){.topics = &p->quorum_topic, .topics_n = 1};
    p->dir.log_dir = slice_cstr("/data");
    p->dir.total_bytes = 1000, p->dir.usable_bytes = 500, p->dir.full_in_ms = -1;
    p->dirs = (struct kp_describe_log_dirs_response){.results = &p->dir, .results_n = 1};
    for (int i = 0; i < 2; i++) {
        p->features[i].name = slice_cstr("metadata.version");
        p->features[i].max_version = (int16_t)(20 + i);
        p->versions[i].supported_features = &p->features[i];
        p->versions[i].supported_features_n = 1;
    }
    for (int i = 0; i < 3; i++) {
        p->nodes[i].broker_id = p->voters[i].replica_id = p->brokers[i].id = i + 1;
        p->voters[i].last_caught_up_timestamp = NOW - i;
        p->brokers[i].versions = p->versions;
        p->brokers[i].dirs = &p->dirs;
    }
    for (int i = 0; i < PARTS; i++)
        p->parts[i] = (partition){.partition_index = i,
                                  .leader_id = i % 3 + 1,
                                  .replica_nodes = p->ids + i % 3,
                                  .replica_nodes_n = 2,
                                  .isr_nodes = p->ids + i % 3,
                                  .isr_nodes_n = 2};
    p->topic = (topic){.name = slice_cstr("t"), .partitions = p->parts, .partitions_n = PARTS};
    p->meta = (struct kp_metadata_response){.topics = &p->topic, .topics_n = 1};
    p->cluster = (struct kp_describe_cluster_response){.brokers = p->nodes, .brokers_n = 3};
    p->x = (struct exam){.bootstrap = "b:9092",
                         .cluster = &p->cluster,
                         .meta = &p->meta,
                         .min_isr = &p->min_isr,
                         .quorum = &p->quorum,
                         .has_quorum = true,
                         .asked_ms = NOW - 10,
                         .answered_ms = NOW + 10,
                         .brokers = p->brokers,
                         .brokers_n = 3};
}

/* Whether exactly n sentences are said, with these words in them. */
static bool says(const struct patient *p, int n, const char *words)
{
    struct findings f = {0};
    strbuf_init(&f.text);
    doctor_judge(&p->x, &f);
    bool yes = findings_count(&f) == n && strstr(strbuf_cstr(&f.text), words);
    if (!yes) printf("%s", strbuf_cstr(&f.text));
    strbuf_fini(&f.text);
    strbuf_fini(&f.notes);
    return yes;
}

TEST(a_controller_without_a_vote_beside_a_sole_voter_is_a_problem)
{
    struct patient p;
    patient_init(&p);
    p.quorum_part.current_voters_n = 1;
    p.quorum_part.observers = p.voters + 1;
    p.quorum_part.observers_n = 2;
    CHECK(says(&p, 0, ""));
    p.voters[2].lacks_vote = true;
    CHECK(says(&p, 1, "Controller 3 has no vote"));
}

TEST(different_builds_are_a_note_and_no_problem)
{
    struct patient p;
    struct findings f = {0};
    patient_init(&p);
    struct kp_describe_log_dirs_response other = p.dirs;
    p.dirs.build = slice_cstr("one");
    p.brokers[1].dirs = NULL;
    doctor_builds(&p.x, &f);
    CHECK(f.notes.n == 0);
    other.build = slice_cstr("two");
    p.brokers[1].dirs = &other;
    doctor_builds(&p.x, &f);
    CHECK(strstr(strbuf_cstr(&f.notes), ": one on brokers 1, 3; two on broker 2.\n"));
    CHECK(findings_count(&f) == 0);
    strbuf_fini(&f.notes);
}

TEST(nothing_is_said_of_a_cluster_that_is_well)
{
    struct patient p;
    patient_init(&p);
    CHECK(says(&p, 0, ""));
    p.x.quorum = NULL, p.x.has_quorum = false; /* nor of what an old one does not tell */
    CHECK(says(&p, 0, ""));
}

TEST(partitions_without_a_leader_wait_for_those_that_have_the_records)
{
    struct patient p;
    patient_init(&p);
    p.parts[2].leader_id = -1, p.parts[2].isr_nodes_n = 1; /* broker 3 */
    CHECK(says(&p, 1,
               "(t-2): an election may be under way, so check again in a few seconds. If this lasts, restore "
               "the files that the log of broker 3 reports as missing or damaged, or"));
    p.x.brokers_n = 2;
    CHECK(says(&p, 1,
               "1 partition has no leader and can neither be read nor written (t-2): start broker 3 again"));
    p.parts[2].isr_nodes_n = 0;
    CHECK(says(&p, 1, "(t-2): start broker 3 again"));
    p.parts[2].error_code = KERR_LISTENER_NOT_FOUND;
    CHECK(says(&p, 1, "(t-2): add that listener to every broker"));
}

TEST(replicas_out_of_sync_name_the_broker_that_is_away)
{
    struct patient p;
    patient_init(&p);
    for (int i = 0; i < PARTS; i += 3) p.parts[i].isr_nodes_n = 1; /* without broker 2 */
    p.min_isr = 2;
    CHECK(says(&p, 2, "3 partitions reject writes with acks=all"));
    CHECK(says(&p, 2, "(t-0, t-3, t-6): broker 2 does not keep up"));
    p.min_isr = 1;
    CHECK(says(&p, 1, "3 partitions have replicas that are not in sync"));
    p.nodes[1].is_fenced = true;
    p.brokers[1] = p.brokers[2], p.x.brokers_n = 2;
    for (int i = 0; i < PARTS; i++)
        if (p.parts[i].leader_id == 2) p.parts[i].leader_id = 3;
    CHECK(says(&p, 2, "not in sync (t-0, t-3, t-6): start broker 2 again."));
    CHECK(says(&p, 2, "Broker 2 is fenced"));
}

TEST(a_move_under_way_is_no_trouble)
{
    struct patient p;
    struct kp_list_partition_reassignments_response_ongoing_partition_reassignment part = {.partition_index =
                                                                                               0};
    struct kp_list_partition_reassignments_response_ongoing_topic_reassignment of = {slice_cstr("t"), &part,
                                                                                     1};
    struct kp_list_partition_reassignments_response moves = {.topics = &of, .topics_n = 1};
    patient_init(&p);
    p.min_isr = 1;
    p.parts[0].isr_nodes_n = 1;
    p.x.moves = &moves;
    CHECK(says(&p, 0, ""));
}

TEST(as_many_replicas_as_the_setting_asks_for_leave_none_to_spare)
{
    struct patient p;
    patient_init(&p);
    p.min_isr = 2;
    CHECK(says(&p, 1, "9 partitions have only as many replicas as min.insync.replicas"));
}

TEST(fewer_replicas_than_the_setting_asks_for_cannot_get_well)
{
    struct patient p;
    patient_init(&p);
    p.min_isr = 3;
    CHECK(says(&p, 1, "9 partitions have fewer replicas than min.insync.replicas"));
    CHECK(says(&p, 1, "(t-0, t-1, t-2 and 6 more)"));
}

TEST(a_current_broker_accepts_writes_with_fewer_replicas_than_the_setting)
{
    struct patient p;
    struct kp_api_versions_response_version key = {.api_key = 75};
    patient_init(&p);
    p.versions[0].api_keys = &key, p.versions[0].api_keys_n = 1;
    p.min_isr = 3;
    CHECK(says(&p, 0, ""));
    p.parts[0].isr_nodes_n = 1;
    CHECK(says(&p, 1, "1 partition rejects writes with acks=all"));
}

TEST(a_quorum_needs_a_leader_and_voters_that_follow)
{
    struct patient p;
    patient_init(&p);
    p.voters[2].last_caught_up_timestamp = NOW - 15000;
    CHECK(says(&p, 1, "Controller 3 is 15 s behind"));
    p.voters[2].last_caught_up_timestamp = -1;
    CHECK(says(&p, 1, "Controller 3 has not fetched since controller 1 became leader"));
    p.x.quorum = NULL;
    CHECK(says(&p, 1, "The controllers have no leader"));
}

TEST(clocks_that_differ_by_more_than_the_request_took)
{
    struct patient p;
    patient_init(&p);
    for (int i = 0; i < 3; i++) p.voters[i].last_caught_up_timestamp += 60010;
    CHECK(says(&p, 1, "The clock of controller 1 is 60 s ahead of that of this machine"));
    for (int i = 0; i < 3; i++) p.voters[i].last_caught_up_timestamp -= 120020;
    CHECK(says(&p, 1, "is 60 s behind that of this machine"));
}

TEST(disks_that_are_nearly_full_or_broken)
{
    struct patient p;
    patient_init(&p);
    p.dir.usable_bytes = 70;
    CHECK(says(&p, 3, "The disk of /data at broker 1 is 93 % full"));
    p.dir.error_code = KERR_KAFKA_STORAGE_ERROR;
    CHECK(says(&p, 3, "The log directory /data of broker 3 is offline"));
}

TEST(an_upgrade_that_is_not_finished)
{
    struct patient p;
    patient_init(&p);
    p.brokers[1].versions = &p.versions[1];
    CHECK(says(&p, 1, "The version on brokers 1 and 3 is older than on the other nodes"));
}

TEST(internal_topics_with_fewer_copies_than_brokers_allow)
{
    struct patient p;
    patient_init(&p);
    p.topic.is_internal = true;
    CHECK(says(&p, 1, "The internal topic t has partitions with 2 replicas"));
    p.cluster.brokers_n = 2;
    CHECK(says(&p, 0, ""));
}

TEST(leaderships_go_back_to_first_replicas_or_partitions_elsewhere)
{
    struct patient p;
    patient_init(&p);
    for (int i = 0; i < PARTS; i++) p.parts[i].leader_id = 1 + i % 2;
    CHECK(says(&p, 1, "--election-type preferred"));
    for (int i = 0; i < PARTS; i++) p.parts[i].leader_id = p.parts[i].replica_nodes[0];
    for (int i = 0; i < PARTS; i++)
        p.parts[i].replica_nodes = p.parts[i].isr_nodes = p.ids, p.parts[i].leader_id = 1;
    CHECK(says(&p, 1, "Broker 1 leads 9 of 9 partitions, and they are unevenly spread"));
}
