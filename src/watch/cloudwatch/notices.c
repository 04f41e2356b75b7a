/* The notifications that alarms have yet to deliver, in one queue for each alarm and URL.
 *
 * They are stored in the same write as the state that they report, since a restarted alarm does not report
 * that state again. One is removed only after its delivery, so a stop in between repeats it.
 *
 * A stored queue is {"alarm", "url", "messages"}. It lacks the URL if that comes from the services file. */
#include "base/grow.h"
#include "cloudwatch/cloudwatch_int.h"

#include <stdlib.h>

#define STORED_BYTES_MAX (32 << 20) /* keeps the alarms' file readable */

struct notice {
    char *alarm, *url;
    bool from_file;
    struct post *post;
};

static void notice_ended(void *cloudwatch)
{
    alarms_save(cloudwatch, NULL);
}

/* A queue outlives its alarm, so what an alarm has reported arrives even if it is deleted. */
static struct post *notice_post(const struct cloud_alarm *a, const char *url)
{
    struct cloudwatch *c = a->cloudwatch;
    struct strbuf why = {0};
    for (int i = 0; i < c->notices_n; i++)
        if (strcmp(c->notices[i].url, url) == 0 && strcmp(c->notices[i].alarm, a->conf.name) == 0)
            return c->notices[i].post;
    if (!c->posts && post_setup(&why)) {
        logline(LOG_ERROR, a->conf.name, "cannot send notifications: %s", strbuf_cstr(&why));
        strbuf_fini(&why);
        return NULL;
    }
    c->posts = true;
    c->notices = grown(c->notices, c->notices_n, &c->notices_cap, sizeof *c->notices);
    struct notice *n = &c->notices[c->notices_n++];
    *n = (struct notice){.alarm = xstrdup(a->conf.name), .url = xstrdup(url), .from_file = a->from_file};
    n->post = post_new(c->shard, n->url);
    post_watch(n->post, notice_ended, c);
    return n->post;
}

void notices_add(const struct cloud_alarm *a, const char *url, char *json_take)
{
    struct post *p = notice_post(a, url);
    if (p) post_add(p, json_take);
    else free(json_take);
}

/* Returns NULL if the alarm no longer posts there. Otherwise a mistyped URL would be retried forever. */
static const char *stored_url(const struct cloud_alarm *a, const json_t *stored)
{
    const char *url = wire_text(stored, "url");
    if (!a) return NULL;
    if (a->from_file) return url ? NULL : a->conf.url;
    return url && cloud_alarm_has_action(a, url) && cloud_target_is_allowed(a->cloudwatch, url) ? url : NULL;
}

static void stored_resume(struct cloudwatch *c, const json_t *stored)
{
    const char *name = wire_text(stored, "alarm");
    const struct cloud_alarm *a = cloud_alarm_find(c, name);
    const json_t *messages = json_object_get(stored, "messages");
    const char *url = stored_url(a, stored);
    if (!url) {
        logline(LOG_ERROR, name ? name : "cloudwatch",
                "dropped %zu stored notifications: the alarm or its URL was removed, or is not in "
                "--alarm-targets",
                json_array_size(messages));
        return;
    }
    for (size_t i = 0; i < json_array_size(messages); i++) {
        const char *text = json_string_value(json_array_get(messages, i));
        if (text) notices_add(a, url, xstrdup(text));
    }
}

void notices_resume(struct cloudwatch *c)
{
    json_t *all = c->stored_notices;
    c->stored_notices = NULL;
    for (size_t i = 0; i < json_array_size(all); i++) stored_resume(c, json_array_get(all, i));
    if (all) alarms_save(c, NULL);
    json_decref(all);
}

json_t *notices_document(const struct cloudwatch *c)
{
    if (c->stored_notices) return json_incref(c->stored_notices);
    json_t *all = json_array();
    size_t bytes = 0;
    for (const struct notice *n = c->notices; n && n < c->notices + c->notices_n; n++) {
        json_t *messages = json_array();
        const char *text;
        for (int i = 0; (text = post_waiting(n->post, i)) && (bytes += strlen(text)) <= STORED_BYTES_MAX; i++)
            json_array_append_new(messages, json_string(text));
        if (json_array_size(messages))
            json_array_append_new(all, json_pack("{s:s, s:s*, s:O}", "alarm", n->alarm, "url",
                                                 n->from_file ? NULL : n->url, "messages", messages));
        json_decref(messages);
    }
    if (bytes > STORED_BYTES_MAX)
        logline(LOG_ERROR, "cloudwatch",
                "over %d MiB of notifications wait; the rest would not survive a restart",
                STORED_BYTES_MAX >> 20);
    if (json_array_size(all)) return all;
    json_decref(all);
    return NULL;
}

void notices_free(struct cloudwatch *c)
{
    for (int i = 0; i < c->notices_n; i++) post_free(c->notices[i].post);
    while (c->posts && post_under_way()) shard_turn(c->shard, os_mono_ns(c->shard->os) + 1000000);
    for (int i = 0; i < c->notices_n; i++) {
        free(c->notices[i].alarm);
        free(c->notices[i].url);
    }
    free(c->notices);
    json_decref(c->stored_notices);
}
