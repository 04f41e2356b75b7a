/* The audit log: one JSON object per line, in a file or else on standard error. The file is opened for each
 * entry, so it can be rotated at any time. Entries never contain records or passwords. */
#include "console/console_int.h"
#include "base/logline.h"
#include "os/blocking.h"
#include "os/whole.h"

#include <stdlib.h>

#define TAIL_BYTES (256 << 10)
#define TEXT_BYTES_MAX 16384

static int audit_append(const char *path, struct slice line, struct strbuf *why)
{
    int fd = os_open(NULL, path, OS_WRITE | OS_CREATE | OS_APPEND);
    int rc = fd < 0 ? fd : os_append_lines(fd, line);
    if (rc) strbuf_printf(why, "the audit log %s cannot be written: %s", path, os_why());
    if (fd >= 0) os_close(NULL, fd);
    return rc;
}

int audit_check(const struct setup *s, struct strbuf *why)
{
    return s->audit_log ? audit_append(s->audit_log, KP_EMPTY, why) : 0;
}

static bool audit_write(struct ask *a, const char *action, const char *outcome, const char *detail)
{
    const char *path = a->console->setup->audit_log;
    const char *fields[][2] = {{"user", a->person.name},
                               {"cluster", a->cluster ? a->cluster->setup->name : ""},
                               {"action", action},
                               {"outcome", outcome},
                               {"detail", detail}};
    struct strbuf line = {0}, why = {0};
    strbuf_printf(&line, "{\"time_ms\":%lld", (long long)os_now_wall_ms());
    for (size_t i = 0; i < NELEMS(fields); i++) {
        strbuf_printf(&line, ",\"%s\":", fields[i][0]);
        strbuf_add_json(&line, slice_of(fields[i][1], strnlen(fields[i][1], TEXT_BYTES_MAX)));
    }
    strbuf_add_cstr(&line, "}\n");
    int rc = path ? audit_append(path, strbuf_slice(&line), &why) : 0;
    if (rc) logline(LOG_ERROR, "console", "%s", strbuf_cstr(&why));
    if (rc || !path) os_write_stderr(line.s, line.n);
    strbuf_fini(&line);
    strbuf_fini(&why);
    return rc == 0;
}

bool audit_begin(struct ask *a, const char *action, const char *detail)
{
    if (!a->status && !audit_write(a, action, "started", detail))
        ask_fail(a, 503, "nothing was done, because the audit log cannot be written");
    return !a->status;
}

void audit_end(struct ask *a, const char *action, const char *detail)
{
    bool refused = a->status == 401 || a->status == 403 || a->is_locked_out;
    const char *outcome = !a->status ? "done" : refused ? "refused" : "failed";
    audit_write(a, action, outcome, a->status && !*detail ? strbuf_cstr(&a->why) : detail);
}

bool audit_change(struct ask *a, const char *command)
{
    if (!a->status) ask_put(a, "{s:o}", "command", json_of_text(slice_cstr(command)));
    return !ask_flag(a, "preview") && audit_begin(a, ask_text(a, "action", ""), command);
}

void audit_changed(struct ask *a, const char *name)
{
    audit_end(a, ask_text(a, "action", ""), a->status ? "" : name);
}

void audit_read(struct ask *a)
{
    const struct setup *s = a->console->setup;
    struct os_stat st;
    if (!s->audit_log || !person_is_auditor(&a->person, s)) {
        ask_fail(a, 403, "this needs the setting audit-log, and the role \"administer\" for all clusters");
        return;
    }
    char *text = arena_zalloc(&a->arena, TAIL_BYTES + 1, 1);
    int fd = os_open(NULL, s->audit_log, OS_READ);
    if (fd == ERR_NOENT) { /* it has been rotated */
        ask_put(a, "{s:[]}", "entries");
        return;
    }
    if (fd < 0 || os_fstat(NULL, fd, &st) ||
        os_pread(NULL, fd, text, TAIL_BYTES, max_i64(st.size - TAIL_BYTES, 0)) < 0)
        ask_fail(a, 500, "the audit log cannot be read: %s", os_why());
    if (fd >= 0) os_close(NULL, fd);
    json_t *entries = json_array();
    for (char *line; (line = strsep(&text, "\n"));) json_array_append_new(entries, json_loads(line, 0, NULL));
    ask_put(a, "{s:o}", "entries", entries);
}
