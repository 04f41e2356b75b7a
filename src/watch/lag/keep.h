/* What a restart takes up again, as bytes: the windows of a group in a topic, and how a topic's log ends
 * moved. Pure. Bytes may come from anywhere: what is no such thing is refused whole. */
#ifndef MOLDAU_LAG_KEEP_H
#define MOLDAU_LAG_KEEP_H

#include "base/strbuf.h"
#include "lag/store.h"

void keep_windows(const struct lag_group_topic *t, struct strbuf *out);
/* Into a store that may have heard of newer commits already. False: they are no windows. */
bool keep_windows_back(struct lag_store *s, int cluster, struct slice group, struct slice topic,
                       struct slice bytes);
void keep_pace(const struct lag_topic *t, struct strbuf *out);
/* In place of what has been seen since the start. */
bool keep_pace_back(struct lag_store *s, int cluster, struct slice topic, struct slice bytes, int64_t now_ms);

#endif
