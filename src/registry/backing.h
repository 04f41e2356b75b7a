/* The topic behind the catalog. One operation runs at a time, and each ends with one call of done. */
#ifndef MOLDAU_BACKING_H
#define MOLDAU_BACKING_H

#include "client/client.h"
#include "registry/changes.h"

enum backing_result {
    BACKING_CURRENT,     /* the catalog has every record that was committed when the operation began */
    BACKING_UNAVAILABLE, /* a retry may succeed */
    BACKING_REFUSED,     /* an administrator must act first */
    BACKING_TOO_LARGE,
};
/* May start the next operation, which invalidates why. */
typedef void backing_done_cb(void *arg, enum backing_result result, const char *why);

struct backing;
/* All arguments must outlive the result. */
struct backing *backing_new(struct client *client, const char *topic, struct catalog *catalog,
                            backing_done_cb *done, void *arg);
void backing_free(struct backing *b);

/* Replays new records into the catalog. A topic that does not exist counts as empty. */
void backing_read(struct backing *b);
/* Tries to append the changes directly after the last record that was read, and then reads. Creates the topic
 * if necessary. The previous operation must have ended with BACKING_CURRENT. Takes the records. */
void backing_append_take(struct backing *b, struct changes *changes, int64_t time_ms);
/* Whether the last append's records have been read back. After a failure, a later read may still find them.
 */
bool backing_appended(const struct backing *b);
/* Whether the catalog is complete as of some earlier time. */
bool backing_loaded(const struct backing *b);
/* The offset of the next record to read. */
int64_t backing_offset(const struct backing *b);
const char *backing_cluster_id(const struct backing *b);

#endif
