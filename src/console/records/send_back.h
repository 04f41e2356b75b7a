/* Copies dead letters back to the topics and partitions that their headers name. */
#ifndef MOLDAU_SEND_BACK_H
#define MOLDAU_SEND_BACK_H

#include "records/outbox.h"
#include "records/scan.h"
#include "records/filter.h"

struct send_back_choice {
    int64_t partition, offset;
};
struct send_back_target {
    struct send_back_target *next;
    const char *topic;   /* "": none is known */
    const char *problem; /* why these records are skipped; NULL: they are not */
    int64_t count;
    struct outbox outbox;
};
struct send_back {
    /* ---- set by the caller ---- */
    struct scan *scan; /* forwards over one topic */
    struct filter *filter;
    struct record_view *view;
    struct send_back_choice *chosen; /* NULL: all that pass the filter */
    size_t chosen_n;
    const char *to; /* NULL: as the headers say */
    bool execute;
    const char *(*refuse)(void *arg, const char *topic); /* a reason not to write there; may be NULL */
    void *arg;
    /* ---- the result ---- */
    struct send_back_target *targets;
    int targets_n;
    int64_t written;
    size_t found_n; /* of the chosen records */
    struct strbuf *why;
    int rc;
};
/* PARTITION:OFFSET */
bool send_back_choice_parse(const char *text, struct send_back_choice *out);
/* Narrows the scan to the chosen records. */
void send_back_begin(struct send_back *b);
/* Reads one round and writes its records. Returns 1 if there may be more, 0 at the end, or an error. */
int send_back_round(struct send_back *b, struct strbuf *why) MUST_USE;
/* Before scan_close. */
void send_back_fini(struct send_back *b);

/* The headers that name a dead letter's topic, the most binding first, and the prefixes of those that a copy
 * leaves out. Both return NULL past the last one. */
const char *send_back_origin_header(size_t index);
const char *send_back_failure_prefix(size_t index);

#endif
