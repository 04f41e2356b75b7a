/* Finds a replica's log among a node's directories: it gathers the evidence for verdict_place, and finishes a
 * move if that is the verdict. */
#ifndef MOLDAU_PART_LOCATE_H
#define MOLDAU_PART_LOCATE_H

#include "os/os.h"
#include "part/verdict.h"

struct log_dir {
    char *path;
    char *absolute; /* of a relative path; otherwise NULL */
    struct uuid id;
    bool clean;
    bool moves;  /* the start found copies that moves have left in it */
    bool online; /* false: it could not be used at the start; its partitions stay offline */
};

struct log_search {
    struct uuid topic_id;
    const char *topic;
    int32_t index;
    enum named_dir named; /* NAMED_ABSENT stands for any real ID, which is then in dir_id */
    struct uuid dir_id;
    bool alone, spare; /* as in struct place_evidence */
};

struct log_location {
    enum log_place_verdict place;
    int dir;     /* -1: it is missing, or any directory may get the new log */
    int ignored; /* another directory that has a log of that name, or -1 */
};

/* Blocks. */
struct log_location locate_log(struct os *os, const struct log_dir *dirs, int dirs_n,
                               const struct log_search *x);

#endif
