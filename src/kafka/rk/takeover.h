/* Stops a producer whose address another cluster has taken over.
 *
 * If that is Apache Kafka, the producer's ID may belong to another producer there. A broker then takes its
 * batches for repetitions, and acknowledges them without storing them. */
#ifndef MOLDAU_RK_TAKEOVER_H
#define MOLDAU_RK_TAKEOVER_H

#include <librdkafka/rdkafka.h>

/* The producer that is made from conf gets a fatal error once it has seen a second cluster ID. A copy of conf
 * is not watched. */
void rk_takeover_watch(rd_kafka_conf_t *conf);
/* rd_kafka_fatal_error, with a reason that is fit to print. */
rd_kafka_resp_err_t rk_fatal_error(rd_kafka_t *rk, char *why, size_t why_n);

#endif
