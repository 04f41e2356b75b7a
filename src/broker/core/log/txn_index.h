/* .txnindex of a segment: an entry for each aborted transaction whose marker lies in the segment, in the
 * order of the markers. A segment without one has no such file.
 *
 *   version 0 (2), producer id (8), first offset (8), last offset: the marker's (8),
 *   last stable offset after it (8) */
#ifndef MOLDAU_TXN_INDEX_H
#define MOLDAU_TXN_INDEX_H

#include "base/i64s.h"
#include "log/log.h"

#define TXN_INDEX_ENTRY_BYTES 34

/* By first offset after aborted_txns_sort. */
struct aborted_txns {
    struct aborted_txn *v;
    size_t n, cap;
};
void aborted_txns_push(struct aborted_txns *a, const struct aborted_txn *t);
/* Adds the entries of a file's bytes; ERR_FORMAT at one that cannot be. */
int aborted_txns_add(struct aborted_txns *a, struct slice file) MUST_USE;
void aborted_txns_sort(struct aborted_txns *a);
void aborted_txns_fini(struct aborted_txns *a);
int aborted_txn_read(const uint8_t in[TXN_INDEX_ENTRY_BYTES], struct aborted_txn *t) MUST_USE;
void aborted_txn_write(const struct aborted_txn *t, uint8_t out[TXN_INDEX_ENTRY_BYTES]);

/* An entry for the marker that was appended last; the file gets it once the marker is written. */
void log_note_abort(struct log *l, const struct aborted_txn *t);
/* Adds those of which a reader must know who gets the records of from..to - 1 and wants committed ones only.
 * ERR_CORRUPT_MESSAGE: an index is damaged; see log_last_damage. */
int log_aborted(struct log *l, int64_t from, int64_t to, struct aborted_txns *out) MUST_USE;

/* Adds two pairs for each transaction index: its base offset with the checksum of its entries, and then with
 * their number. Earlier releases write only the second pair, and use the last that they find. */
void log_txns_list(const struct log *l, struct i64s *out);
/* Reads the n entries of a segment's index. Returns ERR_FORMAT if they are missing, or lack this checksum.
 * Any thread may call it. */
int txn_index_read(struct os *os, const char *dir, int64_t base_offset, int32_t n, uint32_t crc,
                   struct strbuf *out) MUST_USE;
#define TXN_INDEX_DAMAGE "its transaction index is damaged"

/* Writes the entries that found no room, if it can. Returns whether the files have all entries. */
bool log_aborts_are_written(struct log *l);

/* ---- for the log itself ---- */
/* Writes the noted entries of the active segment. */
int txn_index_flush(struct log_seg *s) MUST_USE;
int txn_index_put(struct log_seg *s, const struct aborted_txn *t) MUST_USE;
/* Checks the entries against a list from log_txns_list, and counts those of markers below `end`. */
int txn_index_load(struct log_seg *s, bool exists, const struct i64s *list, int64_t end,
                   bool *damaged) MUST_USE;
/* After the segment was read anew: the file has the entries that were counted and those noted since, and no
 * other. Until then, and if there is no room, it stays as it was: one that is damaged or whole is so to the
 * next start. Where transactions were missed nothing is written. */
int txn_index_rewrite(struct log_seg *s) MUST_USE;
void log_tail_note_abort(struct log_index_tail *tail, const struct aborted_txn *t);

#endif
