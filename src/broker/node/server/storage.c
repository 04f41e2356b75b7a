#include "server/storage.h"
#include "controller/commit_mark.h"
#include "base/text.h"
#include "log/journal.h"
#include "log/old_format.h"

#include <stdio.h>
#include <stdlib.h>

#define METADATA_LOG "__cluster_metadata-0"

/* -1: not a number of 0 to 2147483647. */
static int32_t number(const char *s)
{
    int64_t v = *s == '+' || *s == '-' ? -1 : text_i64_or(s, -1);
    return v > INT32_MAX ? -1 : (int32_t)v;
}

int meta_parse(char *text, struct meta *m)
{
    int version = 0, broker_id = -1, rc = 0;
    char *save, *line = strtok_r(text, "\r\n", &save);
    *m = (struct meta){.node_id = -1, .found = true};
    for (; line; line = strtok_r(NULL, "\r\n", &save)) {
        if (strncmp(line, "version=", 8) == 0) version = number(line + 8);
        else if (strncmp(line, "broker.id=", 10) == 0) broker_id = number(line + 10);
        else if (strncmp(line, "node.id=", 8) == 0) m->node_id = number(line + 8);
        else if (strncmp(line, "cluster.id=", 11) == 0) {
            if (strlen(line + 11) >= sizeof m->cluster_id) return ERR_FORMAT;
            memcpy(m->cluster_id, line + 11, strlen(line + 11) + 1);
        } else if (strncmp(line, "directory.id=", 13) == 0 && uuid_parse(slice_cstr(line + 13), &m->dir_id))
            rc = ERR_FORMAT;
    }
    m->of_zookeeper = version == 0 && broker_id >= 0;
    if (version == 0) m->node_id = broker_id; /* a broker that was migrated from ZooKeeper keeps that file */
    return version < 0 || version > 1 || m->node_id < 0 || !m->cluster_id[0] ? ERR_FORMAT : rc;
}

int storage_meta_read(struct os *os, const char *dir, struct meta *m, struct strbuf *why)
{
    char path[4200];
    struct strbuf b;
    *m = (struct meta){.node_id = -1};
    snprintf(path, sizeof path, "%s/meta.properties", dir);
    strbuf_init(&b);
    int rc = os_read_file(os, path, 1 << 16, &b);
    if (rc == ERR_NOENT) {
        strbuf_fini(&b);
        return 0;
    }
    if (rc) strbuf_printf(why, "cannot read %s: %s", path, os_why());
    else {
        rc = meta_parse(b.s ? b.s : (char[]){""}, m);
        if (rc)
            strbuf_printf(why,
                          "%s is not a meta.properties of version 1 with node.id and cluster.id, or of "
                          "version 0 with broker.id",
                          path);
    }
    strbuf_fini(&b);
    return rc;
}

int storage_meta_write(struct os *os, const char *dir, const struct meta *m)
{
    char path[4200], text[256], id[UUID_TEXT_BYTES];
    uuid_format(m->dir_id, id);
    int n = snprintf(text, sizeof text, "version=1\ncluster.id=%s\nnode.id=%d\ndirectory.id=%s\n",
                     m->cluster_id, m->node_id, id);
    snprintf(path, sizeof path, "%s/meta.properties", dir);
    return os_write_file_atomic(os, path, text, (size_t)n);
}

struct place {
    struct log_dir *dir; /* of node->dirs; NULL: the metadata log's own */
    char *path;
    struct meta meta;
    bool made_lock, online;
};
struct storage {
    struct place *places;
    int n;
};

static int lock(struct os *os, struct place *p, struct node *n, struct strbuf *why)
{
    char path[4200];
    snprintf(path, sizeof path, "%s/.lock", p->path);
    int fd = os_open(os, path, OS_WRITE | OS_CREATE | OS_EXCL);
    p->made_lock = fd >= 0;
    if (fd == ERR_EXISTS) fd = os_open(os, path, OS_WRITE);
    if (fd < 0) {
        strbuf_printf(why, "cannot write to the log directory %s: %s", p->path, os_why());
        return fd;
    }
    n->locks[n->locks_n++] = fd;
    int rc = os_lock(os, fd);
    if (rc == ERR_BUSY)
        strbuf_printf(why, "the log directory %s is in use by another broker; stop that one first", p->path);
    else if (rc) strbuf_printf(why, "cannot lock %s: %s", path, os_why());
    return rc;
}

static int place_check_owner(const struct place *p, struct node *n, struct strbuf *why)
{
    const struct meta *m = &p->meta;
    if (m->found && m->node_id != n->id) {
        strbuf_printf(why, "the log directory %s belongs to node %d, but node.id is %d", p->path, m->node_id,
                      n->id);
        return ERR_INVALID_CONFIG;
    }
    if (m->found && n->cluster_id[0] && strcmp(n->cluster_id, m->cluster_id) != 0) {
        strbuf_printf(why, "the log directory %s belongs to cluster %s, but another directory belongs to %s",
                      p->path, m->cluster_id, n->cluster_id);
        return ERR_INVALID_CONFIG;
    }
    if (m->found) memcpy(n->cluster_id, m->cluster_id, sizeof n->cluster_id);
    return 0;
}

/* The metadata names a partition's directory by its ID, so a twin would hide the partitions of the other. */
static int twins_check(const struct storage *st, struct strbuf *why)
{
    for (const struct place *p = st->places; p < st->places + st->n; p++)
        for (const struct place *q = st->places; q < p; q++) {
            if (!p->dir || uuid_is_zero(p->meta.dir_id) || !uuid_eq(p->meta.dir_id, q->meta.dir_id)) continue;
            strbuf_printf(why,
                          "the log directories %s and %s have the same directory.id; remove that line from "
                          "the meta.properties of the newer one",
                          q->path, p->path);
            return ERR_INVALID_CONFIG;
        }
    return 0;
}

static int check_place(struct os *os, struct place *p, struct node *n, struct strbuf *why)
{
    int rc = os_mkdir_p(os, p->path);
    if (rc) {
        strbuf_printf(why, "cannot create the log directory %s: %s", p->path, os_why());
        return rc;
    }
    if (p->dir && p->path[0] != '/') p->dir->absolute = os_real_path(p->path);
    if ((rc = lock(os, p, n, why)) != 0 || (rc = storage_meta_read(os, p->path, &p->meta, why)) != 0)
        return rc;
    return place_check_owner(p, n, why);
}

struct probe {
    struct os *os;
    const char *dir;
    struct strbuf *why;
};

/* Reads a file that the start cannot do without, while its directory can still be left out. */
static int probe_file(void *arg, const char *name, bool is_dir)
{
    const struct probe *x = arg;
    char path[4200];
    uint64_t run;
    struct os_stat st;
    (void)is_dir;
    if (!journal_name(name, &run) && strcmp(name, "recovery-point-offset-checkpoint") != 0 &&
        strcmp(name, "log-start-offset-checkpoint") != 0)
        return 0;
    snprintf(path, sizeof path, "%s/%s", x->dir, name);
    int fd = os_open(x->os, path, OS_READ), rc = fd < 0 ? fd : os_fstat(x->os, fd, &st);
    if (rc == 0 && st.size) rc = os_cache_range(x->os, fd, 0, st.size);
    if (rc) strbuf_printf(x->why, "cannot read %s: %s", path, os_why());
    if (fd >= 0) os_close(x->os, fd);
    return rc;
}

/* A disk's refusal takes one directory out; everything else is for the operator to put right. */
static bool disk_failed(int rc)
{
    return rc == ERR_IO || rc == ERR_NOSPACE || rc == ERR_NOENT || rc == ERR_EXISTS;
}

/* Whether the node starts although place i has failed, with this many online before it. */
static bool place_is_dispensable(const struct storage *st, int i, int online, const struct node *n)
{
    bool last = i + 1 == st->n && !online;
    return !last && strcmp(st->places[i].path, n->meta_dir) != 0;
}

static size_t length_without_last_slashes(const char *path)
{
    size_t n = strlen(path);
    while (n && path[n - 1] == '/') n--;
    return n;
}

bool storage_paths_are_one(const char *a, const char *b)
{
    if (slice_eq(slice_of(a, length_without_last_slashes(a)), slice_of(b, length_without_last_slashes(b))))
        return true;
    char *real_a = os_real_path(a), *real_b = os_real_path(b);
    bool same = real_a && real_b && strcmp(real_a, real_b) == 0;
    free(real_a);
    free(real_b);
    return same;
}

static struct storage *storage_new(const struct conf *c, struct node *n)
{
    size_t dirs_n;
    const struct slice *dirs = conf_log_dirs(c, &dirs_n);
    const char *meta = conf_has(c, CONF_METADATA_LOG_DIR) ? conf_str(c, CONF_METADATA_LOG_DIR) : NULL;
    struct storage *st = xcalloc(1, sizeof *st);
    n->id = (int32_t)conf_i64(c, CONF_NODE_ID);
    n->dirs = xcalloc(dirs_n, sizeof *n->dirs);
    n->locks = xcalloc(dirs_n + 1, sizeof *n->locks);
    n->meta_dir = meta ? xstrdup(meta) : xstrndup(dirs[0].p, dirs[0].n);
    st->places = xcalloc(dirs_n + 1, sizeof *st->places);
    bool own = true;
    for (size_t i = 0; i < dirs_n; i++) {
        struct log_dir *d = &n->dirs[n->dirs_n++];
        d->path = xstrndup(dirs[i].p, dirs[i].n);
        if (own && storage_paths_are_one(d->path, n->meta_dir)) {
            own = false;
            free(n->meta_dir);
            n->meta_dir = xstrdup(d->path);
        }
        st->places[st->n++] = (struct place){.dir = d, .path = d->path};
    }
    if (own) st->places[st->n++] = (struct place){.path = n->meta_dir};
    return st;
}

static bool path_has(struct os *os, const char *dir, const char *name)
{
    char path[4200];
    struct os_stat s;
    snprintf(path, sizeof path, "%s/%s", dir, name);
    return os_stat(os, path, &s) == 0;
}

/* Returns the first log directory that has this file, or NULL. */
static const char *log_dir_with(struct os *os, const struct node *n, const char *name)
{
    for (int i = 0; i < n->dirs_n; i++)
        if (n->dirs[i].online && path_has(os, n->dirs[i].path, name)) return n->dirs[i].path;
    return NULL;
}

/* A broker that has been migrated to KRaft keeps ZooKeeper's meta.properties, but also has a metadata log. */
static int zookeeper_check(struct os *os, const struct storage *st, const struct node *n, struct strbuf *why)
{
    for (int i = 0; i < st->n; i++) {
        if (!st->places[i].meta.of_zookeeper || path_has(os, n->meta_dir, METADATA_LOG)) continue;
        strbuf_printf(
            why,
            "%s belongs to a broker that uses ZooKeeper; migrate its cluster to KRaft first. If that is "
            "done, and "
            "this broker has lost its copy of the metadata log, create the empty directory %s/" METADATA_LOG,
            st->places[i].path, n->meta_dir);
        return ERR_INVALID_CONFIG;
    }
    return 0;
}

/* A new order of log.dirs, or a volume that is not mounted, must not make a controller begin an empty
 * metadata log. */
static int metadata_log_check(struct os *os, const struct conf *c, const struct node *n, bool may_join,
                              struct strbuf *why)
{
    if (!c->is_controller || path_has(os, n->meta_dir, METADATA_LOG)) return 0;
    const char *found = log_dir_with(os, n, METADATA_LOG);
    bool has_no_source = conf_alone(c) && !may_join;
    if (!found && !(has_no_source && log_dir_with(os, n, "recovery-point-offset-checkpoint"))) return 0;
    if (!found)
        strbuf_printf(
            why,
            "this node has run before, but %s has no metadata log, so it would start without topics; "
            "see metadata.log.dir. To accept the loss, create an empty directory " METADATA_LOG
            " there, and remove " COMMIT_MARK_SOLE_FILE,
            n->meta_dir);
    else
        strbuf_printf(
            why, "the metadata log is in %s, but these settings expect it in %s; set metadata.log.dir=%s",
            found, n->meta_dir, found);
    return ERR_INVALID_CONFIG;
}

/* A new id would cut the cluster off from its backups and mirrors. */
static int identity_check(struct os *os, const struct node *n, struct strbuf *why)
{
    if (n->cluster_id[0] || !path_has(os, n->meta_dir, METADATA_LOG)) return 0;
    strbuf_printf(why,
                  "%s has a metadata log but no meta.properties; put that file back, or run `moldau storage "
                  "format -t CLUSTER_ID -c FILE` with the cluster's former id",
                  n->meta_dir);
    return ERR_INVALID_CONFIG;
}

/* An empty directory may be a volume that is not mounted, or that of a node which is meant to join others. */
static int format_check(const struct conf *c, const struct node *n, struct strbuf *why)
{
    if (n->cluster_id[0] || c->solo) return 0;
    strbuf_printf(
        why,
        "%s is not formatted. If it should have data, check that its volume is mounted. Otherwise run "
        "`moldau storage format -t CLUSTER_ID -c FILE`%s",
        n->meta_dir,
        c->is_controller && !c->voters_n
            ? ", with --standalone to found a cluster or --no-initial-controllers to join one"
            : "");
    return ERR_INVALID_CONFIG;
}

int storage_check(struct os *os, const struct conf *c, struct node *n, struct storage **out,
                  struct strbuf *why)
{
    struct storage *st = storage_new(c, n);
    int rc = 0, online = 0;
    *out = st;
    for (int i = 0; i < st->n && rc == 0; i++) {
        struct place *p = &st->places[i];
        struct os_stat s;
        char path[4200];
        rc = check_place(os, p, n, why);
        bool unsettled;
        if (rc == 0 && (rc = os_settle_marked(os, p->path, &unsettled)) != 0)
            strbuf_printf(why, "cannot reread the files of %s after a failed sync: %s", p->path, os_why());
        else if (rc == 0 && unsettled)
            logline(LOG_WARN, "storage",
                    "a sync to %s failed before this start; its files were read again from the disk",
                    p->path);
        if (rc == 0 && p->dir && place_is_dispensable(st, i, online, n) &&
            (rc = os_list_dir(os, p->path, probe_file, &(struct probe){os, p->path, why})) != 0 && !why->n)
            strbuf_printf(why, "cannot list %s: %s", p->path, os_why());
        p->online = rc == 0;
        if (p->online && p->dir) {
            online++;
            p->dir->online = true;
            snprintf(path, sizeof path, "%s/.kafka_cleanshutdown", p->path);
            p->dir->clean = os_stat(os, path, &s) == 0;
        }
        if (disk_failed(rc) && place_is_dispensable(st, i, online, n)) {
            logline(LOG_ERROR, "storage", "%s; its partitions stay offline", strbuf_cstr(why));
            strbuf_reset(why);
            rc = 0;
        }
    }
    if (rc == 0 && !online) {
        strbuf_add_cstr(why, "none of the log directories can be used");
        rc = ERR_IO;
    }
    if (rc == 0) rc = twins_check(st, why);
    if (rc == 0) rc = zookeeper_check(os, st, n, why);
    if (rc == 0) rc = identity_check(os, n, why);
    if (rc == 0) rc = format_check(c, n, why);
    return rc ? rc : metadata_log_check(os, c, n, c->bootstrap_n > 0, why);
}

static void storage_free(struct storage *st)
{
    free(st->places);
    free(st);
}

bool storage_path_is_blocked(struct os *os, const char *path)
{
    char *at = xstrdup(path), *slash;
    struct os_stat s;
    int rc;
    while ((rc = os_stat(os, at, &s)) != 0 && (slash = strrchr(at, '/')) != NULL) *slash = 0;
    free(at);
    return rc == 0 && !s.is_dir;
}

/* Returns true if the directory exists and can be read. */
static bool place_inspect(struct os *os, struct place *p, struct node *n, const struct inspection *out)
{
    struct strbuf why = {0};
    struct os_stat s;
    if (os_stat(os, p->path, &s) == ERR_NOENT) {
        strbuf_printf(out->notes, "Not checked: the log directory %s does not exist here yet\n", p->path);
        return false;
    }
    int rc = storage_meta_read(os, p->path, &p->meta, &why);
    if (rc && rc != ERR_FORMAT) strbuf_printf(out->notes, "Not checked: %s\n", why.s);
    else if (rc || place_check_owner(p, n, &why)) strbuf_printf(out->problems, "%s\n", why.s);
    strbuf_fini(&why);
    return rc == 0;
}

bool storage_inspect(struct os *os, const struct conf *c, struct node *n, const struct inspection *out)
{
    struct storage *st = storage_new(c, n);
    size_t problems_n = out->problems->n;
    int online = 0;
    bool meta_readable = false;
    for (int i = 0; i < st->n; i++) {
        struct place *p = &st->places[i];
        if (storage_path_is_blocked(os, p->path)) {
            bool starts = place_is_dispensable(st, i, online, n);
            strbuf_printf(starts ? out->notes : out->problems,
                          "cannot use the log directory %s: not a directory%s\n", p->path,
                          starts ? "; its partitions stay offline" : "");
            continue;
        }
        bool readable = place_inspect(os, p, n, out);
        if (strcmp(p->path, n->meta_dir) == 0) meta_readable = readable;
        if (!p->dir) continue;
        p->dir->online = readable;
        if (readable && old_format_report(os, p->path, out->problems))
            strbuf_printf(out->notes, "Not checked: cannot list %s: %s\n", p->path, os_why());
        online++;
    }
    if (!online && out->problems->n == problems_n)
        strbuf_add_cstr(out->problems, "none of the log directories can be used\n");
    if (twins_check(st, out->problems) || zookeeper_check(os, st, n, out->problems))
        strbuf_add_cstr(out->problems, "\n");
    if ((meta_readable || os_stat(os, n->meta_dir, &(struct os_stat){0}) == ERR_NOENT) &&
        metadata_log_check(os, c, n, false, out->problems))
        strbuf_add_cstr(out->problems, "\n");
    if (meta_readable && out->problems->n == problems_n && identity_check(os, n, out->problems))
        strbuf_add_cstr(out->problems, "\n");
    /* Files are often checked before their directories are formatted, so this is only a note. */
    if (meta_readable && out->problems->n == problems_n && format_check(c, n, out->notes))
        strbuf_add_cstr(out->notes, "\n");
    storage_free(st);
    return meta_readable;
}

void storage_undo(struct os *os, struct storage *st)
{
    for (int i = 0; i < st->n; i++) {
        char path[4200];
        snprintf(path, sizeof path, "%s/.lock", st->places[i].path);
        if (st->places[i].made_lock && os_unlink(os, path))
            logline(LOG_WARN, "storage", "cannot remove %s: %s", path, os_why());
    }
    storage_free(st);
}

int storage_format(struct os *os, struct storage *st, struct node *n, struct prng *prng, struct strbuf *why)
{
    int rc = 0;
    if (!n->cluster_id[0]) {
        uuid_format(prng_id(prng), n->cluster_id);
        n->formatted = true;
        logline(LOG_INFO, "storage", "first start: formatting %s for the new cluster %s", n->dirs[0].path,
                n->cluster_id);
    }
    for (int i = 0; i < st->n && rc == 0; i++) {
        struct meta *m = &st->places[i].meta;
        const char *path = st->places[i].path;
        if (!st->places[i].online) continue;
        if (!m->found || uuid_is_zero(m->dir_id)) {
            m->node_id = n->id;
            memcpy(m->cluster_id, n->cluster_id, sizeof m->cluster_id);
            m->dir_id = prng_id(prng);
            if ((rc = storage_meta_write(os, path, m)) != 0)
                strbuf_printf(why, "cannot write %s/meta.properties: %s", path, os_why());
        }
        if (st->places[i].dir) st->places[i].dir->id = m->dir_id;
        if (strcmp(path, n->meta_dir) == 0) n->meta_dir_id = m->dir_id;
    }
    storage_free(st);
    return rc;
}

void storage_unlock(struct os *os, struct node *n)
{
    for (int i = 0; i < n->locks_n; i++) os_close(os, n->locks[i]);
    for (int i = 0; i < n->dirs_n; i++) {
        free(n->dirs[i].path);
        free(n->dirs[i].absolute);
    }
    free(n->locks);
    free(n->dirs);
    free(n->meta_dir);
}
