/* Shared by scan.c and scan_open.c. */
#ifndef MOLDAU_SCAN_INT_H
#define MOLDAU_SCAN_INT_H

#include "records/scan.h"

/* The lanes that one request asks one leader about. */
struct scan_party {
    struct scan_party *next;
    struct scan_lane **lanes; /* those that had the fewest turns come first */
    size_t n;
    struct client_call *call;
};
typedef bool scan_wants_cb(const struct scan *s, struct scan_lane *lane);
typedef struct client_call *scan_ask_cb(const struct scan *s, struct arena *a, const struct scan_party *p,
                                        int64_t argument);
/* Asks all leaders at once. Returns the parties that were answered; the lanes of the others get a problem. */
struct scan_party *scan_ask(struct scan *s, struct arena *a, scan_wants_cb *wants, scan_ask_cb *ask,
                            int64_t argument);
/* NULL if the response names a partition that was not asked for. */
struct scan_lane *scan_lane_of(const struct scan *s, struct slice topic, int32_t partition);

#endif
