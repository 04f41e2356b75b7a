#include "history/history.h"

#include "base/logline.h"
#include "history/history_int.h"

#include <stdlib.h>

#define TASKS_MAX 1000
#define BUSY_MS 5000
#define SCHEMA 1

/* The columns of `datapoints` for each metric (datapoints.c). */
#define EACH_METRIC(X) X("0") X("1") X("2") X("3")
#define DEFINED(m) ", sum" m " REAL, min" m " INTEGER, max" m " INTEGER, n" m " INTEGER"
#define NAMED(m) ", sum" m ", min" m ", max" m ", n" m
#define BOUND(m) ", ?, ?, ?, ?"
#define JOINED(m) ", sum(sum" m "), min(min" m "), max(max" m "), sum(n" m ")"
#define METRICS_DEFINED EACH_METRIC(DEFINED)
#define METRICS_NAMED EACH_METRIC(NAMED)
#define METRICS_BOUND EACH_METRIC(BOUND)
#define METRICS_JOINED EACH_METRIC(JOINED)

/* Values lie by series, so that a question reads one stretch. Texts of series are written once. */
static const char schema[] =
    "PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; PRAGMA cache_size = -512;"
    "PRAGMA journal_size_limit = 4194304;"
    "BEGIN;"
    "CREATE TABLE IF NOT EXISTS series (id INTEGER PRIMARY KEY, cluster TEXT NOT NULL, grp TEXT NOT NULL,"
    " topic TEXT NOT NULL, UNIQUE (cluster, grp, topic));"
    "CREATE TABLE IF NOT EXISTS points (step INTEGER, series INTEGER, time INTEGER, lag INTEGER, lag_max "
    "INTEGER,"
    " behind_ms INTEGER, produced INTEGER, consumed INTEGER, partitions BLOB, PRIMARY KEY (step, series, "
    "time))"
    " WITHOUT ROWID;"
    "CREATE TABLE IF NOT EXISTS datapoints (step INTEGER, series INTEGER, time INTEGER,"
    " samples BLOB" METRICS_DEFINED ", PRIMARY KEY (step, series, time)) WITHOUT ROWID;"
    "CREATE TABLE IF NOT EXISTS decisions (time INTEGER, source TEXT, subject TEXT, text TEXT, json TEXT);"
    "CREATE INDEX IF NOT EXISTS decisions_by_time ON decisions (time);"
    "CREATE TABLE IF NOT EXISTS state (cluster TEXT, grp TEXT, topic TEXT, id BLOB, time INTEGER, bytes BLOB,"
    " PRIMARY KEY (cluster, grp, topic)) WITHOUT ROWID;"
    "COMMIT;";

#define DECISIONS                                                                                            \
    "SELECT time, source, subject, text, json FROM decisions WHERE time >= ?1 AND time < ?2 AND"             \
    " (?3 IS NULL OR source = ?3) AND (?4 IS NULL OR subject = ?4)"
/* A coarser point has no lags of partitions, and keeps its highest lag in their column. */
#define PEAK_AT(step) "CASE " step " WHEN 60 THEN lag ELSE coalesce(partitions, lag) END"
#define PEAK_OF_SOURCE PEAK_AT("?2")
#define PEAK_IN_SPAN PEAK_AT("?6")
#define IN_SPAN " ON step = ?6 AND series = id AND time >= ?4 AND time < ?5"
#define OF_SPAN                                                                                              \
    " WHERE step = ?6 AND time >= ?4 AND time < ?5 AND"                                                      \
    " series = (SELECT id FROM series WHERE cluster = ?1 AND grp = ?2 AND topic = ?3)"

static const char *const texts[SQL_N] = {
    [SQL_BEGIN] = "BEGIN IMMEDIATE",
    [SQL_COMMIT] = "COMMIT",
    [SQL_ROLLBACK] = "ROLLBACK",
    [SQL_SERIES] = "SELECT id FROM series WHERE cluster = ? AND grp = ? AND topic = ?",
    [SQL_SERIES_ADD] = "INSERT INTO series (cluster, grp, topic) VALUES (?, ?, ?)",
    [SQL_POINT] = "INSERT OR REPLACE INTO points VALUES (60, ?, ?, ?, ?, ?, ?, ?, ?)",
    [SQL_DECIDE] = "INSERT INTO decisions VALUES (?, ?, ?, ?, ?)",
    [SQL_STATE] = "INSERT OR REPLACE INTO state VALUES (?, ?, ?, ?, ?, ?)",
    [SQL_STATE_FORGET] = "DELETE FROM state WHERE cluster = ? AND time < ?",
    [SQL_STATE_NEXT] =
        "SELECT grp, topic, id, bytes FROM state WHERE cluster = ?1 AND (grp, topic) > (?2, ?3)"
        " ORDER BY grp, topic",
    [SQL_COARSER_FROM] = "SELECT max(time) FROM points WHERE step = ? AND series = ?",
    /* Step ?1 out of step ?2 for series ?3, of whole steps from ?4 up to ?5. */
    [SQL_COARSER] = "INSERT OR REPLACE INTO points SELECT ?1, ?3, time / ?1 * ?1, CAST(avg(lag) AS INTEGER),"
                    " max(lag_max), max(behind_ms), sum(produced), sum(consumed),"
                    " max(" PEAK_OF_SOURCE ") FROM points"
                    " WHERE step = ?2 AND series = ?3 AND time >= ?4 AND time < ?5 GROUP BY time / ?1",
    [SQL_EXPIRE] = "DELETE FROM points WHERE step = ? AND series = ? AND time < ?",
    [SQL_EXPIRE_SERIES] =
        "DELETE FROM series WHERE NOT EXISTS (SELECT 1 FROM points WHERE series = id AND step IN"
        " (60, 600, 3600)) AND NOT EXISTS (SELECT 1 FROM datapoints WHERE series = id AND step IN"
        " (60, 600, 3600))",
    [SQL_EXPIRE_DECISIONS] = "DELETE FROM decisions WHERE time < ?",
    /* One row a moment: the group's topics added up, then the mean of each step. Lag comes from the
       datapoints, where there are any. A group's first minute has a datapoint but no point. A moment at which
       one topic is unknown has no sum. */
    [SQL_POINTS] =
        "WITH chosen AS (SELECT id FROM series WHERE cluster = ?1 AND grp = ?2 AND topic != '' AND"
        " (?3 IS NULL OR topic = ?3)), times AS (SELECT id, time FROM chosen CROSS JOIN points" IN_SPAN
        " UNION SELECT id, time FROM chosen CROSS JOIN datapoints" IN_SPAN " AND n0 > 0),"
        " moments (time, lag, lag_max, behind_ms, produced, consumed, peak) AS (SELECT t.time,"
        " sum(coalesce(sum0 / n0, lag)), max(coalesce(max1, lag_max)), max(behind_ms), sum(produced),"
        " sum(consumed), sum(coalesce(max0, " PEAK_IN_SPAN ")) FROM times t"
        " LEFT JOIN points p ON p.step = ?6 AND p.series = id AND p.time = t.time"
        " LEFT JOIN datapoints d ON d.step = ?6 AND d.series = id AND d.time = t.time GROUP BY t.time"
        " HAVING count(coalesce(sum0 / n0, lag)) = count(*))"
        " SELECT time / ?7 * ?7, CAST(avg(lag) AS INTEGER), max(lag_max), max(behind_ms), sum(produced),"
        " sum(consumed), count(produced), max(peak) FROM moments WHERE lag IS NOT NULL"
        " GROUP BY time / ?7 ORDER BY 1",
    [SQL_KEPT] =
        "SELECT 1 FROM series WHERE cluster = ?1 AND grp = ?2 AND (?3 IS NULL OR topic = ?3) LIMIT 1",
    [SQL_PARTITIONS] =
        "SELECT time, partitions FROM series CROSS JOIN points ON step = 60 AND series = id AND time >= ?4"
        " AND time < ?5 WHERE cluster = ?1 AND grp = ?2 AND topic = ?3 AND lag IS NOT NULL ORDER BY time",
    [SQL_DECISIONS] = DECISIONS " ORDER BY time DESC, rowid DESC LIMIT ?5",
    [SQL_DECISIONS_RISING] = DECISIONS " ORDER BY time, rowid LIMIT ?5",
    [SQL_SAMPLES] = "SELECT samples FROM datapoints WHERE step = 60 AND series = ? AND time = ?",
    [SQL_DATAPOINT] = "INSERT OR REPLACE INTO datapoints VALUES (60, ?, ?, ?" METRICS_BOUND ")",
    /* Before the cluster's first datapoint, the points of an earlier release stand in. */
    [SQL_DATAPOINTS] =
        "SELECT time, samples" METRICS_NAMED " FROM datapoints" OF_SPAN " UNION ALL SELECT time, NULL,"
        " lag * (?6 / 60), lag, lag, ?6 / 60, lag_max * (?6 / 60), lag_max, lag_max, ?6 / 60,"
        " 0, 0, 0, 0, 0, 0, 0, 0 FROM points" OF_SPAN " AND lag IS NOT NULL"
        " AND time < coalesce((SELECT min(time) FROM datapoints"
        " WHERE step = ?6 AND series = (SELECT id FROM series WHERE cluster = ?1 AND grp = '' AND"
        " topic = '')), ?5) ORDER BY 1",
    [SQL_DATAPOINTS_COARSER] =
        "INSERT OR REPLACE INTO datapoints SELECT ?1, ?3, time / ?1 * ?1, NULL" METRICS_JOINED
        " FROM datapoints WHERE step = ?2 AND series = ?3 AND time >= ?4 AND time < ?5 GROUP BY time / ?1",
    [SQL_DATAPOINTS_COARSER_FROM] = "SELECT max(time) FROM datapoints WHERE step = ? AND series = ?",
    [SQL_DATAPOINTS_EXPIRE] = "DELETE FROM datapoints WHERE step = ? AND series = ? AND time < ?",
};

/* ---- the file ---- */
sqlite3_stmt *sql_get(struct history *h, enum sql which)
{
    if (!h->sql[which] &&
        sqlite3_prepare_v3(h->db, texts[which], -1, SQLITE_PREPARE_PERSISTENT, &h->sql[which], NULL))
        return NULL;
    sqlite3_reset(h->sql[which]);
    sqlite3_clear_bindings(h->sql[which]);
    return h->sql[which];
}
int sql_run(sqlite3_stmt *s)
{
    if (!s) return SQLITE_ERROR;
    int rc;
    do rc = sqlite3_step(s);
    while (rc == SQLITE_ROW);
    sqlite3_reset(s);
    return rc == SQLITE_DONE ? SQLITE_OK : rc;
}

static void file_close(struct history *h)
{
    for (int i = 0; i < SQL_N; i++) {
        sqlite3_finalize(h->sql[i]);
        h->sql[i] = NULL;
    }
    sqlite3_close(h->db);
    h->db = NULL;
}
static int file_number(struct history *h, const char *query, int *out)
{
    sqlite3_stmt *s;
    int rc = sqlite3_prepare_v2(h->db, query, -1, &s, NULL);
    if (rc == SQLITE_OK && sqlite3_step(s) == SQLITE_ROW) *out = sqlite3_column_int(s, 0);
    int end = sqlite3_finalize(s);
    return rc ? rc : end;
}
static int file_open(struct history *h)
{
    int version = 0, foreign = 0;
    if (h->db) return SQLITE_OK;
    int rc = sqlite3_open_v2(h->conf.path, &h->db,
                             SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX, NULL);
    if (rc == SQLITE_OK) rc = sqlite3_busy_timeout(h->db, BUSY_MS);
    if (rc == SQLITE_OK) rc = file_number(h, "PRAGMA user_version", &version);
    if (rc == SQLITE_OK)
        rc = file_number(h, "SELECT sum(name IN ('series', 'points')) < 2 FROM sqlite_master", &foreign);
    if (rc == SQLITE_OK && version > SCHEMA) {
        strbuf_add_cstr(&h->why, "it was written by a newer moldau");
        return SQLITE_ERROR;
    }
    if (rc == SQLITE_OK && foreign) {
        strbuf_add_cstr(&h->why, "it is another program's database, and was left unchanged");
        return SQLITE_ERROR;
    }
    if (rc == SQLITE_OK) rc = sqlite3_exec(h->db, schema, NULL, NULL, NULL);
    if (rc == SQLITE_OK && version < SCHEMA)
        rc = sqlite3_exec(h->db, "PRAGMA user_version = 1", NULL, NULL, NULL);
    return rc;
}
/* Beside it, so that somebody can look. Earlier ones stay: nobody may have looked yet. */
static void aside_choose(struct history *h)
{
    struct os_stat st;
    strbuf_reset(&h->aside);
    strbuf_printf(&h->aside, "%s.damaged", h->conf.path);
    for (int i = 2; os_stat(NULL, strbuf_cstr(&h->aside), &st) == 0; i++) {
        strbuf_reset(&h->aside);
        strbuf_printf(&h->aside, "%s.damaged.%d", h->conf.path, i);
    }
}
static void file_move(struct history *h)
{
    static const char *const ends[] = {"", "-wal", "-shm"};
    aside_choose(h);
    for (size_t i = 0; i < NELEMS(ends); i++) {
        struct strbuf from = {0}, to = {0};
        strbuf_printf(&from, "%s%s", h->conf.path, ends[i]);
        strbuf_printf(&to, "%s%s", strbuf_cstr(&h->aside), ends[i]);
        int rc = os_rename(NULL, strbuf_cstr(&from), strbuf_cstr(&to));
        if (i == 0) h->moved = rc == 0;
        strbuf_fini(&from);
        strbuf_fini(&to);
    }
}

int history_check(struct os *os, const char *path, struct strbuf *why)
{
    static const char head[] = "SQLite format 3"; /* with its 0: the first 16 bytes of each such file */
    char found[sizeof head];
    int fd = os_open(os, path, OS_READ);
    if (fd < 0) return 0;
    ssize_t n = os_pread(os, fd, found, sizeof found, 0);
    os_close(os, fd);
    if (n <= 0 || (n == sizeof found && memcmp(found, head, sizeof head) == 0)) return 0;
    strbuf_printf(why, "%s is not a history file and was left unchanged; choose another file", path);
    return ERR_INVALID_CONFIG;
}

/* ---- tasks ---- */
void *task_new(size_t size)
{
    struct task *t = xcalloc(1, size);
    arena_init(&t->arena);
    return t;
}
static void task_free(struct task *t)
{
    arena_fini(&t->arena);
    free(t);
}
static void task_next(struct history *h)
{
    if (h->busy || list_empty(&h->tasks)) return;
    h->busy = true;
    h->task = LIST_ENTRY(h->tasks.next, struct task, link);
    os_submit(h->os, &h->job);
}
bool task_submit(struct history *h, struct task *t)
{
    if (h->tasks_n >= TASKS_MAX) {
        if (t->done) t->done(h, t, SQLITE_BUSY);
        task_free(t);
        return false;
    }
    list_push_back(&h->tasks, &t->link);
    h->tasks_n++;
    task_next(h);
    return true;
}

static void job_run(struct os_job *j)
{
    struct history *h = CONTAINER_OF(j, struct history, job);
    struct task *t = h->task;
    strbuf_reset(&h->why);
    h->moved = false;
    h->rc = file_open(h);
    bool wraps = h->rc == SQLITE_OK && t->writes;
    if (wraps) h->rc = sql_run(sql_get(h, SQL_BEGIN));
    if (h->rc == SQLITE_OK) h->rc = t->run(h, t);
    if (h->rc == SQLITE_OK && wraps) h->rc = sql_run(sql_get(h, SQL_COMMIT));
    if (h->rc == SQLITE_OK) return;
    if (!h->why.n) strbuf_add_cstr(&h->why, h->db ? sqlite3_errmsg(h->db) : sqlite3_errstr(h->rc));
    if (h->db && !sqlite3_get_autocommit(h->db)) (void)sql_run(sql_get(h, SQL_ROLLBACK));
    int kind = h->rc & 0xFF;
    if (kind == SQLITE_BUSY) return;
    file_close(h); /* the next task tries anew */
    if (kind == SQLITE_CORRUPT || kind == SQLITE_NOTADB) file_move(h);
}
static void job_done(struct os_job *j, void *owner)
{
    struct history *h = CONTAINER_OF(j, struct history, job);
    struct task *t = h->task;
    (void)owner;
    if (h->moved)
        logline(LOG_ERROR, "history", "%s is damaged (%s); renamed it to %s and started a new history",
                h->conf.path, strbuf_cstr(&h->why), strbuf_cstr(&h->aside));
    else if (h->rc && !h->failing)
        logline(LOG_ERROR, "history", "cannot write %s: %s; monitoring continues without it", h->conf.path,
                strbuf_cstr(&h->why));
    else if (!h->rc && t->writes && h->failing)
        logline(LOG_INFO, "history", "%s can be written again", h->conf.path);
    if (!h->moved && (h->rc || t->writes)) h->failing = h->rc != 0;
    list_remove(&t->link);
    h->tasks_n--;
    h->busy = false;
    if (t->done) t->done(h, t, h->rc);
    task_free(t);
    task_next(h);
}

struct history *history_new(struct os *os, const struct history_conf *conf)
{
    struct history *h = xcalloc(1, sizeof *h);
    h->os = os;
    h->conf = *conf;
    h->conf.path = xstrdup(conf->path);
    list_init(&h->tasks);
    strbuf_init(&h->why);
    strbuf_init(&h->aside);
    h->job.run = job_run;
    h->job.done = job_done;
    h->job.durability = true; /* its thread waits for disks, not for somebody's web server */
    return h;
}
bool history_busy(const struct history *h)
{
    return h && h->busy;
}
void history_free(struct history *h)
{
    if (!h) return;
    ASSERT(!h->busy);
    file_close(h);
    strbuf_fini(&h->why);
    strbuf_fini(&h->aside);
    free((char *)h->conf.path);
    free(h);
}
