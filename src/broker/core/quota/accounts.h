/* What clients with limits have used, by whom it is counted for. Pure. An account lives on one shard; which
 * one follows from its name (quota_account_home), so that all connections of a client come to the same sum.
 */
#ifndef MOLDAU_QUOTA_ACCOUNTS_H
#define MOLDAU_QUOTA_ACCOUNTS_H

#include "base/list.h"
#include "quota/limits.h"
#include "quota/rate.h"

/* Unused for so long, it is dropped; and the longest unused one where there are more. */
#define QUOTA_UNUSED_MS 3600000
#define QUOTA_ACCOUNTS_MAX 20000

struct quota_account {
    struct list in_use;
    uint64_t hash;
    enum quota_kind kind;
    struct slice user, client; /* its own; empty: not by it */
    struct quota_rate rate;
    struct quota_bucket bucket;       /* of mutations */
    struct quota_rate waits, waits_n; /* of the throttle times that were told */
    int64_t used_ms;
    int64_t quiet_until_ms; /* no throttling is logged before; 0: none has been */
};
struct quota_accounts {
    struct map map;
    struct list by_use; /* the longest unused first */
    struct quota_window window, mutations;
    uint64_t seed;
};
void quota_accounts_init(struct quota_accounts *as, uint64_t seed, struct quota_window window,
                         struct quota_window mutations);
void quota_accounts_fini(struct quota_accounts *as);
int quota_account_home(enum quota_kind k, const struct quota_entity *whose, int shards);
struct quota_account *quota_account(struct quota_accounts *as, enum quota_kind k,
                                    const struct quota_entity *whose, int64_t now_ms);

/* Each gives how long the client has to be silent now, in milliseconds. */
int64_t quota_charge(struct quota_accounts *as, struct quota_account *a, double limit, double n,
                     int64_t now_ms);
/* For an answer that can be held back: what is too much is not counted, and *held. But what is more than all
 * windows may carry would never leave: alone in them it does, and is waited for afterwards. */
int64_t quota_charge_answer(struct quota_accounts *as, struct quota_account *a, double limit, double n,
                            int64_t now_ms, bool *held);
/* Of mutations. strict: with tokens owed, nothing is taken, and *refused. */
int64_t quota_charge_mutations(struct quota_accounts *as, struct quota_account *a, double limit, double n,
                               bool strict, int64_t now_ms, bool *refused);
/* A client was told to wait, for the metrics. */
void quota_note_wait(struct quota_account *a, int64_t ms, int64_t now_ms);
/* The mean of what it was told lately; NaN: nothing. */
double quota_mean_wait(struct quota_account *a, int64_t now_ms);

#endif
