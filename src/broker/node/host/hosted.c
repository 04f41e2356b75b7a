#include "host/hosted.h"
#include "host/unopened.h"

static int missing(const struct broker *b, struct uuid topic_id, int32_t index)
{
    const struct image_topic *t = image_topic_by_id(&b->image, topic_id);
    if (unopened_find(&b->unopened, topic_id, index)) return ERR_KAFKA_STORAGE_ERROR;
    return t && index >= 0 && index < t->parts_n ? ERR_NOT_LEADER_OR_FOLLOWER
                                                 : ERR_UNKNOWN_TOPIC_OR_PARTITION;
}

int hosted_part(struct broker *b, struct uuid topic_id, int32_t index, int32_t epoch, bool leader,
                struct part **out)
{
    struct part *p = *out = parts_find(&b->parts, topic_id, index);
    if (!p) return missing(b, topic_id, index);
    if (log_faulted(p->log)) return ERR_KAFKA_STORAGE_ERROR;
    if (epoch != -1 && epoch != p->leader_epoch)
        return epoch < p->leader_epoch ? ERR_FENCED_LEADER_EPOCH : ERR_UNKNOWN_LEADER_EPOCH;
    return leader && !part_leads(p) ? ERR_NOT_LEADER_OR_FOLLOWER : 0;
}
