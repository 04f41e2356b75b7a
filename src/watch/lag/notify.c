#include "lag/notify.h"
#include "base/uuid_hex.h"

#include "base/hash.h"
#include "base/logline.h"
#include "kp/kp.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define LIST_MS 10000 /* between two looks for new groups */
#define NEVER INT64_MIN
#define BLIND_GROUP "(lag monitor)"
#define RESTART_MS 180000 /* after which a forecast of losses is possible again */
#define SAVED_VERSION 1

enum about { ABOUT_LAG, ABOUT_DATA, ABOUT_N, ABOUT_BLINDNESS = ABOUT_N };
struct told {      /* what one notifier knows of an incident */
    int64_t ms;    /* when it was last told; NEVER: it is to be told */
    int pending_n; /* messages that are neither delivered nor lost yet */
    enum { TOLD_NOTHING, TOLD_OPEN, TOLD_CLOSING } state;
    /* The incident's, unless it is told nothing. They outlast it while its close is not delivered. */
    char id[UUID_HEX_BYTES];
    int64_t start_ms;
};
struct incident {
    int64_t start_ms; /* NEVER: there is none */
    int64_t held_ms;  /* after a restart, it stays open until then unless the lag is 0 */
    char id[UUID_HEX_BYTES];
    struct told *told; /* for each notifier */
};
struct watch { /* of one group */
    struct heap_node due;
    int cluster;
    struct lag_name *group;
    struct incident incidents[ABOUT_N];
    bool lost;          /* the last judgment of its data was a loss */
    bool restored;      /* and the group has not been seen since */
    struct told told[]; /* theirs */
};
/* A notifier's lists decide which groups' gaps concern it, so each has its own incident. */
struct blindness {
    struct incident incident;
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

static void incident_end(struct lag_notify *n, struct incident *x)
{
    *x = (struct incident){.start_ms = NEVER, .told = x->told};
    for (int i = 0; i < n->api->config->notifiers_n; i++) x->told[i] = (struct told){.ms = NEVER};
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
    for (size_t i = 0; i < pairs; i++) {
        n->blindness[i].incident.told = xcalloc((size_t)c->notifiers_n, sizeof(struct told));
        incident_end(n, &n->blindness[i].incident);
    }
    n->blindness_due_ms = pairs && !api->judge.burrow ? now_ms : INT64_MAX;
}

void lag_notify_fini(struct lag_notify *n)
{
    MAP_FOREACH(it, struct watch, w, &n->watches)
    watch_free(n, w);
    map_fini(&n->watches);
    heap_fini(&n->due);
    for (int i = 0; i < n->api->config->clusters_n * n->api->config->notifiers_n; i++)
        free(n->blindness[i].incident.told);
    free(n->blindness);
}

int64_t lag_notify_deadline(const struct lag_notify *n)
{
    return min_i64(min_i64(n->list_ms, n->blindness_due_ms), heap_first_key(&n->due));
}

static struct watch *watch_find(struct lag_notify *n, int cluster, struct slice group)
{
    const struct watch_key key = {cluster, group};
    return map_get(&n->watches, watch_hash(n, &key), &key, watch_is);
}

/* New groups are looked at first at some moment of the next interval, so that all are spread over it. */
static struct watch *watch_ensure(struct lag_notify *n, int cluster, struct slice group, int64_t now_ms)
{
    int notifiers_n = n->api->config->notifiers_n;
    struct watch *w = watch_find(n, cluster, group);
    if (w) return w;
    w = xcalloc(1, sizeof *w + ABOUT_N * (size_t)notifiers_n * sizeof *w->told);
    w->cluster = cluster;
    w->group = lag_name_get(n->api->store, group);
    for (int i = 0; i < ABOUT_N; i++) {
        w->incidents[i].told = w->told + i * notifiers_n;
        incident_end(n, &w->incidents[i]);
    }
    map_put(&n->watches, watch_hash(n, &(struct watch_key){cluster, group}), w);
    heap_set(&n->due, &w->due, now_ms + (int64_t)prng_below(&n->prng, (uint64_t)n->interval_ms));
    return w;
}

static void watch_groups(struct lag_notify *n, int cluster, int64_t now_ms)
{
    MAP_FOREACH(it, const struct lag_group, g, &n->api->store->clusters[cluster].groups)
    watch_ensure(n, cluster, lag_name_slice(g->name), now_ms);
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

/* Returns true if a message is on its way. */
static bool tell(struct lag_notify *n, const struct told *x, const struct finding *f, int notifier,
                 bool close, int64_t now_ms, struct list *messages)
{
    const struct lag_conf_notifier *to = &n->api->config->notifiers[notifier];
    if (strcmp(to->class_name, "null") == 0) return false;
    struct lag_message *m = xcalloc(1, sizeof *m);
    struct strbuf why = {0};
    m->to = to;
    m->close = close;
    m->cluster = f->cluster;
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
    bool made = make_message(m, &notice, now_ms, &why) == 0;
    if (made) {
        list_push_back(messages, &m->node);
    } else {
        logline(LOG_ERROR, "lag", "notifier %s could not report group %s: %s, line %s", to->name,
                (const char *)f->name.p, close ? to->template_close_path : to->template_open_path,
                strbuf_cstr(&why));
        lag_message_free(m);
    }
    strbuf_fini(&why);
    return made;
}

/* ---- decisions ---- */

static void incident_begin(struct lag_notify *n, struct incident *x, int64_t now_ms)
{
    struct uuid u = prng_uuid(&n->prng);
    uuid_format_hex(u.b, x->id);
    x->start_ms = now_ms;
    for (int i = 0; i < n->api->config->notifiers_n; i++) x->told[i].ms = NEVER;
}

/* For a notifier that has not heard of the last incident's end, that one goes on. */
static void incident_report(struct lag_notify *n, struct incident *x, const struct finding *f, int notifier,
                            int64_t now_ms, struct list *messages)
{
    struct told *told = &x->told[notifier];
    if (told->state == TOLD_NOTHING) {
        memcpy(told->id, x->id, sizeof told->id);
        told->start_ms = x->start_ms;
    }
    told->state = TOLD_OPEN;
    told->pending_n += tell(n, told, f, notifier, false, now_ms, messages);
    n->changed = true;
}

/* Returns true if it is open, or if a notifier has yet to hear of its end. */
static bool incident_lasts(const struct lag_notify *n, const struct incident *x)
{
    for (int i = 0; i < n->api->config->notifiers_n; i++)
        if (x->told[i].state != TOLD_NOTHING) return true;
    return x->start_ms != NEVER;
}

/* Ends the incident at once. Each later call repeats the messages that were lost. */
static void incident_close(struct lag_notify *n, struct incident *x, const struct finding *f, int64_t now_ms,
                           struct list *messages)
{
    for (int i = 0; i < n->api->config->notifiers_n; i++) {
        struct told *told = &x->told[i];
        if (x->start_ms != NEVER) told->ms = NEVER;
        if (told->state != TOLD_OPEN) continue;
        if (n->api->config->notifiers[i].send_close && tell(n, told, f, i, true, now_ms, messages))
            told->state = TOLD_CLOSING;
        else *told = (struct told){.ms = NEVER};
        n->changed = true;
    }
    *x = (struct incident){.start_ms = NEVER, .told = x->told};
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
    if (!well && x->start_ms == NEVER) incident_begin(n, x, now_ms);
    if (well && x->start_ms != NEVER) {
        if (now_ms >= x->held_ms || !f->group->total_lag) incident_close(n, x, f, now_ms, messages);
        return;
    }
    if (well) incident_close(n, x, f, now_ms, messages);

    /* With a threshold of 1, a healthy group is reported too, outside any incident. */
    const struct told none = {.start_ms = now_ms};
    if (well && (f->status != JUDGE_OK || *f->data)) return;
    for (int i = 0; i < c->notifiers_n; i++) {
        const struct lag_conf_notifier *to = &c->notifiers[i];
        if (!notifier_is_due(to, f->status, x->told[i].ms, at_ms) || !lag_lists_want(&to->lists, f->name))
            continue;
        if (well && x->told[i].state != TOLD_NOTHING) continue;
        x->told[i].ms = at_ms;
        if (well) tell(n, &none, f, i, false, now_ms, messages);
        else incident_report(n, x, f, i, now_ms, messages);
    }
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
        for (int i = 0; i < n->api->config->notifiers_n; i++) x->told[i].ms = NEVER;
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
    else incident_end(n, &w->incidents[ABOUT_DATA]); /* one from before a restart */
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
    if (!blind && !incident_lasts(n, &b->incident)) return;
    if (blind && b->incident.start_ms == NEVER) {
        incident_begin(n, &b->incident, now_ms);
        b->worse_ms = NEVER;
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

    struct told *told = &b->incident.told[notifier];
    if (!blind) {
        b->gap = LAG_GAP_NONE;
        incident_close(n, &b->incident, &f, now_ms, messages);
    } else if ((is_news || b->gap) && notifier_is_due(to, JUDGE_ERR, is_news ? NEVER : told->ms, now_ms)) {
        b->gap = lag_gap_worse(b->gap, gap);
        told->ms = now_ms;
        incident_report(n, &b->incident, &f, notifier, now_ms, messages);
    }
    strbuf_fini(&why);
}

static struct told *told_of(struct lag_notify *n, const struct lag_message *m, int notifier)
{
    struct told *x =
        &n->blindness[m->cluster * n->api->config->notifiers_n + notifier].incident.told[notifier];
    if (!*m->id) return NULL;
    if (strcmp(x->id, m->id) == 0) return x;

    const char *group = m->about.s + strlen(n->api->store->clusters[m->cluster].name) + 1;
    struct watch *w = watch_find(n, m->cluster, slice_cstr(group));
    for (int i = 0; w && i < ABOUT_N; i++)
        if (strcmp(w->incidents[i].told[notifier].id, m->id) == 0) return &w->incidents[i].told[notifier];
    return NULL;
}

void lag_notify_sent(struct lag_notify *n, const struct lag_message *m, enum lag_delivery delivery)
{
    int notifier = (int)(m->to - n->api->config->notifiers);
    struct told *told = told_of(n, m, notifier);
    if (!told) return;
    n->changed = true;
    if (!m->close) {
        told->pending_n--;
        if (delivery != LAG_DELIVERED) told->ms = NEVER;
    } else if (told->state == TOLD_CLOSING) {
        /* A receiver may refuse to close what it has closed by itself, and would keep the incident for ever.
         */
        if (delivery == LAG_LOST) told->state = TOLD_OPEN;
        else *told = (struct told){.ms = NEVER};
    }
}

/* ---- restarts ----
 * After a version byte, there is an entry for each notifier that knows of an incident: the names of the
 * cluster, the group and the notifier; what it is about; its ID and start; when it was told; and a detail. */

static void incident_save(const struct lag_notify *n, const struct incident *x, int cluster,
                          struct slice group, enum about about, int detail, struct kp_writer *out)
{
    for (int i = 0; i < n->api->config->notifiers_n; i++) {
        if (x->told[i].state == TOLD_NOTHING) continue;
        kp_write_bytes(out, 0, slice_cstr(n->api->store->clusters[cluster].name));
        kp_write_bytes(out, 0, group);
        kp_write_bytes(out, 0, slice_cstr(n->api->config->notifiers[i].name));
        kp_write_i8(out, (int8_t)about);
        kp_write_bytes(out, 0, slice_cstr(x->told[i].id));
        kp_write_i64(out, x->told[i].start_ms);
        kp_write_i64(out, x->told[i].pending_n ? NEVER : x->told[i].ms);
        kp_write_i8(out, (int8_t)detail);
    }
}

void lag_notify_save(struct lag_notify *n, struct kp_writer *out)
{
    const struct lag_config *c = n->api->config;
    kp_write_i8(out, SAVED_VERSION);
    for (int i = 0; i < c->clusters_n * c->notifiers_n; i++)
        incident_save(n, &n->blindness[i].incident, i / c->notifiers_n, slice_cstr(BLIND_GROUP),
                      ABOUT_BLINDNESS, (int)n->blindness[i].gap, out);
    MAP_FOREACH(it, const struct watch, w, &n->watches)
    for (int i = 0; i < ABOUT_N; i++)
        incident_save(n, &w->incidents[i], w->cluster, lag_name_slice(w->group), (enum about)i, w->lost, out);
    n->changed = false;
}

/* An entry for a cluster or a notifier that is no longer configured is dropped. */
static void incident_restore(struct lag_notify *n, struct kp_reader *in, int64_t now_ms)
{
    const struct lag_config *c = n->api->config;
    int cluster = lag_store_cluster(n->api->store, kp_read_bytes(in, 0)), notifier = 0;
    struct slice group = kp_read_bytes(in, 0), name = kp_read_bytes(in, 0);
    int8_t about = kp_read_i8(in);
    struct slice id = kp_read_bytes(in, 0);
    int64_t start_ms = kp_read_i64(in), told_ms = kp_read_i64(in);
    int8_t detail = kp_read_i8(in);
    while (notifier < c->notifiers_n && !slice_eq_cstr(name, c->notifiers[notifier].name)) notifier++;
    if (in->err || cluster < 0 || notifier == c->notifiers_n || about < 0 || about > ABOUT_BLINDNESS ||
        id.n != UUID_HEX_BYTES - 1 || start_ms < 0 || detail < 0 || detail > LAG_GAP_LOGIN)
        return;

    struct incident *x;
    if (about == ABOUT_BLINDNESS) {
        struct blindness *b = &n->blindness[cluster * c->notifiers_n + notifier];
        b->gap = (enum lag_gap)detail;
        b->worse_ms = NEVER;
        x = &b->incident;
    } else {
        struct watch *w = watch_ensure(n, cluster, group, now_ms);
        w->lost = detail;
        w->restored = true;
        x = &w->incidents[about];
    }
    memcpy(x->id, id.p, id.n);
    x->start_ms = start_ms;
    x->held_ms = now_ms + RESTART_MS + n->api->judge.patience_ms;
    x->told[notifier] = (struct told){
        .ms = told_ms < 0 ? NEVER : min_i64(told_ms, now_ms), .state = TOLD_OPEN, .start_ms = start_ms};
    memcpy(x->told[notifier].id, id.p, id.n);
}

void lag_notify_restore(struct lag_notify *n, struct slice bytes, int64_t now_ms)
{
    struct kp_reader in = kp_reader_of(bytes);
    if (kp_read_i8(&in) != SAVED_VERSION) return;
    while (!in.err && kp_left(&in)) incident_restore(n, &in, now_ms);
}

static bool wants_no_group(const void *arg, struct slice group)
{
    (void)arg, (void)group;
    return false;
}

/* After a restart, a group is gone only if the cluster's groups have all been read. */
static bool watch_is_awaited(struct lag_notify *n, struct watch *w, int64_t now_ms)
{
    const struct lag_name *other;
    w->restored = w->restored &&
                  !lag_store_group(n->api->store, w->cluster, lag_name_slice(w->group), now_ms) &&
                  lag_cluster_gap(n->api->store, w->cluster, wants_no_group, NULL, now_ms, &other);
    return w->restored;
}

/* ---- time ---- */

/* The clock was set back: all that waits would wait for so much longer. */
static void clock_check(struct lag_notify *n, int64_t now_ms)
{
    if (now_ms >= n->list_ms - LIST_MS || n->list_ms == INT64_MAX) return;
    n->list_ms = now_ms;
    for (int i = 0; i < n->api->config->clusters_n * n->api->config->notifiers_n; i++) {
        struct told *told = &n->blindness[i].incident.told[i % n->api->config->notifiers_n];
        told->ms = min_i64(told->ms, now_ms);
    }
    if (n->blindness_due_ms != INT64_MAX) n->blindness_due_ms = now_ms;
    MAP_FOREACH(it, struct watch, w, &n->watches)
    {
        heap_set(&n->due, &w->due, now_ms + (int64_t)prng_below(&n->prng, (uint64_t)n->interval_ms));
        for (int i = 0; i < ABOUT_N * n->api->config->notifiers_n; i++)
            w->told[i].ms = min_i64(w->told[i].ms, now_ms);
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
        const struct judge_group *g =
            watch_is_awaited(n, w, now_ms) ? NULL : lag_api_judge(n->api, w->cluster, key.group, now_ms);
        if (g) judged(n, w, g, now_ms, messages);
        if (!g || g->status != JUDGE_NOTFOUND || incident_lasts(n, &w->incidents[ABOUT_LAG]) ||
            incident_lasts(n, &w->incidents[ABOUT_DATA])) {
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
