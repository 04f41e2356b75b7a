/* Judgements as Burrow writes them in JSON: in answers, and in notices through jsonencoder. */
#ifndef MOLDAU_LAG_JSON_H
#define MOLDAU_LAG_JSON_H

#include "base/strbuf.h"
#include "lag/judge.h"

void lag_json_whole(struct strbuf *b, int64_t x);
void lag_json_unsigned(struct strbuf *b, uint64_t x);
/* The shortest digits that give the 32-bit number back. */
void lag_json_single(struct strbuf *b, float x);
void lag_json_commit(struct strbuf *b, const struct lag_commit *c);
void lag_json_partition(struct strbuf *b, const struct judge_partition *p);
/* all: those that are OK, too. */
void lag_json_partitions(struct strbuf *b, const struct judge_group *g, bool all);
void lag_json_group(struct strbuf *b, const char *cluster, struct slice group, const struct judge_group *g,
                    bool all);

#endif
