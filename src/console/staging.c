/* Files on their way to an upload. The page sends a file in pieces, and then names it in the preview and in
 * the upload, so that both read all of it as moldau records would. Everything here runs on the loop. */
#include "console/staging.h"
#include "base/base64.h"
#include "records/upload.h"

#include <stdlib.h>

#define FILES_MAX 16
#define IDLE_MS (15 * 60 * INT64_C(1000))

static void file_free(struct staged_file *f)
{
    list_remove(&f->link);
    strbuf_fini(&f->bytes);
    free(f);
}

void staging_expire(struct console *c, bool all)
{
    int64_t now_ms = os_mono_ms(c->shard.os);
    LIST_FOREACH(it, &c->staged)
    {
        struct staged_file *f = LIST_ENTRY(it, struct staged_file, link);
        if (!f->borrowers_n && (all || f->dropped || now_ms - f->used_ms > IDLE_MS)) file_free(f);
    }
}

static struct staged_file *file_find(struct ask *a)
{
    const char *id = ask_text(a, "staged", "");
    LIST_FOREACH(it, &a->console->staged)
    {
        struct staged_file *f = LIST_ENTRY(it, struct staged_file, link);
        if (f->dropped || strcmp(f->id, id) != 0 || strcmp(f->owner, a->person.name) != 0) continue;
        f->used_ms = os_mono_ms(a->console->shard.os);
        return f;
    }
    ask_fail(a, 410, "the console no longer has this file");
    return NULL;
}

/* The announced size only reserves room. Memory is taken as the pieces arrive. */
static void file_begin(struct ask *a)
{
    int64_t size = ask_number(a, "size", 0, 0, UPLOAD_BYTES_MAX), reserved = 0;
    int files_n = 0;
    staging_expire(a->console, false);
    LIST_FOREACH(it, &a->console->staged)
    {
        reserved += LIST_ENTRY(it, struct staged_file, link)->size;
        files_n++;
    }
    if (files_n >= FILES_MAX || reserved + size > UPLOAD_BYTES_MAX)
        ask_fail(a, 503, "the console is holding other uploads; try again when they have finished");
    if (a->status) return;

    struct staged_file *f = xcalloc(1, sizeof *f);
    struct uuid id;
    os_entropy(a->console->shard.os, &id, sizeof id);
    uuid_format(id, f->id);
    memcpy(f->owner, a->person.name, sizeof f->owner);
    f->size = size;
    f->used_ms = os_mono_ms(a->console->shard.os);
    list_push_back(&a->console->staged, &f->link);
    ask_put(a, "{s:s}", "staged", f->id);
}

static void file_append(struct ask *a)
{
    struct staged_file *f = file_find(a);
    struct strbuf piece = {0};
    if (!f) return;
    if (ask_number(a, "at", -1, 0, f->size) != (int64_t)f->bytes.n ||
        !base64_read(slice_cstr(ask_required(a, "piece")), &piece) ||
        (int64_t)(f->bytes.n + piece.n) > f->size)
        ask_fail(a, 400, "this is not the next piece of the file");
    else if (piece.n && !a->status) strbuf_add_slice(&f->bytes, strbuf_slice(&piece));
    strbuf_fini(&piece);
}

static void file_watch(struct ask *a)
{
    struct staged_file *f = file_find(a);
    if (f) ask_put(a, "{s:o}", "written", json_of_count(atomic_load(&f->written)));
}

static void file_drop(struct ask *a)
{
    struct staged_file *f = file_find(a);
    if (f) atomic_store(&f->dropped, true);
    staging_expire(a->console, false);
}

void staging_run(struct ask *a)
{
    static const struct ask_action actions[] = {{"begin", ROLE_WORK, file_begin},
                                                {"append", ROLE_WORK, file_append},
                                                {"watch", ROLE_WORK, file_watch},
                                                {"drop", ROLE_WORK, file_drop},
                                                {0}};
    ask_dispatch(a, actions, ask_text(a, "topic", ""));
}

void staging_lend(struct ask *a)
{
    struct staged_file *f = json_object_get(a->body, "staged") ? file_find(a) : NULL;
    if (f && (int64_t)f->bytes.n < f->size) ask_fail(a, 400, "the file has not arrived in full");
    if (!f || a->status) return;
    f->borrowers_n++;
    a->staged = f;
}

void staging_return(struct ask *a)
{
    if (!a->staged) return;
    a->staged->borrowers_n--;
    a->staged->used_ms = os_mono_ms(a->console->shard.os);
    staging_expire(a->console, false);
}
