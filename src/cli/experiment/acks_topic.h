/* One topic of one partition that is written to, a record at a time, by somebody who remembers what he was
 * told of each; in the end everything is read. Belongs to one shard. */
#ifndef MOLDAU_EXPERIMENT_ACKS_TOPIC_H
#define MOLDAU_EXPERIMENT_ACKS_TOPIC_H

#include "client/client.h"
#include "experiment/acks.h"

struct acks_topic;
struct acks_topic *acks_topic_new(struct shard *s, const char *bootstrap, const char *name, int16_t acks);
void acks_topic_free(struct acks_topic *t);
const char *acks_topic_name(const struct acks_topic *t);
/* Who leads now. */
void acks_topic_learn(struct acks_topic *t, const struct kp_metadata_response *m, int topic);
/* Begins: from now on a record every few milliseconds, as long as the one before is not under way. */
void acks_topic_write(struct acks_topic *t);
/* No new records; what was written is read. */
void acks_topic_end(struct acks_topic *t);
bool acks_topic_over(const struct acks_topic *t);
void acks_topic_count(const struct acks_topic *t, struct acks_count *out);

#endif
