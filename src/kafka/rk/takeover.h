/* Stops a producer whose address another cluster has taken over.
 *
 * Its producer ID may belong to another producer there. A broker then takes its batches for repetitions,
 * and acknowledges them without storing them. */
#ifndef MOLDAU_RK_TAKEOVER_H
#define MOLDAU_RK_TAKEOVER_H

#include <librdkafka/rdkafka.h>

/* The producer that is made from conf gets a fatal error once it has seen a second cluster ID. After a new
 * connection, a delivery report waits until the IDs were compared, and fails if they differ or no broker
 * answers. Set conf's callbacks first. A copy of conf must not be used. */
void rk_takeover_watch(rd_kafka_conf_t *conf);
/* rd_kafka_fatal_error, with a reason that is fit to print. */
rd_kafka_resp_err_t rk_fatal_error(rd_kafka_t *rk, char *why, size_t why_n);

#endif
