#include "lag/notify.h"
#include "base/uuid_hex.h"

#include "base/hash.h"
#include "base/logline.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define LIST_MS 10000 /* between two looks for new groups */
#define NEVER INT64_MIN
#define BLIND_GROUP "(lag monitor)"

enum about { ABOUT_LAG, ABOUT_DATA, ABOUT_N };
struct incident {
    int64_t start_ms; /* NEVER: there is none */
    char id[UUID_HEX_BYTES];
    int64_t *told_ms; /* a notifier: when it was last told of it; NEVER: not yet */
};
struct watch { /* of one group */
    struct heap_node due;
    int cluster;
    struct lag_name *group;
    struct incident incidents[ABOUT_N];
    bool lost;         /* the last judgment of its data was a loss */
    int64_t told_ms[]; /* theirs */
};
/* A notifier's lists decide which groups' gaps concern it, so each has its own incident. */
struct blindness {
    struct incident incident;
    int64_t told_ms;
    enum lag_gap gap; /* the worst that was reported */
    int64_t worse_ms; /* since when there is a worse one, or NEVER */
};
/* What a look has found. */
struct finding {
    int cluster;
    struct slice name;
    const char *blind;
    const struct judge_group *group;
    enum judge_status status;
    const char *data; /* of the notice */
    int64_t lost_ms;
};
struct watch_key {
    int cluster;
    struct slice group;
};

static bool watch_is(const void *value, const void *key)
{
    const struct watch *w = value;
    const struct watch_key *k = key;
    return w->cluster == k->cluster && slice_eq(lag_name_slice(w->group), k->group);
}

static uint64_t watch_hash(const struct lag_notify *n, const struct watch_key *k)
{
    return hash_bytes(n->api->store->config.seed + (uint64_t)k->cluster, k->group.p, k->group.n);
}

static void watch_free(struct lag_notify *n, struct watch *w)
{
    lag_name_drop(n->api->store, w->group);
    free(w);
}

void lag_notify_init(struct lag_notify *n, struct lag_api *api, uint64_t seed, int64_t now_ms)
{
    const struct lag_config *c = api->config;
    *n = (struct lag_notify){.api = api, .interval_ms = INT64_MAX, .list_ms = now_ms};
    prng_init(&n->prng, seed);
    map_init(&n->watches);
    heap_init(&n->due);
    for (int i = 0; i < c->notifiers_n; i++)
        n->interval_ms = min_i64(n->interval_ms, c->notifiers[i].interval_s * 1000);
    n->interval_ms = max_i64(n->interval_ms, 1000);
    if (!c->notifiers_n) n->list_ms = INT64_MAX;

    size_t pairs = (size_t)c->clusters_n * (size_t)c->notifiers_n;
    n->blindness = xcalloc(pairs + 1, sizeof *n->blindness);
    for (size_t i = 0; i < pairs; i++) n->blindness[i].incident.start_ms = NEVER;
    n->blindness_due_ms = pairs && !api->judge.burrow ? now_ms : INT64_MAX;
}

void lag_notify_fini(struct lag_notify *n)
{
    MAP_FOREACH(it, struct watch, w, &n->watches)
    watch_free(n, w);
    map_fini(&n->watches);
    heap_fini(&n->due);
    free(n->blindness);
}

int64_t lag_notify_deadline(const struct lag_notify *n)
{
    return min_i64(min_i64(n->list_ms, n->blindness_due_ms), heap_first_key(&n->due));
}

/* New groups are looked at first at some moment of the next interval, so that all are spread over it. */
static void watch_groups(struct lag_notify *n, int cluster, int64_t now_ms)
{
    const struct lag_config *c = n->api->config;
    MAP_FOREACH(it, const struct lag_group, g, &n->api->store->clusters[cluster].groups)
    {
        struct watch_key key = {cluster, lag_name_slice(g->name)};
        uint64_t hash = watch_hash(n, &key);
        if (map_get(&n->watches, hash, &key, watch_is)) continue;
        struct watch *w = xcalloc(1, sizeof *w + ABOUT_N * (size_t)c->notifiers_n * sizeof *w->told_ms);
        w->cluster = cluster;
        w->group = g->name;
        lag_name_hold(w->group);
        for (int i = 0; i < ABOUT_N; i++)
            w->incidents[i] =
                (struct incident){.start_ms = NEVER, .told_ms = w->told_ms + i * c->notifiers_n};
        for (int i = 0; i < ABOUT_N * c->notifiers_n; i++) w->told_ms[i] = NEVER;
        map_put(&n->watches, hash, w);
        heap_set(&n->due, &w->due, now_ms + (int64_t)prng_below(&n->prng, (uint64_t)n->interval_ms));
    }
}

/* ---- texts ---- */

/* Line ends as mail has them, whatever the template has. */
static void add_lines(struct strbuf *b, const char *from, const char *end)
{
    for (; from < end; from++) {
        if (*from == '\n') strbuf_add_char(b, '\r');
        if (*from != '\r') strbuf_add_char(b, *from);
    }
}

/* A line has 998 bytes at most (RFC 5322), a coded word 75 (RFC 2047), and none ends within a character. */
#define LINE_MAX_PLAIN 900
#define WORD_BYTES 45
static void add_header(struct strbuf *b, const char *name, struct slice value)
{
    bool plain = value.n <= LINE_MAX_PLAIN;
    for (size_t i = 0; i < value.n; i++) plain &= value.p[i] >= ' ' && value.p[i] < 0x7F;
    strbuf_printf(b, "%s: ", name);
    if (plain) strbuf_add_slice(b, value);
    for (size_t at = 0, n; !plain && at < value.n; at += n) {
        struct strbuf coded = {0};
        n = min_size(WORD_BYTES, value.n - at);
        while (n > WORD_BYTES - 4 && at + n < value.n && (value.p[at + n] & 0xC0) == 0x80) n--;
        strbuf_add_base64(&coded, slice_of(value.p + at, n));
        strbuf_printf(b, "%s=?utf-8?b?%.*s?=", at ? "\r\n " : "", (int)coded.n - 2, coded.s + 1);
        strbuf_fini(&coded);
    }
    strbuf_add_cstr(b, "\r\n");
}

/* The template begins with "Subject: "; "Content-Type: " and "MIME-version: " may follow. */
static int make_mail(struct lag_message *m, const struct strbuf *made, int64_t now_ms, struct strbuf *why)
{
    struct slice subject = {0}, type = slice_cstr("text/plain");
    const char *at = strbuf_cstr(made), *end = at + made->n;
    for (;;) {
        struct slice line = slice_of(at, strcspn(at, "\r\n"));
        static const char *const headers[] = {"Subject: ", "Content-Type: ", "MIME-version: "};
        size_t i = 0;
        while (i < NELEMS(headers) && strncasecmp(at, headers[i], strlen(headers[i])) != 0) i++;
        if (i == NELEMS(headers)) break;
        struct slice value = slice_of(at + strlen(headers[i]), line.n - strlen(headers[i]));
        if (i == 0) subject = value;
        if (i == 1) type = value;
        at += line.n;
        at += *at == '\r';
        at += *at == '\n';
    }
    if (!subject.p) {
        strbuf_add_cstr(why, "1: an email template must begin with a line \"Subject: ...\"");
        return -1;
    }
    char date[64];
    time_t t = (time_t)(now_ms / 1000);
    struct tm tm;
    gmtime_r(&t, &tm);
    strftime(date, sizeof date, "%a, %d %b %Y %H:%M:%S +0000", &tm);
    add_header(&m->text, "Date", slice_cstr(date));
    strbuf_printf(&m->text, "From: %s\r\nTo: %s\r\n", m->to->from, m->to->to);
    add_header(&m->text, "Subject", subject);
    add_header(&m->text, "MIME-Version", slice_cstr("1.0"));
    bool charset = memmem(type.p, type.n, "charset", 7);
    strbuf_printf(&m->text, "Content-Type: %.*s%s\r\nContent-Transfer-Encoding: 8bit\r\n\r\n", (int)type.n,
                  (const char *)type.p, charset ? "" : "; charset=utf-8");
    add_lines(&m->text, at, end);
    return 0;
}

static bool is_form(const struct lag_conf_notifier *to)
{
    static const char form[] = "application/x-www-form-urlencoded";
    for (int i = 0; i + 1 < to->headers.n; i += 2)
        if (strcasecmp(to->headers.v[i], "Content-Type") == 0)
            return strncasecmp(to->headers.v[i + 1], form, sizeof form - 1) == 0;
    return false;
}
static int make_message(struct lag_message *m, const struct lag_notice *notice, int64_t now_ms,
                        struct strbuf *why)
{
    const struct lag_conf_notifier *to = m->to;
    const struct lag_template *text = m->close ? to->template_close : to->template_open;
    if (strcmp(to->class_name, "http") == 0) {
        const struct lag_template *url = m->close ? to->url_close_template : to->url_open_template;
        m->method = m->close ? to->method_close : to->method_open;
        if (lag_template_run(url, notice, LAG_PLACE_URL, &m->url, why)) return -1;
        return lag_template_run(text, notice, is_form(to) ? LAG_PLACE_FORM : LAG_PLACE_BODY, &m->text, why);
    }
    struct strbuf made = {0};
    int rc = lag_template_run(text, notice, LAG_PLACE_MAIL, &made, why);
    if (!rc) rc = make_mail(m, &made, now_ms, why);
    strbuf_fini(&made);
    return rc;
}

void lag_message_free(struct lag_message *m)
{
    strbuf_fini(&m->url);
    strbuf_fini(&m->about);
    strbuf_fini(&m->text);
    free(m);
}

static void tell(struct lag_notify *n, const struct incident *x, const struct finding *f, int notifier,
                 bool close, int64_t now_ms, struct list *messages)
{
    const struct lag_conf_notifier *to = &n->api->config->notifiers[notifier];
    if (strcmp(to->class_name, "null") == 0) return;
    struct lag_message *m = xcalloc(1, sizeof *m);
    struct strbuf why = {0};
    m->to = to;
    m->close = close;
    memcpy(m->id, x->id, sizeof m->id);
    strbuf_printf(&m->about, "%s/%s", n->api->store->clusters[f->cluster].name, (const char *)f->name.p);
    struct lag_notice notice = {.cluster = n->api->store->clusters[f->cluster].name,
                                .group = f->name,
                                .blind = f->blind,
                                .id = m->id,
                                .start_ms = x->start_ms,
                                .extras = to->extras.v,
                                .extras_n = to->extras.n,
                                .result = f->group,
                                .data = f->data,
                                .lost_ms = f->lost_ms};
    if (!make_message(m, &notice, now_ms, &why)) {
        list_push_back(messages, &m->node);
    } else {
        logline(LOG_ERROR, "lag", "notifier %s could not report group %s: %s, line %s", to->name,
                (const char *)f->name.p, close ? to->template_close_path : to->template_open_path,
                strbuf_cstr(&why));
        lag_message_free(m);
    }
    strbuf_fini(&why);
}

/* ---- decisions ---- */

static void incident_begin(struct lag_notify *n, struct incident *x, int64_t now_ms)
{
    struct uuid u = prng_uuid(&n->prng);
    uuid_format_hex(u.b, x->id);
    x->start_ms = now_ms;
}

static bool notifier_is_due(const struct lag_conf_notifier *to, enum judge_status status, int64_t told_ms,
                            int64_t now_ms)
{
    if ((int64_t)status < to->threshold) return false;
    return told_ms == NEVER || (!to->send_once && now_ms - told_ms >= to->send_interval_s * 1000);
}

static void found(struct lag_notify *n, struct watch *w, struct incident *x, const struct finding *f,
                  int64_t now_ms, struct list *messages)
{
    const struct lag_config *c = n->api->config;
    int64_t at_ms =
        w->due.key; /* when this look was due, so that a late one does not make the next too early */
    bool well = f->status <= JUDGE_OK; /* also when the group is gone */
    if (well && f->group->gap) return;
    bool begins = !well && x->start_ms == NEVER, ends = well && x->start_ms != NEVER;
    if (begins) incident_begin(n, x, now_ms);

    /* With a threshold of 1, a healthy group is reported too, outside any incident. */
    const struct incident none = {.start_ms = now_ms};
    bool reportable = !well || (f->status == JUDGE_OK && !*f->data);
    for (int i = 0; i < c->notifiers_n; i++) {
        const struct lag_conf_notifier *to = &c->notifiers[i];
        bool closes = ends && to->send_close && x->told_ms[i] != NEVER;
        if (begins || ends) x->told_ms[i] = NEVER;
        if (closes) {
            tell(n, x, f, i, true, now_ms, messages);
        } else if (reportable && notifier_is_due(to, f->status, x->told_ms[i], at_ms) &&
                   lag_lists_want(&to->lists, f->name)) {
            x->told_ms[i] = at_ms;
            tell(n, well ? &none : x, f, i, false, now_ms, messages);
        }
    }
    if (ends) x->start_ms = NEVER;
}

static const struct unread *unread_of(const struct lag_group *g, const struct judge_partition *p)
{
    const struct lag_group_topic *t = g ? lag_group_topic(g, lag_name_slice(p->topic)) : NULL;
    return t && p->partition < t->partitions_n ? t->partitions[p->partition].unread : NULL;
}
/* Unread records that retention takes. The partitions concerned are among those that a template lists. */
static void data_judged(struct lag_notify *n, struct watch *w, const struct judge_group *g, int64_t now_ms,
                        struct list *messages)
{
    const struct lag_group *known =
        lag_store_group(n->api->store, w->cluster, lag_name_slice(w->group), now_ms);
    struct judge_group copy = *g;
    struct finding f = {.cluster = w->cluster,
                        .name = lag_name_slice(w->group),
                        .group = &copy,
                        .status = g->status ? JUDGE_OK : JUDGE_NOTFOUND,
                        .lost_ms = INT64_MAX};
    enum unread_fate fate = UNREAD_SAFE;
    copy.partitions = xmalloc((size_t)g->partitions_n * sizeof *g->partitions + 1);
    for (int i = 0; i < g->partitions_n; i++) {
        struct judge_partition *p = &copy.partitions[i];
        *p = g->partitions[i];
        const struct unread *u = unread_of(known, p);
        if (!u || u->fate == UNREAD_SAFE) continue;
        if (u->fate > fate) fate = u->fate;
        f.lost_ms = min_i64(f.lost_ms, u->lost_ms);
        if (p->status < JUDGE_WARN) p->status = JUDGE_WARN;
        copy.status = f.status = JUDGE_ERR;
    }
    f.data = unread_fate_name(fate);

    /* A loss must not wait for send-interval, or the incident could close as if the warning had been all. */
    struct incident *x = &w->incidents[ABOUT_DATA];
    if (fate == UNREAD_LOST && !w->lost)
        for (int i = 0; i < n->api->config->notifiers_n; i++) x->told_ms[i] = NEVER;
    found(n, w, x, &f, now_ms, messages);
    w->lost = fate == UNREAD_LOST;
    free(copy.partitions);
}
static void judged(struct lag_notify *n, struct watch *w, const struct judge_group *g, int64_t now_ms,
                   struct list *messages)
{
    struct finding lag = {
        .cluster = w->cluster, .name = lag_name_slice(w->group), .group = g, .status = g->status, .data = ""};
    if (g->loading) return;
    if (!n->api->judge.burrow) data_judged(n, w, g, now_ms, messages);
    found(n, w, &w->incidents[ABOUT_LAG], &lag, now_ms, messages);
}

static void blindness_check(struct lag_notify *n, int cluster, int notifier, int64_t now_ms,
                            struct list *messages)
{
    const struct lag_config *c = n->api->config;
    const struct lag_conf_notifier *to = &c->notifiers[notifier];
    struct blindness *b = &n->blindness[cluster * c->notifiers_n + notifier];
    const struct lag_name *group;
    enum lag_gap gap = lag_cluster_gap(n->api->store, cluster, lag_lists_want, &to->lists, now_ms, &group);
    if (gap == LAG_GAP_PENDING) return;
    bool blind = gap != LAG_GAP_NONE;
    if (b->incident.start_ms == NEVER) {
        if (!blind) return;
        incident_begin(n, &b->incident, now_ms);
        b->told_ms = b->worse_ms = NEVER;
        b->gap = LAG_GAP_NONE;
    }

    /* An open incident about one group must not hide that the whole cluster has failed. */
    if (blind && gap < b->gap) b->gap = gap;
    if (gap <= b->gap) b->worse_ms = NEVER;
    else if (b->worse_ms == NEVER || b->worse_ms > now_ms) b->worse_ms = now_ms;
    bool is_news = b->worse_ms != NEVER && now_ms - b->worse_ms >= n->api->judge.patience_ms;

    struct strbuf why = {0};
    if (blind && group) strbuf_printf(&why, "group %s: ", group->s);
    strbuf_add_cstr(&why, blind ? lag_gap_text(gap) : "all lags are measured again");
    const struct judge_group result = {.status = blind ? JUDGE_ERR : JUDGE_OK, .max_lag = -1};
    const struct finding f = {
        .cluster = cluster, .name = slice_cstr(BLIND_GROUP), .blind = why.s, .group = &result, .data = ""};

    if (!blind) {
        if (to->send_close && b->told_ms != NEVER)
            tell(n, &b->incident, &f, notifier, true, now_ms, messages);
        b->incident.start_ms = NEVER;
    } else if ((is_news || b->gap) && notifier_is_due(to, JUDGE_ERR, is_news ? NEVER : b->told_ms, now_ms)) {
        b->gap = lag_gap_worse(b->gap, gap);
        b->told_ms = now_ms;
        tell(n, &b->incident, &f, notifier, false, now_ms, messages);
    }
    strbuf_fini(&why);
}

/* The clock was set back: all that waits would wait for so much longer. */
static void clock_check(struct lag_notify *n, int64_t now_ms)
{
    if (now_ms >= n->list_ms - LIST_MS || n->list_ms == INT64_MAX) return;
    n->list_ms = now_ms;
    for (int i = 0; i < n->api->config->clusters_n * n->api->config->notifiers_n; i++) {
        n->blindness[i].told_ms = min_i64(n->blindness[i].told_ms, now_ms);
    }
    if (n->blindness_due_ms != INT64_MAX) n->blindness_due_ms = now_ms;
    MAP_FOREACH(it, struct watch, w, &n->watches)
    {
        heap_set(&n->due, &w->due, now_ms + (int64_t)prng_below(&n->prng, (uint64_t)n->interval_ms));
        for (int i = 0; i < ABOUT_N * n->api->config->notifiers_n; i++)
            w->told_ms[i] = min_i64(w->told_ms[i], now_ms);
    }
}

void lag_notify_tick(struct lag_notify *n, int64_t now_ms, struct list *messages)
{
    clock_check(n, now_ms);
    if (now_ms >= n->list_ms) {
        for (int i = 0; i < n->api->store->clusters_n; i++) watch_groups(n, i, now_ms);
        n->list_ms = now_ms + LIST_MS;
    }
    if (now_ms >= n->blindness_due_ms) {
        for (int i = 0; i < n->api->config->clusters_n; i++)
            for (int k = 0; k < n->api->config->notifiers_n; k++) blindness_check(n, i, k, now_ms, messages);
        n->blindness_due_ms = now_ms + min_i64(n->interval_ms, LIST_MS);
    }
    while (heap_first_key(&n->due) <= now_ms) {
        struct watch *w = CONTAINER_OF(heap_first(&n->due), struct watch, due);
        struct watch_key key = {w->cluster, lag_name_slice(w->group)};
        const struct judge_group *g = lag_api_judge(n->api, w->cluster, key.group, now_ms);
        judged(n, w, g, now_ms, messages);
        if (g->status != JUDGE_NOTFOUND) {
            /* In step with its intervals, unless the clock or the caller has jumped. */
            int64_t next_ms = w->due.key + n->interval_ms;
            heap_set(&n->due, &w->due, next_ms > now_ms ? next_ms : now_ms + n->interval_ms);
            continue;
        }
        heap_cancel(&n->due, &w->due);
        map_del(&n->watches, watch_hash(n, &key), &key, watch_is);
        watch_free(n, w);
    }
}
