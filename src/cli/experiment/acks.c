#include "experiment/acks.h"
#include "base/err.h"
#include "experiment/scenarios.h"

#include <stdio.h>

static const struct {
    const char *name, *title;
} faults[ACKS_FAULTS_N] = {
    {"behind", "The leader is killed while its followers are a second behind"},
    {"alone", "The leader is killed when it is the only one in sync"},
    {"power", "All brokers lose their power at once"},
    {"synced", "All brokers lose their power at once, with moldau.ack.sync=always"},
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
        return "The leader acknowledged these records before its followers had them. One of these leads now, "
               "and the old leader cut off what they lack when it came back.";
    if (c->acks == 1) return "The followers had everything when the leader was killed: luck, no promise.";
    if (c->min_insync == ACKS_BROKERS)
        return "Every replica has what was acknowledged. But each has to be there: while one is away, "
               "nothing "
               "can be written.";
    return "Nothing was acknowledged before all in sync had it, and one of these leads now. Two replicas are "
           "enough to go on.";
}
static const char *why_alone(const struct acks_case *c, const struct acks_count *n)
{
    if (c->min_insync == 1 && !c->unclean)
        return "Only the killed leader had everything. Nobody else may lead, so the partition waited for it.";
    if (c->min_insync == 1)
        return "Only the killed leader had everything, and that was all who were in sync. "
               "unclean.leader.election.enable=true lets the first one lead that is back, without those "
               "records.";
    if (c->acks == 1 && n->lost)
        return "The leader acknowledges acks=1 when fewer than min.insync.replicas are in sync, too. But "
               "such "
               "records are not committed, and a replica may lead that has only what is.";
    if (n->lost)
        return "One of the others had all that was acknowledged. unclean.leader.election.enable=true did not "
               "wait for that one.";
    if (c->min_insync == ACKS_BROKERS)
        return "Refused from the first missing replica to the last one's return: so nobody lacked anything "
               "that was acknowledged.";
    return "The leader alone could acknowledge nothing. The partition waited for the replica that has all "
           "that "
           "was acknowledged.";
}
static const char *why_dark(enum acks_fault f, const struct acks_case *c, const struct acks_count *n)
{
    if (f == ACKS_SYNCED && c->acks < 0)
        return "All replicas had the records on their disks before they were acknowledged.";
    if (f == ACKS_SYNCED && n->lost)
        return "The leader had the records on its disk, but another one may lead that did not have them yet.";
    if (!n->lost) return "Everything was on a disk by then: luck, no promise.";
    return c->acks < 0
               ? "All replicas had the records, but in memory: acks=all promises no more, here and in Apache "
                 "Kafka does."
               : "The records were in memory only.";
}
const char *acks_why(const struct acks_outcome *o, int i)
{
    struct acks_case c = acks_case(o->fault, i);
    const struct acks_count *n = &o->cases[i];
    if (c.acks == 0)
        return n->lost ? "Nobody answers acks=0: the producer takes for written what was on its way, or what "
                         "the leader had alone."
                       : "Nothing was on its way when it happened: luck, no promise.";
    if (o->fault == ACKS_BEHIND) return why_behind(&c, n);
    return o->fault == ACKS_ALONE ? why_alone(&c, n) : why_dark(o->fault, &c, n);
}

/* ---- what happened ---- */
static void event_text(const struct acks_event *e, struct strbuf *out)
{
    static const char *const roles[] = {"", "the leader", "the first follower", "the second follower"};
    static const char *const acts[] = {"is killed", "is stopped", "is paused",
                                       "goes on",   "is started", "loses its power"};
    if (e->role != ACKS_ALL) strbuf_printf(out, "%s %s", roles[e->role], acts[e->act]);
    else strbuf_add_cstr(out, e->act == ACKS_START ? "all are started" : "all lose their power");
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
        out, "Three brokers, and a topic for each way to be told that a record is there, with a replica on "
             "every broker.\nEach record is sent once. lost: acknowledged, and not there in the end. no "
             "write: the longest time without\nan acknowledgement. acks=0 counts as acknowledged when it "
             "is sent.\n\n");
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
