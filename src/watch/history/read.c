/* Questions. Their answers are made on the pool. */
#include "history/history_int.h"

#include <stdlib.h>

#define LOAD_BYTES (256 << 10)

/* ---- points and decisions ---- */
struct ask {
    struct task task;
    struct history_question q;
    int64_t now_s;
    int status;
    struct strbuf json;
    history_answer_cb *done;
    void *arg;
};
static const char *copy(struct arena *a, const char *s)
{
    return s ? arena_strndup(a, s, strlen(s)) : NULL;
}
static void ask_done(struct history *h, struct task *t, int rc)
{
    struct ask *a = CONTAINER_OF(t, struct ask, task);
    (void)h;
    if (rc) {
        strbuf_reset(&a->json);
        strbuf_add_cstr(&a->json, "{\"error\":\"the history cannot be read\"}");
    }
    a->done(a->arg, rc ? 503 : a->status, &a->json);
    strbuf_fini(&a->json);
}
static void ask(struct history *h, const struct history_question *q,
                int (*run)(struct history *, struct task *), history_answer_cb *done, void *arg)
{
    struct ask *a = task_new(sizeof *a);
    struct arena *m = &a->task.arena;
    a->q = *q;
    a->q.cluster = copy(m, q->cluster);
    a->q.group = copy(m, q->group);
    a->q.topic = copy(m, q->topic);
    a->q.source = copy(m, q->source);
    a->q.subject = copy(m, q->subject);
    a->now_s = os_wall_ms(h->os) / 1000;
    a->status = 200;
    a->task.run = run;
    a->task.done = ask_done;
    a->done = done;
    a->arg = arg;
    task_submit(h, &a->task);
}

static void bind_question(sqlite3_stmt *s, const struct history_question *q)
{
    sql_text(s, 1, slice_cstr(q->cluster));
    sql_text(s, 2, slice_cstr(q->group));
    if (q->topic) sql_text(s, 3, slice_cstr(q->topic));
    sqlite3_bind_int64(s, 4, q->from_s);
    sqlite3_bind_int64(s, 5, q->to_s);
}
static void add_partitions(struct strbuf *b, struct slice in)
{
    int64_t lag;
    for (const char *comma = ""; history_unpack(&in, &lag); comma = ",")
        if (lag >= 0) strbuf_printf(b, "%s%lld", comma, (long long)lag);
        else strbuf_printf(b, "%snull", comma);
}
/* The finest step that there still is for the beginning, and that gives few enough points. */
static int64_t step_of(const struct history *h, const struct history_question *q, int64_t now_s,
                       int64_t *stored)
{
    int64_t age = now_s - q->from_s, span = max_i64(q->to_s - q->from_s, 1);
    int64_t step = max_i64(q->step_s, (span + HISTORY_POINTS_MAX - 1) / HISTORY_POINTS_MAX);
    *stored = age > h->conf.tens_s || step >= 3600 ? 3600 : age > h->conf.minutes_s || step >= 600 ? 600 : 60;
    return max_i64((step + *stored - 1) / *stored, 1) * *stored;
}

/* SQLITE_ROW: something is kept, SQLITE_DONE: nothing. */
static int kept(struct history *h, const struct history_question *q)
{
    sqlite3_stmt *s = sql_get(h, SQL_KEPT);
    if (!s) return SQLITE_ERROR;
    sql_text(s, 1, slice_cstr(q->cluster));
    sql_text(s, 2, slice_cstr(q->group));
    if (q->topic) sql_text(s, 3, slice_cstr(q->topic));
    int rc = sqlite3_step(s);
    sqlite3_reset(s);
    return rc;
}
/* Adds the points of the span from the rows of one stored step. *n counts them. */
static int points_add(struct history *h, const struct history_question *q, int64_t stored, int64_t step,
                      int *n, struct strbuf *b)
{
    int rc;
    sqlite3_stmt *s = sql_get(h, SQL_POINTS);
    if (!s) return SQLITE_ERROR;
    bind_question(s, q);
    sqlite3_bind_int64(s, 6, stored);
    sqlite3_bind_int64(s, 7, step);
    for (; (rc = sqlite3_step(s)) == SQLITE_ROW; ++*n) {
        int64_t v[7];
        for (int i = 0; i < 7; i++) v[i] = sqlite3_column_int64(s, i);
        double seconds = (double)max_i64(v[6], 1) * (double)stored;
        strbuf_printf(b, "%s{\"time\":%lld,\"lag\":%lld,\"max_lag\":%lld,\"behind_seconds\":", *n ? "," : "",
                      (long long)v[0], (long long)v[1], (long long)v[2]);
        if (sqlite3_column_type(s, 3) == SQLITE_NULL) strbuf_add_cstr(b, "null");
        else strbuf_printf(b, "%.3f", (double)v[3] / 1000);
        strbuf_printf(b, ",\"produced_per_second\":%.3f,\"consumed_per_second\":%.3f,\"peak_lag\":%lld}",
                      (double)v[4] / seconds, (double)v[5] / seconds, (long long)sqlite3_column_int64(s, 7));
    }
    sqlite3_reset(s);
    return rc;
}
static int points_run(struct history *h, struct task *t)
{
    struct ask *a = CONTAINER_OF(t, struct ask, task);
    if (a->q.must_be && kept(h, &a->q) == SQLITE_DONE) {
        a->status = 404;
        strbuf_add_cstr(&a->json, a->q.topic ? "{\"error\":\"there is no such cluster, group or topic\"}"
                                             : "{\"error\":\"there is no such cluster or group\"}");
        return SQLITE_OK;
    }
    struct strbuf *b = &a->json;
    int64_t stored, step = step_of(h, &a->q, a->now_s, &stored);
    /* The minutes are read wherever they still exist: coarser rows lack the newest ones, and the peaks. */
    struct history_question older = a->q, newer = a->q;
    int64_t minutes_from_s = (a->now_s - h->conf.minutes_s + step - 1) / step * step;
    older.to_s = newer.from_s = min_i64(max_i64(minutes_from_s, a->q.from_s), a->q.to_s);
    sqlite3_stmt *s;
    int points_n = 0;
    strbuf_printf(b, "{\"step\":%lld,\"points\":[", (long long)step);
    int rc = points_add(h, &older, stored, step, &points_n, b);
    if (rc == SQLITE_DONE) rc = points_add(h, &newer, 60, step, &points_n, b);
    strbuf_add_char(b, ']');
    if (rc != SQLITE_DONE) return rc;
    if (a->q.partitions && a->q.topic) {
        if (!(s = sql_get(h, SQL_PARTITIONS))) return SQLITE_ERROR;
        bind_question(s, &a->q);
        strbuf_add_cstr(b, ",\"partitions\":[");
        int n = 0;
        for (; (rc = sqlite3_step(s)) == SQLITE_ROW && n < HISTORY_POINTS_MAX; n++) {
            strbuf_printf(b, "%s{\"time\":%lld,\"lag\":[", n ? "," : "",
                          (long long)sqlite3_column_int64(s, 0));
            add_partitions(b, sql_column(s, 1));
            strbuf_add_cstr(b, "]}");
        }
        sqlite3_reset(s);
        strbuf_add_char(b, ']');
        if (rc != SQLITE_DONE && rc != SQLITE_ROW) return rc;
    }
    strbuf_add_char(b, '}');
    return SQLITE_OK;
}
void history_ask_points(struct history *h, const struct history_question *q, history_answer_cb *done,
                        void *arg)
{
    ask(h, q, points_run, done, arg);
}

static int decisions_run(struct history *h, struct task *t)
{
    struct ask *a = CONTAINER_OF(t, struct ask, task);
    struct strbuf *b = &a->json;
    int rc;
    sqlite3_stmt *s = sql_get(h, a->q.rising ? SQL_DECISIONS_RISING : SQL_DECISIONS);
    if (!s) return SQLITE_ERROR;
    sqlite3_bind_int64(s, 1, a->q.from_s * 1000);
    sqlite3_bind_int64(s, 2, a->q.to_s * 1000);
    if (a->q.source) sql_text(s, 3, slice_cstr(a->q.source));
    if (a->q.subject) sql_text(s, 4, slice_cstr(a->q.subject));
    sqlite3_bind_int(s, 5, HISTORY_DECISIONS_MAX);
    strbuf_add_cstr(b, "{\"decisions\":[");
    for (int n = 0; (rc = sqlite3_step(s)) == SQLITE_ROW; n++) {
        static const char *const names[] = {"source", "subject", "text"};
        strbuf_printf(b, "%s{\"time\":%.3f", n ? "," : "", (double)sqlite3_column_int64(s, 0) / 1000);
        for (int i = 0; i < 3; i++) {
            strbuf_printf(b, ",\"%s\":", names[i]);
            strbuf_add_json(b, sql_column(s, i + 1));
        }
        struct slice json = sql_column(s, 4);
        if (json.n) {
            strbuf_add_cstr(b, ",\"more\":");
            strbuf_add_slice(b, json);
        }
        strbuf_add_char(b, '}');
    }
    sqlite3_reset(s);
    strbuf_add_cstr(b, "]}");
    return rc == SQLITE_DONE ? SQLITE_OK : rc;
}
void history_ask_decisions(struct history *h, const struct history_question *q, history_answer_cb *done,
                           void *arg)
{
    ask(h, q, decisions_run, done, arg);
}

/* ---- state: some at a time, each from behind the last ---- */
struct load {
    struct task task;
    struct slice cluster, group, topic; /* the last one that was handed over */
    struct strbuf text;                 /* five lengths and their bytes, again and again */
    bool more;
    void (*each)(void *arg, const struct history_state *s);
    void (*done)(void *arg);
    void *arg;
};
static void load_put(struct strbuf *b, struct slice s)
{
    strbuf_add(b, &s.n, sizeof s.n);
    strbuf_add_slice(b, s);
}
static struct slice load_take(struct slice *in)
{
    struct slice s;
    memcpy(&s.n, in->p, sizeof s.n);
    s.p = in->p + sizeof s.n;
    *in = slice_of(s.p + s.n, in->n - sizeof s.n - s.n);
    return s;
}
static int load_run(struct history *h, struct task *t)
{
    struct load *l = CONTAINER_OF(t, struct load, task);
    sqlite3_stmt *s = sql_get(h, SQL_STATE_NEXT);
    int rc = SQLITE_ERROR;
    if (!s) return rc;
    sql_text(s, 1, l->cluster);
    sql_text(s, 2, l->group);
    sql_text(s, 3, l->topic);
    while (l->text.n < LOAD_BYTES && (rc = sqlite3_step(s)) == SQLITE_ROW)
        for (int i = 0; i < 4; i++) load_put(&l->text, sql_column(s, i));
    sqlite3_reset(s);
    l->more = rc == SQLITE_ROW;
    return rc == SQLITE_ROW || rc == SQLITE_DONE ? SQLITE_OK : rc;
}
static void load_from(struct history *h, const struct load *last, struct slice group, struct slice topic);
static void load_done(struct history *h, struct task *t, int rc)
{
    struct load *l = CONTAINER_OF(t, struct load, task);
    struct history_state s = {.cluster = l->cluster};
    for (struct slice in = strbuf_slice(&l->text); rc == 0 && in.n;) {
        s.group = load_take(&in);
        s.topic = load_take(&in);
        s.id = load_take(&in);
        s.bytes = load_take(&in);
        l->each(l->arg, &s);
    }
    if (rc == 0 && l->more) load_from(h, l, s.group, s.topic);
    else if (l->done) l->done(l->arg);
    strbuf_fini(&l->text);
}
static void load_from(struct history *h, const struct load *last, struct slice group, struct slice topic)
{
    struct load *l = task_new(sizeof *l);
    l->cluster = arena_slice_dup(&l->task.arena, last->cluster);
    l->group = arena_slice_dup(&l->task.arena, group);
    l->topic = arena_slice_dup(&l->task.arena, topic);
    l->each = last->each;
    l->done = last->done;
    l->arg = last->arg;
    l->task.run = load_run;
    l->task.done = load_done;
    task_submit(h, &l->task);
}
void history_load(struct history *h, struct slice cluster,
                  void (*each)(void *arg, const struct history_state *s), void (*done)(void *arg), void *arg)
{
    struct load from = {.cluster = cluster, .each = each, .done = done, .arg = arg};
    load_from(h, &from, slice_cstr(""), slice_cstr(""));
}
