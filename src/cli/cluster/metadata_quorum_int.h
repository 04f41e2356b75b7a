/* Shared by metadata_quorum.c and metadata_quorum_replace.c. */
#ifndef MOLDAU_METADATA_QUORUM_INT_H
#define MOLDAU_METADATA_QUORUM_INT_H

#include "connections/admin.h"
#include "kp/add_raft_voter.h"

#define PROGRAM "kafka-metadata-quorum"

/* These two read a controller's configuration, and end the process if it is not one. */
int32_t quorum_controller_id(const struct properties *props);
void quorum_listeners(struct admin *a, const struct properties *props, struct kp_add_raft_voter_request *q);
int quorum_add(struct admin *a, const struct kp_add_raft_voter_request *q) MUST_USE;
int quorum_remove(struct admin *a, int32_t id, struct uuid directory) MUST_USE;
/* The replace-controller command. Returns the exit code. */
int quorum_replace(struct admin *a, const struct arg_command *c);

#endif
