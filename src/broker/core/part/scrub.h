/* The scrub of a shard: reads the sealed segments of one partition after the other, slowly and on the pool,
 * and checks every batch's checksum, offsets and leader epoch, and the time and transaction indexes. Damage
 * is fenced and named in the log (part_fence); a read that fails is told and the segment left for the next
 * round. Off while bytes_per_s is 0. */
#ifndef MOLDAU_SCRUB_H
#define MOLDAU_SCRUB_H

#include "part/part.h"

/* In place of a rate: only replicated partitions, each about once a week. */
#define SCRUB_WEEKLY (-1)

struct scrub_slice;
struct scrub {
    struct shard *shard;
    struct parts *parts;
    int64_t bytes_per_s;
    struct timer timer;
    size_t cursor;              /* in the map of partitions */
    int64_t round_bytes;        /* for SCRUB_WEEKLY: the size of the sealed segments */
    int64_t skip_bytes;         /* the first round begins anywhere, so that restarts leave nothing unread */
    int64_t pace_due_ms;        /* when round_bytes is counted again; 0: it never was */
    struct scrub_slice *slice;  /* the part and the segment it works on; NULL: between two */
    struct scrub_slice *urgent; /* the job of scrub_suspect; NULL: none is out */
};

void scrub_init(struct scrub *s, struct parts *parts);
/* 0: off. Takes effect with the next slice. */
void scrub_configure(struct scrub *s, int64_t bytes_per_s);
/* Checks so many bytes from this offset on at once, also in the active segment, since a follower keeps asking
 * for them. It does so for one partition at a time, and for each at most every few seconds. */
void scrub_suspect(struct scrub *s, struct part *p, int64_t offset, int64_t bytes);
/* Gives up what is under way. At a stop, when the pool runs no more. */
void scrub_stop(struct scrub *s);

#endif
