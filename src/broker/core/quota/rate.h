/* How much went by, and how long to wait until it is no more than allowed: Kafka's Rate and TokenBucket (see
 * its documentation of quota.window.num and KIP-599). Pure: time is passed in, in milliseconds of a clock
 * that does not step. */
#ifndef MOLDAU_QUOTA_RATE_H
#define MOLDAU_QUOTA_RATE_H

#include "base/base.h"

/* samples windows of ms each are looked at: quota.window.num and quota.window.size.seconds. */
struct quota_window {
    int64_t ms;
    int samples;
};

/* Zero it before the first use. It has samples + 1 places at most, and as many as were needed so far. */
struct quota_rate {
    struct quota_sample {
        int64_t start_ms, last_ms;
        double value;
    } * v;
    int n, at;
};
void quota_rate_fini(struct quota_rate *r);
void quota_rate_add(struct quota_rate *r, const struct quota_window *w, double value, int64_t now_ms);
double quota_rate_sum(struct quota_rate *r, const struct quota_window *w, int64_t now_ms);
/* A second. The time it was measured over is all windows but one, and what has passed of the last. */
double quota_rate_get(struct quota_rate *r, const struct quota_window *w, int64_t now_ms);
/* How long nothing may be added for the rate to come down to limit: (rate - limit) / limit * time measured
 * over. 0: it is not above. */
int64_t quota_rate_wait_ms(struct quota_rate *r, const struct quota_window *w, double limit, int64_t now_ms);

/* limit tokens come in a second, and at most those of all windows are kept. What is taken at once may be more
 * than there are. Zero it before the first use: it is full then. */
struct quota_bucket {
    double tokens;
    int64_t at_ms;
    bool used;
};
double quota_bucket_get(struct quota_bucket *b, const struct quota_window *w, double limit, int64_t now_ms);
void quota_bucket_take(struct quota_bucket *b, const struct quota_window *w, double limit, double n,
                       int64_t now_ms);
/* Until no token is owed. */
int64_t quota_bucket_wait_ms(struct quota_bucket *b, const struct quota_window *w, double limit,
                             int64_t now_ms);

#endif
