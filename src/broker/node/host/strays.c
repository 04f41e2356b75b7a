#include "host/strays.h"
#include "base/text.h"
#include "ctl/ids.h"
#include "part/dir.h"

#include <stdio.h>
#include <stdlib.h>

struct strays {
    struct broker *b;
    const char *dir;
    char **names;
    int n;
};

/* A partition's directory ends in "-" and its number, written as moldau and Kafka write it. */
static bool is_partition(const char *name, size_t *topic_n, int32_t *index)
{
    const char *dash = strrchr(name, '-');
    int64_t n;
    if (!dash || dash == name || strspn(dash + 1, "0123456789") != strlen(dash + 1)) return false;
    if (!text_i64(slice_cstr(dash + 1), &n) || n > INT32_MAX) return false;
    *topic_n = (size_t)(dash - name);
    *index = (int32_t)n;
    return true;
}

bool stray_is_of_repair(const struct broker *b, const char *name)
{
    const char *dot = strrchr(name, '.');
    size_t topic_n;
    int32_t index;
    if (!dot) return false;
    char *partition = xstrndup(name, (size_t)(dot - name));
    const struct image_topic *t =
        is_partition(partition, &topic_n, &index) ? image_topic(&b->image, slice_of(name, topic_n)) : NULL;
    const struct image_part *p = t && index < t->parts_n ? &t->parts[index] : NULL;
    bool shared = p && p->replicas_n > 1 && ids_have(ids_of(p->replicas, p->replicas_n), b->node->id);
    char *old = shared ? part_dir_name_with(partition, strlen(partition), t->id, "stray") : NULL;
    bool same = old && strcmp(old, name) == 0;
    free(old);
    free(partition);
    return same;
}

static int look(void *arg, const char *name, bool is_dir)
{
    struct strays *x = arg;
    const struct broker *b = x->b;
    char path[4200];
    struct os_stat st;
    size_t topic_n;
    int32_t index;
    const char *ending = strrchr(name, '-');
    x->b->strays_n += is_dir && ending && strcmp(ending, "-stray") == 0 && !stray_is_of_repair(b, name);
    if (!is_dir || !is_partition(name, &topic_n, &index) || strcmp(name, "__cluster_metadata-0") == 0)
        return 0;
    const struct image_topic *t = image_topic(&b->image, slice_of(name, topic_n));
    const struct image_part *p = t && index < t->parts_n ? &t->parts[index] : NULL;
    if (p && ids_have(ids_of(p->replicas, p->replicas_n), b->node->id)) return 0;
    snprintf(path, sizeof path, "%s/%s/partition.metadata", x->dir, name);
    if (os_stat(b->shard->os, path, &st)) return 0; /* no broker made it */
    x->names = xrealloc(x->names, (size_t)(x->n + 1) * sizeof *x->names);
    x->names[x->n++] = xstrdup(name);
    return 0;
}

static void rename_all(struct strays *x)
{
    char path[4200];
    x->b->strays_n += x->n;
    for (int i = 0; i < x->n; i++) {
        snprintf(path, sizeof path, "%s/%s", x->dir, x->names[i]);
        if (part_dir_set_aside(x->b->shard->os, path,
                               "this partition was deleted or reassigned while the broker was down, or the "
                               "metadata has lost it"))
            logline(LOG_WARN, path,
                    "this partition is no longer assigned to this broker, and it cannot be renamed: %s",
                    os_why());
    }
}

void strays_set_aside(struct broker *zero)
{
    const struct node *node = zero->node;
    for (int i = 0; i < node->dirs_n; i++) {
        struct strays x = {.b = zero, .dir = node->dirs[i].path};
        if (!node->dirs[i].online) continue;
        if (os_list_dir(zero->shard->os, x.dir, look, &x))
            logline(LOG_WARN, x.dir, "cannot list it: %s", os_why());
        if (zero->image.by_name.n) rename_all(&x);
        else if (x.n) /* perhaps it is the metadata log that is missing */
            logline(LOG_WARN, x.dir,
                    "found %d partitions, including %s, but the metadata log has no topics; leaving them "
                    "unchanged",
                    x.n, x.names[0]);
        if (!zero->image.by_name.n) zero->orphans_n += x.n;
        for (int k = 0; k < x.n; k++) free(x.names[k]);
        free(x.names);
    }
}
