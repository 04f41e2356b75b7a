/* A request's arguments, its rights and its response. */
#include "console/console_int.h"
#include "base/text.h"
#include "base/topic_name.h"

#include <stdlib.h>

void ask_fail(struct ask *a, int status, const char *fmt, ...)
{
    va_list ap;
    if (a->status) return;
    a->status = status;
    strbuf_reset(&a->why);
    va_start(ap, fmt);
    strbuf_vprintf(&a->why, fmt, ap);
    va_end(ap);
}

bool ask_ok(struct ask *a, int rc)
{
    if (rc == 0 || a->status) return rc == 0;
    if (rc == ERR_UNKNOWN_TOPIC_OR_PARTITION || rc == ERR_NOENT) a->status = 404;
    else
        a->status =
            rc == ERR_FORMAT || rc == ERR_INVALID_REQUEST || rc == ERR_INVALID_TOPIC_EXCEPTION ? 400 : 502;
    return false;
}

const char *ask_text(struct ask *a, const char *name, const char *otherwise)
{
    json_t *v = json_object_get(a->body, name);
    if (json_is_integer(v)) return arena_printf(&a->arena, "%lld", json_integer_value(v));
    if (v && !json_is_null(v) && !json_is_string(v)) ask_fail(a, 400, "%s has the wrong type", name);
    return json_string_length(v) ? json_string_value(v) : otherwise;
}

const char *ask_required(struct ask *a, const char *name)
{
    const char *text = ask_text(a, name, "");
    if (!*text) ask_fail(a, 400, "%s is missing", name);
    return text;
}

const char *ask_new_name(struct ask *a, const char *name)
{
    if (ask_flag(a, "new") && *name && (*name == ' ' || name[strlen(name) - 1] == ' '))
        ask_fail(a, 400, "a name cannot begin or end with a space");
    return name;
}

int64_t ask_number(struct ask *a, const char *name, int64_t otherwise, int64_t min, int64_t max)
{
    const char *text = ask_text(a, name, NULL);
    int64_t n = otherwise;
    if (!text || (text_i64(slice_cstr(text), &n) && n >= min && n <= max)) return n;
    ask_fail(a, 400, "%s must be a whole number from %lld to %lld", name, (long long)min, (long long)max);
    return otherwise;
}

bool ask_flag(const struct ask *a, const char *name)
{
    return json_is_true(json_object_get(a->body, name));
}

enum role ask_role(const struct ask *a, const char *name)
{
    return person_role(&a->person, a->console->setup, a->cluster->setup, name);
}

bool ask_needs(struct ask *a, enum role role, const char *name)
{
    if (role > ROLE_SEE && (a->console->setup->read_only || a->cluster->setup->read_only))
        ask_fail(a, 403, "this cluster is read-only in the console");
    if (ask_role(a, name) < role)
        ask_fail(a, 403, "this needs the role \"%s\" for %.250s", role_name(role),
                 *name ? name : "the whole cluster");
    return !a->status;
}

void ask_dispatch(struct ask *a, const struct ask_action *actions, const char *name)
{
    const char *wanted = ask_text(a, "action", "");
    while (actions->name && strcmp(actions->name, wanted) != 0) actions++;
    if (!actions->name) ask_fail(a, 400, "there is no such action");
    else if (ask_needs(a, actions->role, name)) actions->run(a);
}

const char *ask_topic(struct ask *a, const char *topic, enum role role)
{
    if (!topic) topic = "";
    return !a->status && ask_ok(a, topic_name_check(slice_cstr(topic), &a->why)) && ask_needs(a, role, topic)
               ? topic
               : "";
}

json_t *json_of_text(struct slice s)
{
    struct strbuf printable = {0};
    json_t *v = s.p ? json_stringn((const char *)s.p, s.n) : json_null();
    if (v) return v;
    text_add_printable(&printable, s);
    v = json_string(strbuf_cstr(&printable));
    strbuf_fini(&printable);
    return v;
}

json_t *json_of_count(int64_t n)
{
    return n < 0 ? json_null() : json_integer(n);
}

void ask_put(struct ask *a, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    if (json_object_update_new(a->result, json_vpack_ex(NULL, 0, format, ap)))
        ask_fail(a, 500, "the response cannot be written as JSON");
    va_end(ap);
}

bool ask_abandoned(const struct ask *a)
{
    return atomic_load(&a->console->stopping) || web_gone(a->request);
}

static int dumped(const char *p, size_t n, void *out)
{
    strbuf_add(out, p, n);
    return 0;
}

static void response_write(struct ask *a, struct web_request *q)
{
    if (a->status) ask_put(a, "{s:o}", "error", json_of_text(strbuf_slice(&a->why)));
    q->content_type = "application/json";
    strbuf_add_cstr(&q->text, "{\"data\":");
    strbuf_add_slice(&q->text, a->data.n && !a->status ? strbuf_slice(&a->data) : slice_cstr("null"));
    if (json_object_size(a->result)) strbuf_add_char(&q->text, ',');
    json_dump_callback(a->result, dumped, &q->text, JSON_COMPACT | JSON_EMBED | JSON_REAL_PRECISION(6));
    strbuf_add_char(&q->text, '}');
}

void ask_reply(struct ask *a)
{
    struct web_request *q = a->request;
    if (a->status) q->status = a->status;
    if (!(a->call->flags & CALL_GET)) response_write(a, q);
    else if (a->status) strbuf_printf(&q->text, "Signing in failed: %s.\n", strbuf_cstr(&a->why));
    web_reply(q);
    json_decref(a->body);
    json_decref(a->result);
    strbuf_fini(&a->data);
    strbuf_fini(&a->why);
    arena_fini(&a->arena);
    free(a);
}
