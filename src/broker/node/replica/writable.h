/* Replicas that this node cannot write, or that are damaged. The controller is told that their log directory
 * is lost, so that other replicas lead and no acknowledgement waits for this one; and where they lie once
 * they can be written again.
 */
#ifndef MOLDAU_WRITABLE_H
#define MOLDAU_WRITABLE_H

#include "part/part.h"

/* Tells the controller if what the image says of p is not so: whenever either changes. Only where other nodes
 * belong to the cluster. */
void writable_check(struct part *p);
/* The same from time to time: no controller may have heard it, and room may have come while nothing was
 * written. */
void writable_look(struct part *p);

#endif
