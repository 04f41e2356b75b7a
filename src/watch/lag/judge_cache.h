/* Judgements kept for a while, as Burrow keeps them (its expire-cache): a good one is given again until it is
 * too old, one that found no group is given once more while the group is looked for behind it. Only for
 * answers that must be Burrow's; judging takes microseconds. */
#ifndef MOLDAU_LAG_JUDGE_CACHE_H
#define MOLDAU_LAG_JUDGE_CACHE_H

#include "lag/judge.h"

struct judge_cache {
    struct map kept;
    struct lag_store *store; /* has the names; outlives the cache */
    int64_t expire_ms;       /* 0: a good one is kept for ever, the other not at all */
};
void judge_cache_init(struct judge_cache *c, struct lag_store *store, int64_t expire_ms);
void judge_cache_fini(struct judge_cache *c);
/* What was kept, until the next put; NULL: nothing. *look: judge the group now and put that, after the
 * answer. */
const struct judge_group *judge_cache_get(const struct judge_cache *c, int cluster, struct slice group,
                                          int64_t now_ms, bool *look);
/* Keeps a judgement and returns it; *g is empty then. */
const struct judge_group *judge_cache_put(struct judge_cache *c, int cluster, struct slice group,
                                          struct judge_group *g, int64_t now_ms);

#endif
