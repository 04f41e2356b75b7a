/* Private to moldau reassign-partitions: reassign_layout.c has what is written in files, reassign_throttle.c
 * the settings that slow a move down. */
#ifndef MOLDAU_REASSIGN_INT_H
#define MOLDAU_REASSIGN_INT_H

#include "output/id_set.h"
#include "options/java_json.h"
#include "cli/tools.h"

/* Where a partition's replicas are, or shall be. */
struct placed {
    struct topic_part tp; /* comes first: topic_part_cmp compares them */
    const int32_t *replicas;
    int32_t replicas_n;
};
/* In which log directory one of them is, or shall be. */
struct placed_dir {
    struct topic_part tp;
    int32_t broker;
    struct slice dir;
};
struct layout {
    struct placed *v; /* as in the file; sorted where it says so */
    int32_t n;
    struct placed_dir *dirs; /* by broker, topic and partition */
    int32_t dirs_n;
};

/* Ends the tool as an exception does that nobody caught. */
void reassign_die(const char *exception, const char *why) __attribute__((noreturn));
/* The same with what the admin noted. */
_Noreturn void reassign_die_of(const struct admin *a);
/* Ends it with a sentence. */
_Noreturn void reassign_refuse(const char *fmt, ...) PRINTF_LIKE(1, 2);

/* ---- reassign_layout.c: everything lives in the arena ---- */
void layout_read(struct arena *a, const char *path, struct layout *out);
/* Only what can be carried out; by topic and partition. */
void layout_check(struct layout *p);
/* The topics of a file for --generate, and the brokers of a list. */
void layout_read_topics(struct arena *a, const char *path, struct slice **out, int32_t *n);
void layout_parse_brokers(const char *list, struct id_set *out);
const struct placed *layout_find(const struct layout *p, struct topic_part tp); /* sorted */
void layout_sort(struct layout *p);
/* As a file for --reassignment-json-file: one line without its end. */
void layout_print(const struct layout *p);
void layout_add_dir(struct layout *p, struct placed_dir d); /* on the heap */

/* ---- reassign_throttle.c ---- */
struct kp_list_partition_reassignments_response;
void throttle_moves(struct admin *a, const struct kp_list_partition_reassignments_response *under_way,
                    const struct layout *proposed, const struct layout *current, int64_t bytes_per_second);
void throttle_dirs(struct admin *a, const struct layout *proposed, int64_t bytes_per_second);
void throttles_clear(struct admin *a, const struct layout *p);

#endif
