#include "experiment/acks.h"
#include "base/err.h"
#include "experiment/scenarios.h"

#include <stdio.h>

static const struct {
    const char *name, *title;
} faults[ACKS_FAULTS_N] = {
    {"behind", "The leader is killed while its followers are a second behind"},
    {"alone", "The leader is killed when it is the only one in sync"},
    {"power",
     "All brokers lose power at once, with moldau.ack.sync=auto, which syncs as little as Apache Kafka"},
    {"synced", "All brokers lose power at once, with default settings"},
};
const char *acks_fault_name(enum acks_fault f)
{
    return faults[f].name;
}

/* ---- cases ---- */
/* Without power it is all the same what the settings say of replicas: none has a memory any more. */
static bool is_dark(enum acks_fault f)
{
    return f == ACKS_POWER || f == ACKS_SYNCED;
}
int acks_cases_n(enum acks_fault f)
{
    return is_dark(f) ? 3 : ACKS_CASES;
}
struct acks_case acks_case(enum acks_fault f, int i)
{
    static const int16_t acks[] = {0, 1, -1};
    if (is_dark(f)) return (struct acks_case){acks[i], 2, false};
    return (struct acks_case){acks[i / 6], (int16_t)(i / 2 % 3 + 1), i % 2};
}
const char *acks_case_acks(const struct acks_case *c)
{
    return c->acks < 0 ? "all" : c->acks ? "1" : "0";
}

/* ---- why ---- */
static const char *why_behind(const struct acks_case *c, const struct acks_count *n)
{
    if (c->acks == 1 && n->lost)
        return "The leader acknowledged these records before its followers had them. A follower took over, "
               "and the old leader truncated the extra records when it returned.";
    if (c->acks == 1)
        return "The followers happened to have every record when the leader was killed. This is not "
               "guaranteed.";
    if (c->min_insync == ACKS_BROKERS)
        return "Every replica has all acknowledged records, but writes fail while any replica is down.";
    return "Records were acknowledged only once all in-sync replicas had them, and one of those took over. "
           "Two replicas are enough to continue.";
}
static const char *why_alone(const struct acks_case *c, const struct acks_count *n)
{
    if (c->min_insync == 1 && !c->unclean)
        return "Only the killed leader had everything. No other replica was eligible, so the partition "
               "waited for it.";
    if (c->min_insync == 1)
        return "The killed leader was the only in-sync replica. unclean.leader.election.enable=true elected "
               "the first replica to return, which lacked those records.";
    if (c->acks == 1 && n->lost)
        return "The leader acknowledges acks=1 writes even below min.insync.replicas. Those records are not "
               "committed, so a replica without them can become leader.";
    if (n->lost)
        return "Another replica had all acknowledged records, but unclean.leader.election.enable=true did "
               "not wait for it.";
    if (c->min_insync == ACKS_BROKERS)
        return "Writes were refused while any replica was down, so every replica has all acknowledged "
               "records.";
    return "The leader could not acknowledge writes on its own. The partition waited for the replica with "
           "all acknowledged records.";
}
static const char *why_dark(enum acks_fault f, const struct acks_case *c, const struct acks_count *n)
{
    if (f == ACKS_SYNCED && c->acks < 0)
        return "All replicas had the records on their disks before they were acknowledged.";
    if (!n->lost) return "Every record happened to be on disk already. This is not guaranteed.";
    return c->acks < 0 ? "All replicas had the records, but only in memory. That is all that acks=all "
                         "guarantees in Apache Kafka, and with moldau.ack.sync=auto."
                       : "The records were in memory only.";
}
const char *acks_why(const struct acks_outcome *o, int i)
{
    struct acks_case c = acks_case(o->fault, i);
    const struct acks_count *n = &o->cases[i];
    if (c.acks == 0)
        return n->lost ? "acks=0 gets no response, so the producer counts records as written even if they "
                         "were in flight or only on the leader."
                       : "No records happened to be in flight. This is not guaranteed.";
    if (o->fault == ACKS_BEHIND) return why_behind(&c, n);
    return o->fault == ACKS_ALONE ? why_alone(&c, n) : why_dark(o->fault, &c, n);
}

/* ---- what happened ---- */
static void event_text(const struct acks_event *e, struct strbuf *out)
{
    static const char *const roles[] = {"", "the leader", "the first follower", "the second follower"};
    static const char *const acts[] = {"is killed", "is stopped", "is paused",
                                       "resumes",   "is started", "loses power"};
    if (e->role != ACKS_ALL) strbuf_printf(out, "%s %s", roles[e->role], acts[e->act]);
    else strbuf_add_cstr(out, e->act == ACKS_START ? "all are started" : "all lose power");
}

/* ---- as text ---- */
static void text_events(struct strbuf *out, const struct acks_outcome *o)
{
    for (int i = 0; i < o->events_n; i++) {
        bool same = i && o->events[i].at_ms - o->events[i - 1].at_ms < 100;
        if (same) strbuf_add_cstr(out, ", ");
        else strbuf_printf(out, "%s  %4.1f s  ", i ? "\n" : "", (double)o->events[i].at_ms / 1000);
        event_text(&o->events[i], out);
    }
    strbuf_add_char(out, '\n');
}
static void text_case(struct strbuf *out, const struct acks_outcome *o, int i)
{
    struct acks_case c = acks_case(o->fault, i);
    const struct acks_count *n = &o->cases[i];
    strbuf_printf(out, "  %-4s %-19d %-7s %5d %12d %5d %7d %6.1f s ", acks_case_acks(&c), c.min_insync,
                  c.unclean ? "true" : "false", n->sent, n->acknowledged, n->lost, n->refused,
                  (double)n->still_ms / 1000);
    for (int k = 0; k < ACKS_ERRORS && n->errors[k].code; k++)
        strbuf_printf(out, "%s %d %s", k ? "," : "", n->errors[k].n, kafka_error_name(n->errors[k].code));
    strbuf_add_char(out, '\n');
}
static void text(struct strbuf *out, const struct acks_outcome *o)
{
    strbuf_printf(out, "%s\n", faults[o->fault].title);
    if (o->failed) {
        strbuf_printf(out, "  the experiment failed: %s\n\n", o->failure);
        return;
    }
    text_events(out, o);
    strbuf_printf(out, "  %-4s %-19s %-7s %5s %12s %5s %7s %8s  %s\n", "acks", "min.insync.replicas",
                  "unclean", "sent", "acknowledged", "lost", "refused", "no write", "refused with");
    for (int i = 0, n = acks_cases_n(o->fault); i < n; i++) {
        const char *why = acks_why(o, i);
        text_case(out, o, i);
        if (i + 1 == n || acks_why(o, i + 1) != why) strbuf_printf(out, "    %s\n", why);
    }
    strbuf_add_char(out, '\n');
}

/* ---- as JSON ---- */
static void json_text(struct strbuf *out, const char *name, const char *value)
{
    strbuf_printf(out, ",\"%s\":", name);
    strbuf_add_json(out, slice_cstr(value));
}
static void json_counts(struct strbuf *out, const struct acks_count *n, int64_t ms)
{
    strbuf_printf(out,
                  ",\"sent\":%d,\"acknowledged\":%d,\"lost\":%d,\"refused\":%d,\"refused_but_there\":%d,"
                  "\"no_write_ms\":%lld,\"errors\":{",
                  n->sent, n->acknowledged, n->lost, n->refused, n->there, (long long)n->still_ms);
    for (int k = 0; k < ACKS_ERRORS && n->errors[k].code; k++)
        strbuf_printf(out, "%s\"%s\":%d", k ? "," : "", kafka_error_name(n->errors[k].code), n->errors[k].n);
    strbuf_printf(out, "},\"slot_ms\":%d,\"slots\":[", ACKS_SLOT_MS);
    for (int k = 0; k < ACKS_SLOTS && k * ACKS_SLOT_MS < ms; k++)
        strbuf_printf(out, "%s[%d,%d,%d]", k ? "," : "", n->slots[k].kept, n->slots[k].lost,
                      n->slots[k].refused);
    strbuf_add_char(out, ']');
}
static void json_events(struct strbuf *out, const struct acks_outcome *o)
{
    struct strbuf text;
    strbuf_init(&text);
    strbuf_add_cstr(out, ",\"events\":[");
    for (int i = 0; i < o->events_n; i++) {
        strbuf_reset(&text);
        event_text(&o->events[i], &text);
        strbuf_printf(out, "%s[%lld,\"%s\"]", i ? "," : "", (long long)o->events[i].at_ms,
                      strbuf_cstr(&text));
    }
    strbuf_add_char(out, ']');
    strbuf_fini(&text);
}
static void json_case(struct strbuf *out, const struct acks_outcome *o, int i)
{
    struct acks_case c = acks_case(o->fault, i);
    strbuf_printf(out, "{\"fault\":\"%s\",\"real\":%s,\"seed\":%llu", faults[o->fault].name,
                  o->real ? "true" : "false", (unsigned long long)o->seed);
    json_text(out, "title", faults[o->fault].title);
    strbuf_printf(out, ",\"acks\":\"%s\",\"min_insync_replicas\":%d,\"unclean\":%s", acks_case_acks(&c),
                  c.min_insync, c.unclean ? "true" : "false");
    if (o->failed) json_text(out, "failure", o->failure);
    else {
        json_counts(out, &o->cases[i], o->ms);
        json_text(out, "why", acks_why(o, i));
        json_events(out, o);
    }
    strbuf_add_char(out, '}');
}

/* ---- all together ---- */
static void all_json(struct strbuf *out, const struct acks_outcome *runs, int n, const char *between)
{
    for (int i = 0; i < n; i++)
        for (int k = 0, cases = runs[i].failed ? 1 : acks_cases_n(runs[i].fault); k < cases; k++) {
            if (i || k) strbuf_add_cstr(out, between);
            json_case(out, &runs[i], k);
        }
}
void acks_tell(struct strbuf *out, const struct acks_outcome *runs, int n, bool json)
{
    if (json) {
        all_json(out, runs, n, "\n");
        strbuf_add_char(out, '\n');
        return;
    }
    strbuf_add_cstr(
        out,
        "Three brokers, and one topic for each combination of settings, with a replica on every broker.\n"
        "Each record is sent once. lost: acknowledged but missing at the end. no write: the longest time "
        "without\n"
        "an acknowledgement. acks=0 counts as acknowledged when it is sent.\n\n");
    for (int i = 0; i < n; i++) text(out, &runs[i]);
}
void acks_page(struct strbuf *out, const struct acks_outcome *runs, int n)
{
    struct strbuf json;
    strbuf_init(&json);
    strbuf_add_char(&json, '[');
    all_json(&json, runs, n, ",");
    strbuf_add_char(&json, ']');
    scenario_acks_report(out, strbuf_slice(&json));
    strbuf_fini(&json);
}
