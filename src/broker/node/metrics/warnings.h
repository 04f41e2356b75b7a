/* Early warnings, for the metrics page and for `moldau doctor`: the node's own state, certificates that will
 * expire, disks that are filling up, a fragile quorum, and throttles that were left behind. */
#ifndef MOLDAU_WARNINGS_H
#define MOLDAU_WARNINGS_H

#include "broker/broker.h"

struct warnings {
    struct broker *zero;
    const struct net_listener *listeners;
    int listeners_n;
    struct timer timer;
    struct os_job job; /* samples the disks */
    int disks_n;       /* the log directories, and then the metadata directory if it is none of them */
    struct disk_history *disks;
    struct timer vote_timer;
    int64_t started_ms;
    int files_max, connections_max; /* the server sets them */
};

/* Shard 0 of a real server, on its loop. The listeners must outlive the result. */
struct warnings *warnings_new(struct broker *zero, const struct net_listener *listeners, int listeners_n);
/* After the loops and the pool have ended. */
void warnings_free(struct warnings *w);
/* When a disk will be full at its present rate; -1 if it is not filling up, or that is not known yet. */
int64_t warnings_full_in_ms(const struct warnings *w, int dir);
/* Names the parts whose reload keeps failing, and returns their number. w may be NULL. */
#define WARNINGS_RELOAD_BYTES 400
int warnings_reload_failures(const struct warnings *w, char out[WARNINGS_RELOAD_BYTES]);
/* Adds the metrics that shard 0 knows. */
void warnings_write(struct broker *zero, struct strbuf *out);
/* Adds the size of each disk. Blocks; any thread. */
void warnings_write_disks(struct os *os, const struct node *node, struct strbuf *out);

#endif
