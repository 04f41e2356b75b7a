/* Every controller tells the active one where it is found and what it understands (ControllerRegistration,
 * KIP-919), once after each start. */
#ifndef MOLDAU_INTRODUCE_H
#define MOLDAU_INTRODUCE_H

#include "broker/broker.h"

struct introduction;
struct introduction *introduction_new(struct broker *zero);
void introduction_free(struct introduction *x);
/* Metadata has come: it is asked for if the metadata does not have it. */
void introduction_look(struct introduction *x);

#endif
