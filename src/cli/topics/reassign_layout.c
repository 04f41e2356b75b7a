#include "topics/reassign_int.h"

#include <stdlib.h>

#define TEXT(s) (int)(s).n, (const char *)(s).p
#define ANY "any"

/* ---- how it ends ---- */
void reassign_die(const char *exception, const char *why)
{
    printf("Error: %s\n%s: %s\n\n", why, exception, why);
    exit(1);
}
void reassign_die_of(const struct admin *a)
{
    struct strbuf b;
    strbuf_init(&b);
    strbuf_printf(&b, "%s: ", a->exception);
    strbuf_add_slice(&b, strbuf_slice(&a->why));
    reassign_die("java.util.concurrent.ExecutionException", strbuf_cstr(&b));
}
void reassign_refuse(const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    vprintf(fmt, ap);
    va_end(ap);
    printf("\n");
    exit(1);
}

/* ---- reading ---- */
static json_t *read_json(const char *path)
{
    bool blank;
    json_t *root = java_json_read(path, &blank, reassign_die);
    if (!root && !blank) reassign_die(JAVA_OPERATION_EXCEPTION, "The input string is not a valid JSON");
    java_json_versioned(root, reassign_die);
    return root;
}

static void read_replicas(struct arena *a, const json_t *list, struct placed *out)
{
    size_t n = json_array_size(java_json_array(list, reassign_die));
    int32_t *v = arena_zalloc(a, n, sizeof *v);
    for (size_t i = 0; i < n; i++) v[i] = java_json_int(json_array_get(list, i), reassign_die);
    out->replicas = v;
    out->replicas_n = (int32_t)n;
}

static _Noreturn void die_lengths(const struct placed *p, const json_t *dirs)
{
    struct strbuf b;
    strbuf_init(&b);
    strbuf_add_cstr(&b, "Size of replicas list [");
    for (int32_t i = 0; i < p->replicas_n; i++) strbuf_printf(&b, "%s%d", i ? ", " : "", p->replicas[i]);
    strbuf_add_cstr(&b, "] is different from size of log dirs list [");
    for (size_t i = 0; i < json_array_size(dirs); i++)
        strbuf_printf(&b, "%s%.*s", i ? ", " : "",
                      TEXT(java_json_string(json_array_get(dirs, i), reassign_die)));
    strbuf_printf(&b, "] for partition %.*s-%d", TEXT(p->tp.topic), p->tp.part);
    reassign_die(JAVA_COMMAND_EXCEPTION, strbuf_cstr(&b));
}

static int dir_cmp(const void *pa, const void *pb)
{
    const struct placed_dir *a = pa, *b = pb;
    return a->broker != b->broker ? (a->broker > b->broker) - (a->broker < b->broker) : topic_part_cmp(a, b);
}

void layout_add_dir(struct layout *p, struct placed_dir d)
{
    p->dirs = xrealloc(p->dirs, ((size_t)p->dirs_n + 1) * sizeof *p->dirs);
    p->dirs[p->dirs_n++] = d;
}

static void read_dirs(struct arena *a, const json_t *list, const struct placed *p, struct layout *out)
{
    if (json_array_size(java_json_array(list, reassign_die)) != (size_t)p->replicas_n) die_lengths(p, list);
    for (int32_t i = 0; i < p->replicas_n; i++) {
        struct slice dir = java_json_string(json_array_get(list, (size_t)i), reassign_die);
        if (!slice_eq_cstr(dir, ANY))
            layout_add_dir(out, (struct placed_dir){p->tp, p->replicas[i], arena_slice_dup(a, dir)});
    }
}

void layout_read(struct arena *a, const char *path, struct layout *out)
{
    json_t *root = read_json(path);
    const json_t *list = json_object_get(root, "partitions");
    size_t n = list ? json_array_size(java_json_array(list, reassign_die)) : 0;
    *out = (struct layout){.v = arena_zalloc(a, n, sizeof *out->v)};
    for (size_t i = 0; i < n; i++) {
        const json_t *p = json_array_get(list, i), *dirs;
        struct placed *to = &out->v[out->n++];
        to->tp.topic =
            arena_slice_dup(a, java_json_string(java_json_field(p, "topic", reassign_die), reassign_die));
        to->tp.part = java_json_int(java_json_field(p, "partition", reassign_die), reassign_die);
        read_replicas(a, java_json_field(p, "replicas", reassign_die), to);
        dirs = json_object_get(p, "log_dirs");
        if (dirs) read_dirs(a, dirs, to, out);
    }
    if (out->dirs_n) qsort(out->dirs, (size_t)out->dirs_n, sizeof *out->dirs, dir_cmp);
    json_decref(root);
}

void layout_read_topics(struct arena *a, const char *path, struct slice **out, int32_t *n)
{
    json_t *root = read_json(path);
    const json_t *list = json_object_get(root, "topics");
    size_t size = list ? json_array_size(java_json_array(list, reassign_die)) : 0;
    *out = arena_zalloc(a, size, sizeof **out);
    *n = 0;
    for (size_t i = 0; i < size; i++) {
        const json_t *name = java_json_field(json_array_get(list, i), "topic", reassign_die);
        struct slice topic = arena_slice_dup(a, java_json_string(name, reassign_die));
        for (int32_t k = 0; k < *n; k++)
            if (slice_eq((*out)[k], topic))
                reassign_die(JAVA_COMMAND_EXCEPTION,
                             arena_printf(a, "List of topics to reassign contains duplicate entries: [%.*s]",
                                          TEXT(topic)));
        (*out)[(*n)++] = topic;
    }
    json_decref(root);
}

void layout_parse_brokers(const char *list, struct id_set *out)
{
    char *text = xstrdup(list), *rest = text, why[160];
    for (char *item; (item = strsep(&rest, ",")) != NULL;) {
        int64_t id;
        if (!parse_i64(item, &id) || id < INT32_MIN || id > INT32_MAX) {
            snprintf(why, sizeof why, "For input string: \"%.100s\"", item);
            reassign_die("java.lang.NumberFormatException", why);
        }
        snprintf(why, sizeof why, "Broker list contains duplicate entries: [%d]", (int)id);
        if (id_set_has(out, (int32_t)id)) reassign_die(JAVA_COMMAND_EXCEPTION, why);
        id_set_add(out, (int32_t)id);
    }
    free(text);
}

/* ---- checking ---- */
void layout_sort(struct layout *p)
{
    if (p->n) qsort(p->v, (size_t)p->n, sizeof *p->v, topic_part_cmp);
}

const struct placed *layout_find(const struct layout *p, struct topic_part tp)
{
    return p->n ? bsearch(&tp, p->v, (size_t)p->n, sizeof *p->v, topic_part_cmp) : NULL;
}

/* Adds to b which brokers are there twice. */
static bool tell_doubles(const struct placed *p, struct strbuf *b)
{
    struct id_set once = {0}, twice = {0};
    for (int32_t i = 0; i < p->replicas_n; i++)
        id_set_add(id_set_has(&once, p->replicas[i]) ? &twice : &once, p->replicas[i]);
    id_set_sort(&twice);
    bool any = twice.n > 0;
    if (any)
        strbuf_printf(b, "%s%.*s-%d contains multiple entries for ", b->n ? ". " : "", TEXT(p->tp.topic),
                      p->tp.part);
    for (int32_t i = 0; i < twice.n; i++) strbuf_printf(b, "%s%d", i ? "," : "", twice.v[i]);
    free(once.v);
    free(twice.v);
    return any;
}

void layout_check(struct layout *p)
{
    struct strbuf b, why;
    bool doubles = false;
    strbuf_init(&b);
    strbuf_init(&why);
    if (!p->n) reassign_die(JAVA_COMMAND_EXCEPTION, "Partition reassignment list cannot be empty");
    for (int32_t i = 0; i < p->n; i++) {
        if (!p->v[i].replicas_n)
            reassign_die(JAVA_COMMAND_EXCEPTION, "Partition replica list cannot be empty");
        doubles |= tell_doubles(&p->v[i], &b);
    }
    layout_sort(p);
    for (int32_t i = 1; i < p->n; i++)
        if (!topic_part_cmp(&p->v[i - 1], &p->v[i]) && (i < 2 || topic_part_cmp(&p->v[i - 2], &p->v[i])))
            strbuf_printf(&why, "%s%.*s-%d",
                          why.n ? "," : "Partition reassignment contains duplicate topic partitions: ",
                          TEXT(p->v[i].tp.topic), p->v[i].tp.part);
    if (why.n) reassign_die(JAVA_COMMAND_EXCEPTION, strbuf_cstr(&why));
    strbuf_printf(&why, "Partition replica lists may not contain duplicate entries: %s", strbuf_cstr(&b));
    if (doubles) reassign_die(JAVA_COMMAND_EXCEPTION, strbuf_cstr(&why));
    strbuf_fini(&b);
    strbuf_fini(&why);
}

/* ---- writing ---- */
static struct slice dir_of(const struct layout *p, struct topic_part tp, int32_t broker)
{
    const struct placed_dir key = {.tp = tp, .broker = broker};
    const struct placed_dir *d =
        p->dirs_n ? bsearch(&key, p->dirs, (size_t)p->dirs_n, sizeof *d, dir_cmp) : NULL;
    return d ? d->dir : slice_cstr(ANY);
}

void layout_print(const struct layout *p)
{
    struct strbuf b;
    strbuf_init(&b);
    strbuf_add_cstr(&b, "{\"version\":1,\"partitions\":[");
    if (p->dirs_n) qsort(p->dirs, (size_t)p->dirs_n, sizeof *p->dirs, dir_cmp);
    for (int32_t i = 0; i < p->n; i++) {
        const struct placed *x = &p->v[i];
        strbuf_add_cstr(&b, i ? ",{\"topic\":" : "{\"topic\":");
        strbuf_add_json(&b, x->tp.topic);
        strbuf_printf(&b, ",\"partition\":%d,\"replicas\":[", x->tp.part);
        for (int32_t k = 0; k < x->replicas_n; k++) strbuf_printf(&b, "%s%d", k ? "," : "", x->replicas[k]);
        strbuf_add_cstr(&b, "],\"log_dirs\":[");
        for (int32_t k = 0; k < x->replicas_n; k++) {
            if (k) strbuf_add_char(&b, ',');
            strbuf_add_json(&b, dir_of(p, x->tp, x->replicas[k]));
        }
        strbuf_add_cstr(&b, "]}");
    }
    printf("%s]}", strbuf_cstr(&b));
    strbuf_fini(&b);
}
