/* What a start concludes about one replica's log. Pure: it goes from evidence to a named state, in the same
 * way for a single node and for a cluster's broker. locate.h gathers the evidence.
 *
 * verdict_place decides where the log is:
 *
 *   PLACE_NAMED      In the directory that the metadata names. It is opened, and any other copy is ignored.
 *   PLACE_MOVED      There, as the copy of a move that lacks only its name. It is renamed and opened.
 *   PLACE_ELSEWHERE  In another directory. It is opened there, and the metadata is corrected.
 *   PLACE_NEW        Nowhere, and no directory that could have it is missing. It is created empty.
 *   PLACE_REPLACED   Gone with its directory, but other replicas have its records. It is created empty,
 *                    and the checkpoints do not apply to it.
 *   PLACE_MISSING    Perhaps in a directory that is missing. Nothing is created, and it stays offline.
 *
 * verdict_state then says what the attempt to open it has shown:
 *
 *                    Serves    Leads                       Then
 *   LOG_WHOLE        yes       yes
 *   LOG_NEW          yes       yes
 *   LOG_VANISHED     yes       if no other has more        A warning, since records may have been lost.
 *   LOG_SHORT        yes       if no other has more        It fetches the synced records that it lacks.
 *   LOG_DAMAGED      the rest  until a whole one can       host/repair.h copies it again.
 *   LOG_UNREADABLE   no        no                          The same.
 *   LOG_NO_ROOM      no        no                          It is opened again every few seconds.
 *   LOG_FAILED       no        no                          It waits for the next start.
 *   LOG_MISSING      no        no                          It is placed again when the metadata changes.
 *
 * Only a leader can tell that a whole log is outdated (purge.h).
 *
 * Invariants
 * 1. A log that was found is never replaced by an empty one.
 * 2. If the metadata names a directory that is missing, an empty log needs another replica with the records.
 * 3. A move's copy is taken only if it has more than its source. After a request that timed out, or a move
 *    by hand, the metadata can name the directory of a copy that is incomplete. */
#ifndef MOLDAU_PART_VERDICT_H
#define MOLDAU_PART_VERDICT_H

#include "base/base.h"

/* The directory that the metadata names for this replica. */
enum named_dir {
    NAMED_ONLINE,
    NAMED_ABSENT, /* it is offline, or no longer among log.dirs */
    NAMED_LOST,   /* the replica was given up before this start */
    NAMED_NONE,   /* the broker is to choose (KIP-858) */
    NAMED_DIRS_N
};

/* A move's copy in the named directory. */
enum move_copy { COPY_NONE, COPY_NOT_LONGER, COPY_LONGER, MOVE_COPIES_N };

struct place_evidence {
    enum named_dir named;
    enum move_copy copy;
    bool in_named, in_other; /* which directories have a log of that name */
    bool some_offline;       /* a log directory could not be searched */
    bool alone;              /* this start writes the metadata, so that no request can be under way */
    bool spare;              /* other replicas have all that was acknowledged */
};

enum log_place_verdict {
    PLACE_NAMED,
    PLACE_MOVED,
    PLACE_ELSEWHERE,
    PLACE_NEW,
    PLACE_REPLACED,
    PLACE_MISSING
};

enum log_place_verdict verdict_place(const struct place_evidence *e);

struct log_evidence {
    enum log_place_verdict place;
    int error; /* of opening it */
    bool
        expected; /* this node had the replica before it stopped, and no other is known to have its records */
    bool empty;   /* it has never had a record */
    bool lacks_synced; /* it ends below its recovery point */
    bool damaged;
};

enum log_state {
    LOG_WHOLE,
    LOG_NEW,
    LOG_VANISHED,
    LOG_SHORT,
    LOG_DAMAGED,
    LOG_UNREADABLE,
    LOG_NO_ROOM,
    LOG_FAILED,
    LOG_MISSING
};

enum log_state verdict_state(const struct log_evidence *e);

#endif
