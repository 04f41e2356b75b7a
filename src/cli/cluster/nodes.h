/* Requests about one node that several tools make. */
#ifndef MOLDAU_ADMIN_NODES_H
#define MOLDAU_ADMIN_NODES_H

#include "cli/tools.h"

/* Asks a node for its API versions, and prints them or the failure. */
void nodes_print_versions(struct admin *a, const struct kp_metadata_response_broker *b);
int nodes_unregister_controller(struct admin *a, int32_t id) MUST_USE;

#endif
