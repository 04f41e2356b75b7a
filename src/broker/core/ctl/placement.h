/* Which brokers get the replicas of new partitions, as Kafka's striped placement decides: replicas of one
 * partition go to different racks as long as there are any, leaders and followers are spread evenly, and a
 * fenced broker is never a partition's first replica and is taken only when no other is left in its rack. */
#ifndef MOLDAU_PLACEMENT_H
#define MOLDAU_PLACEMENT_H

#include "ctl/ctl.h"

struct placement {
    struct prng *prng;
    struct placement_rack *racks; /* brokers without a rack are one, too */
    int32_t *ids;                 /* of all racks, in one piece */
    int32_t racks_n, brokers_n, unfenced_n;
    int32_t first; /* the rack that the next partition begins with */
    int32_t turn;  /* partitions since the brokers were shuffled */
};
/* Takes every broker of the image that may get replicas. The image is not looked at later, but the names of
 * racks are borrowed from it. */
void placement_init(struct placement *p, const struct image *im, struct prng *prng);
void placement_fini(struct placement *p);
/* Whether partitions can have this many replicas: 0 or ERR_INVALID_REPLICATION_FACTOR with Kafka's sentence.
 */
int placement_check(const struct placement *p, int32_t replicas_n, struct strbuf *why) MUST_USE;
/* The replicas of the next partition, its preferred leader first. placement_check has allowed replicas_n. */
void placement_next(struct placement *p, int32_t replicas_n, int32_t *out);

/* Whether a broker may get replicas of new partitions: it does not shut down, and not all of its log
 * directories are cordoned. It may be fenced. */
bool placement_usable(const struct image_broker *b);
/* Whether it has a log directory that is not cordoned. */
bool placement_has_dir(const struct image_broker *b);
/* The log directory of a new replica on this broker: its only one; of this node the one with the fewest
 * partitions, which is counted in now; DIR_UNASSIGNED: the broker chooses and tells by AssignReplicasToDirs.
 */
struct uuid placement_dir(const struct image *im, struct ctl_now *now, int32_t broker);

#endif
