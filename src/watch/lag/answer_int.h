/* The parts of an answer: routes (answer.c), groups and topics (answer_kafka.c), settings (answer_config.c),
 * forecasts (answer_outlook.c).
 */
#ifndef MOLDAU_LAG_ANSWER_INT_H
#define MOLDAU_LAG_ANSWER_INT_H

#include "lag/answer.h"

#define NAMES_MAX 3
struct lag_question {
    struct lag_api *api;
    const char *path;
    struct slice names[NAMES_MAX]; /* what stands in the path where the route has a colon */
    struct slice body;
    int64_t now_ms;
    struct lag_answer *out;
};
typedef void lag_route_cb(struct lag_question *q);

/* {"error":false,"message":"..." -- then the caller's fields -- answer_end adds the request. */
void answer_begin(struct lag_question *q, int status, bool error, const char *message);
void answer_end(struct lag_question *q);
void answer_error(struct lag_question *q, int status, const char *message);

/* Of our own answers: JSON without an envelope. */
void answer_origin(struct lag_question *q);
void answer_json(struct lag_question *q, int status);
void answer_missing(struct lag_question *q, const char *what);

lag_route_cb answer_outlook, answer_outlooks;
lag_route_cb answer_clusters, answer_topics, answer_topic, answer_readers, answer_groups, answer_group,
    answer_status, answer_lag, answer_delete, answer_metrics;
lag_route_cb answer_config, answer_module_cluster, answer_module_storage, answer_module_evaluator,
    answer_module_consumer, answer_module_notifier, answer_list_cluster, answer_list_storage,
    answer_list_evaluator, answer_list_consumer, answer_list_notifier, answer_level, answer_set_level;

#endif
