/* Copies dead letters back to the topics and partitions that their headers name. A letter that is only a part
 * of its record is replaced by the original, or skipped. */
#ifndef MOLDAU_SEND_BACK_H
#define MOLDAU_SEND_BACK_H

#include "records/originals.h"
#include "records/outbox.h"
#include "records/progress.h"
#include "records/scan.h"
#include "records/filter.h"

struct send_back_choice {
    int64_t partition, offset;
};
struct send_back_target {
    struct send_back_target *next;
    struct send_back *owner;
    const char *topic;   /* "": none is known */
    const char *problem; /* why these records are skipped; NULL: they are not */
    int64_t count;
    struct send_back_choice first; /* of them; its partition is -1 if that is not known */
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
    bool is_selection; /* otherwise the run begins where the last one ended, and stores how far it has come */
    bool is_planned;   /* the lanes are those of a preview, so no other run may have moved on */
    const char *(*refuse)(void *arg, const char *topic); /* a reason not to write there; may be NULL */
    bool (*may_read)(void *arg, const char *topic);      /* without a mask; may be NULL */
    void *arg;
    /* ---- the result ---- */
    struct send_back_target *targets;
    int targets_n;
    int64_t written;
    size_t found_n; /* of the chosen records */
    struct progress progress, plain; /* the second is that of runs without `to`, for one with it */
    bool has_earlier_run;
    int64_t earlier_skipped; /* by earlier runs */
    struct originals originals;
    struct strbuf *why;
    int rc;
};
/* PARTITION:OFFSET */
bool send_back_choice_parse(const char *text, struct send_back_choice *out);
/* Narrows the scan to the chosen records, or to those that no earlier run has seen. Returns ERR_BUSY if a
 * plan is out of date. send_back_fini follows in any case. */
int send_back_begin(struct send_back *b, struct strbuf *why) MUST_USE;
/* Adds a sentence on earlier runs, unless the letters are a selection. */
void send_back_describe_progress(const struct send_back *b, struct strbuf *out);
/* Reads one round and writes its records. Returns 1 if there may be more, 0 at the end, or an error. */
int send_back_round(struct send_back *b, struct strbuf *why) MUST_USE;
/* Before scan_close. */
void send_back_fini(struct send_back *b);

/* The headers that name a dead letter's topic, the most binding first, and the prefixes of those that a copy
 * leaves out. Both return NULL past the last one. */
const char *send_back_origin_header(size_t index);
const char *send_back_failure_prefix(size_t index);

#endif
