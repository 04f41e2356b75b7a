/* Finds the topics that a restore has locked: those that are being imported, but not by a mirror. The cluster
 * does not know whether the restore still runs, so they get a note. */
#include "doctor/doctor_int.h"
#include "mirroring/mirror_int.h"
#include "base/topic_name.h"

#include <stdlib.h>

#define NOTE_TOPICS_MAX 20

static int name_order(const void *a, const void *b)
{
    return slice_cmp(*(const struct slice *)a, *(const struct slice *)b);
}

static int imports_describe(struct admin *a, bool origins, struct kp_describe_mirrors_response *out)
{
    const struct kp_describe_mirrors_request q = {.with_origins = origins};
    int rc = admin_call(a, KP_API_DESCRIBE_MIRRORS, -1, &q, out);
    return rc ? rc : err_of_kafka(out->error_code);
}

/* Removes the mirrors' topics from the sorted names, and returns how many are left. */
static int32_t mirrored_remove(struct arena *a, const struct kp_describe_mirrors_response *r,
                               struct slice *names, int32_t n)
{
    bool *mirrored = arena_zalloc(a, (size_t)n, sizeof *mirrored);
    int32_t kept = 0;
    for (int32_t i = 0; i < r->mirrors_n; i++)
        for (int32_t k = 0; k < r->mirrors[i].copies_n; k++) {
            const struct slice *at =
                bsearch(&r->mirrors[i].copies[k].name, names, (size_t)n, sizeof *names, name_order);
            if (at) mirrored[at - names] = true;
        }
    for (int32_t i = 0; i < n; i++)
        if (!mirrored[i]) names[kept++] = names[i];
    return kept;
}

/* --topic takes a regular expression, in which a dot would match other topics too. */
static void pattern_add(struct strbuf *out, struct slice topic)
{
    for (size_t i = 0; i < topic.n; i++) {
        if (topic.p[i] == '.') strbuf_add_char(out, '\\');
        strbuf_add_char(out, (char)topic.p[i]);
    }
}

static void restore_note(const struct exam *x, const struct slice *topics, int32_t n, struct strbuf *out)
{
    strbuf_printf(out, "A restore has not finished, so %d topic%s can neither be read nor written (", n,
                  n == 1 ? "" : "s");
    for (int32_t i = 0; i < n; i++) strbuf_printf(out, "%s%.*s", i ? ", " : "", MIRROR_TEXT(topics[i]));
    strbuf_printf(out,
                  "): unless it is still running, repeat the same moldau restore --execute to finish it, "
                  "with the --point of the first attempt if the backup has a newer one, or abandon it with "
                  "`moldau topics --bootstrap-server %s --delete --topic '",
                  x->bootstrap);
    for (int32_t i = 0; i < n; i++) {
        if (i) strbuf_add_char(out, '|');
        pattern_add(out, topics[i]);
    }
    strbuf_add_cstr(out, "'`.\n");
}

int32_t doctor_restores(struct admin *a, const struct exam *x, struct findings *out)
{
    struct kp_describe_mirrors_response before, r, after;
    int32_t n = 0;
    /* A response has either mirrors or origins, and a mirror may begin or end in between. */
    int rc = imports_describe(a, false, &before);
    if (rc == 0) rc = imports_describe(a, true, &r);
    if (rc == 0) rc = imports_describe(a, false, &after);
    findings_described(out, EXAM_RESTORES, rc);
    if (rc) return 0;
    struct slice *locked = arena_zalloc(&a->c.arena, (size_t)r.origins_n + 1, sizeof *locked);
    for (int32_t i = 0; i < r.origins_n; i++) {
        struct slice name = r.origins[i].name;
        if (r.origins[i].own_epoch >= 0) continue;                    /* its import has finished */
        if (topic_name_check(name, &a->why) == 0) locked[n++] = name; /* it goes into a command to paste */
    }
    qsort(locked, (size_t)n, sizeof *locked, name_order);
    n = mirrored_remove(&a->c.arena, &before, locked, n);
    n = mirrored_remove(&a->c.arena, &after, locked, n);
    for (int32_t i = 0; i < n; i += NOTE_TOPICS_MAX)
        restore_note(x, locked + i, (int32_t)min_i64(n - i, NOTE_TOPICS_MAX), &out->notes);
    return n;
}
