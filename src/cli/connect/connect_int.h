/* moldau connect-standalone: Kafka Connect's file source and file sink, each on a thread of its own.
 *
 * 1. A source saves its position only after the broker has acknowledged every line before it.
 * 2. A sink commits an offset only after every line before it is synced to the file.
 * So a crash may repeat lines, but loses none. */
#ifndef MOLDAU_CONNECT_INT_H
#define MOLDAU_CONNECT_INT_H

#include "libs/pattern.h"
#include "connections/rk_tool.h"
#include "connections/tracking.h"
#include "os/blocking.h"

#include <jansson.h>
#include <pthread.h>
#include <stdatomic.h>

#define CONNECT_POLL_MS 100
#define CONNECT_TOPICS_MS 3000 /* how often a sink looks for new topics that match its pattern */

/* The positions of the sources. */
struct connect_offsets {
    const char *path;
    json_t *root;
    pthread_mutex_t mutex;
    int lock_fd;
};
/* Exits with a message if the file is unusable, or another worker has it. */
void connect_offsets_init(struct connect_offsets *o, const char *path);
void connect_offsets_fini(struct connect_offsets *o);

struct connector {
    struct properties settings;
    const char *name, *file; /* file NULL: standard input or output */
    bool is_source, skips_errors;
    enum { CONVERT_STRING, CONVERT_JSON, CONVERT_JSON_SCHEMA } converter;
    struct pattern *pattern; /* topics.regex; NULL: none */
    rd_kafka_t *rk;
    rd_kafka_conf_t *conf;   /* for a sink's next client */
    struct tracker *tracker; /* a sink's */
    struct sink *sink;       /* while its thread runs */
    struct connect_offsets *offsets;
    atomic_bool *stopping; /* shared by all connectors */
    bool failed;
    struct os_thread *thread;
};
/* Logs the connector's first failure and stops the worker. */
void connector_fail(struct connector *c, const char *fmt, ...) PRINTF_LIKE(2, 3);

struct connect_offset {
    int64_t position;
    bool identified; /* the rest is known; see follow.h */
    int64_t inode, checksum;
};
struct connect_offset connect_offsets_get(const struct connector *c, bool rotated);
/* Either may be NULL. They are durable on return, unless it has failed the connector. */
void connect_offsets_set(struct connector *c, const struct connect_offset *current,
                         const struct connect_offset *rotated);

/* The threads; arg is a struct connector. */
void file_source_run(void *arg);
void file_sink_run(void *arg);
void file_sink_rebalance_cb(rd_kafka_t *rk, rd_kafka_resp_err_t err, rd_kafka_topic_partition_list_t *parts,
                            void *connector);

#endif
