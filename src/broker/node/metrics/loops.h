/* The metrics of the shards' event loops: how busy each one is, and how often it kept requests waiting. */
#ifndef MOLDAU_LOOPS_H
#define MOLDAU_LOOPS_H

#include "base/strbuf.h"
#include "shard/shard.h"

/* Appends the series of n shards in Prometheus' text format. */
void loops_write(const struct shard_counts *counts, int n, struct strbuf *out);

#endif
