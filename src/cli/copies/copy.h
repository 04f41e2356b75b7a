/* One run of a backup: it brings the store up to date with the cluster, and ends with a point. */
#ifndef MOLDAU_COPIES_COPY_H
#define MOLDAU_COPIES_COPY_H

#include "copies/shared.h"
#include "backup/audit.h"
#include "backup/writer.h"

struct copy {
    /* ---- set by the caller; zero the rest ---- */
    struct admin *admin;
    struct selection selection;
    struct backup_writer writer; /* with its store and uploader */
    int64_t keep_ms;             /* -1: for ever */
    /* ---- the result of the last run that succeeded ---- */
    struct kp_backup_point point;
    int64_t step, bytes, partitions, lost;
    bool incomplete; /* something could not be read, and was named */
    bool overtaken;  /* the source has deleted records that a restore would need, and that was named */
    bool unchecked;  /* the audit has failed, and that was named */
    bool recopied;   /* the store had lost records of partitions, which were named and copied anew */
    /* ---- private ---- */
    struct backup_audit audit;
    int64_t audited_ms; /* when the last audit finished, on the monotonic clock; 0: never */
    bool open;
    bool pauses;        /* transactions were under way at the last cut */
    struct arena arena; /* holds the point */
    bool resumed;       /* this run continues from progress */
    struct kp_backup_point whole; /* then, the last point that was finished */
    struct arena whole_arena;
};

/* Leaves the reason of a failure in the admin's `why`. It can be called again in either case. */
int copy_run(struct copy *c) MUST_USE;
/* Commits the last point's offsets for a consumer group, so that the cluster's tools see the backup and its
 * lag. */
int copy_publish(struct copy *c, const char *group) MUST_USE;
void copy_fini(struct copy *c);

#endif
