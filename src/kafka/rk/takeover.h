/* Stops a producer whose address another cluster has taken over.
 *
 * Its producer ID may belong to another producer there. A broker then takes its batches for repetitions,
 * and acknowledges them without storing them. */
#ifndef MOLDAU_RK_TAKEOVER_H
#define MOLDAU_RK_TAKEOVER_H

#include <librdkafka/rdkafka.h>

/* The producer that is made from conf gets a fatal error once it has seen a second cluster ID. A copy of conf
 * is not watched. */
void rk_takeover_watch(rd_kafka_conf_t *conf);

#endif
