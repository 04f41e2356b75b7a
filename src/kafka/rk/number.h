/* Numbers among the settings of Java's clients: what they may be there, and what librdkafka takes for them.
 */
#ifndef MOLDAU_RK_NUMBER_H
#define MOLDAU_RK_NUMBER_H

#include "rk/properties.h"

#include <librdkafka/rdkafka.h>

struct rk_number {
    const char *name;
    const char *to;   /* librdkafka's name; NULL: it has none */
    int64_t least;    /* that Java allows */
    int64_t min, max; /* of librdkafka, which takes the nearest for what lies outside */
    int64_t divisor;  /* it counts in these */
};
/* NULL: it is none of Java's, or no number. */
const struct rk_number *rk_number_find(const char *name);

/* The number that a setting's text means. 44_000 is 44000, and 44s of a setting in milliseconds too: then
 * *plain, if not NULL, is false. ERR_INVALID_CONFIG with Kafka's sentence in why. */
int rk_number_read(const char *name, const char *text, int64_t *out, bool *plain,
                   struct strbuf *why) MUST_USE;
/* What a program reads itself; no more than 2^31-1, as Java's Long.MAX_VALUE stands for "without end". */
int64_t rk_number_get(const struct properties *p, const char *name, int64_t otherwise);
/* Returns a number of a configuration, by librdkafka's name for it; 0 if it has no such name. */
int64_t rk_number_of(const rd_kafka_conf_t *conf, const char *name);
/* librdkafka's defaults, those of topics among them; the caller destroys them. */
rd_kafka_conf_t *rk_number_defaults(void);
/* Whether a setting is a number, to Java or by these defaults. */
bool rk_number_is(const rd_kafka_conf_t *defaults, const char *name, const char *text);
/* Writes a number, if p has it, as digits alone; warn is told if it was not. ERR_INVALID_CONFIG with a
 * sentence in why. */
int rk_number_plain(struct properties *p, const char *name, void (*warn)(void *arg, const char *text),
                    void *arg, struct strbuf *why) MUST_USE;
/* Likewise all that a client has. */
int rk_numbers_plain(struct properties *p, void (*warn)(void *arg, const char *text), void *arg,
                     struct strbuf *why) MUST_USE;

#endif
