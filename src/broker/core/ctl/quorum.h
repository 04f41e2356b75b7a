/* What control records and the quorum-state file say of the metadata quorum (KIP-595, KIP-853). */
#ifndef MOLDAU_CTL_QUORUM_H
#define MOLDAU_CTL_QUORUM_H

#include "ctl/ctl.h"
#include "kp/batch.h"

/* What control records say of the quorum. */
struct quorum {
    int16_t kraft_version;
    uint8_t *voters; /* heap; the body of a VotersRecord, or NULL */
    size_t voters_n;
};
void quorum_fini(struct quorum *q);
/* Takes a control record in. ERR_UNSUPPORTED_VERSION names what this code does not know. */
int quorum_apply(struct quorum *q, int control, struct slice value, int64_t offset,
                 char why[IMAGE_WHY_BYTES]) MUST_USE;
/* The only voter of q (kraft.version 1), or -1 if there are more. */
int32_t quorum_only_voter(const struct quorum *q);
/* kraft.version 1 with this node as the only voter. */
void quorum_found(struct quorum *q, int32_t node_id, struct uuid dir_id, const char *listener,
                  const char *host, uint16_t port);
/* The same with these voters. */
struct kp_voters_record;
void quorum_found_voters(struct quorum *q, const struct kp_voters_record *voters);
void quorum_put(const struct quorum *q, int64_t now_ms, struct batch_builder *b);
/* One control record more, with a body of version 0. */
void batch_add_record(struct batch_builder *b, int64_t now_ms, int16_t type, const struct kp_message *m,
                      const void *record);

/* The quorum-state file. ERR_FORMAT: it names no leader epoch that can be followed by another. */
struct quorum_state {
    int32_t epoch, leader_id, voted_id; /* ids: -1 is nobody */
    struct uuid voted_dir;
    bool catching_up; /* see struct raft_election; Apache Kafka ignores it */
};
int quorum_state_read(struct slice text, struct quorum_state *out) MUST_USE;
/* Version 1 with kraft.version 1, else 0, which names the voters. */
void quorum_state_write(struct strbuf *out, int16_t kraft_version, const struct quorum_state *s,
                        const int32_t *voters, int32_t voters_n);

#endif
