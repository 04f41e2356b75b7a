/* The monitor's memory (history/history.h): what groups have before them each minute, notices and other
 * decisions, and every ten minutes and at the end what a restart takes up again. */
#ifndef MOLDAU_RECORD_H
#define MOLDAU_RECORD_H

#include "history/history.h"
#include "monitor/monitor.h"

/* Adds the last minute of a cluster's groups. */
void record_points(struct history_batch *b, const struct lag_store *s, int cluster);

struct record;
/* NULL: the configuration wants none. */
struct record *record_new(struct shard *s, const struct lag_config *config);
/* Restores the open incidents, and from then on saves them. Call record_end afterwards. r may be NULL. */
void record_begin(struct record *r, struct monitor *m);
/* Each minute, and from the first one on. */
void record_minute(struct record *r, struct monitor *m, int64_t now_ms);
void record_decided(struct record *r, int64_t now_ms, const char *source, const char *subject,
                    const char *text);
struct history *record_history(struct record *r); /* NULL of NULL */
/* Writes down what is known, turning the loop until it is done. Before monitor_fini. */
void record_end(struct record *r, struct monitor *m);
void record_free(struct record *r);

#endif
