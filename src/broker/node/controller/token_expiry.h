/* Removes expired delegation tokens from the metadata. */
#ifndef MOLDAU_TOKEN_EXPIRY_H
#define MOLDAU_TOKEN_EXPIRY_H

#include "broker/broker.h"

/* Starts a timer on shard 0 that removes expired tokens every delegation.token.expiry.check.interval.ms. */
void tokens_start(struct broker *b);

#endif
