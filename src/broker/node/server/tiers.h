/* Tiered storage at a broker's start: finding the store, trying it, and choosing the cache's directory. */
#ifndef MOLDAU_SERVER_TIERS_H
#define MOLDAU_SERVER_TIERS_H

#include "broker/broker.h"
#include "tiered/objects.h"

/* Owns what node.tiers and node.tier_cache_dir point to. Zero it before the first use. */
struct tiers_setup {
    struct tiered_place place;
    struct arena arena;
};
struct inspection;
/* Predicts tiers_open. It loads the store's libraries, but writes nothing and sends no request. Call it after
 * storage_inspect, whose result is node_is_here. */
void tiers_inspect(struct os *os, const struct conf *c, const struct node *n, bool node_is_here,
                   const struct inspection *out);
/* Sets n->tiers, unless the simulator has, and n->tier_cache_dir. Call it after storage_check, before
 * anything in the log directories changes. It blocks for a few seconds at most. An error leaves one sentence
 * in why. */
int tiers_open(struct tiers_setup *t, struct os *os, const struct conf *c, struct node *n,
               struct strbuf *why) MUST_USE;
/* Records the store, or that there is none, once the start has succeeded. No failure of that store keeps the
 * next start from succeeding. */
void tiers_record(struct tiers_setup *t, struct os *os, const struct node *n);
void tiers_fini(struct tiers_setup *t);

#endif
