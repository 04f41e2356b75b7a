#include "watchers/lag_int.h"
#include "base/url.h"
#include "groups/share_state.h"
#include "groups/streams_state.h"
#include "os/blocking.h"
#include "os/child.h"
#include "connections/rk_tool.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define EVERY_MS 10000
#define PAGE_BYTES_MAX (64 << 20)
extern char **environ;

static bool is_other_type(int rc)
{
    return rc == ERR_GROUP_ID_NOT_FOUND || rc == ERR_UNSUPPORTED_VERSION;
}

/* The command that describes a group of this one's type, or `otherwise` if the cluster does not say. */
static const char *group_tool(const struct cli_option *options, struct slice group, const char *otherwise)
{
    struct admin a;
    struct group_state share;
    struct streams_state streams;
    const char *tool = "share-groups";
    int rc = admin_open(&a, options, cli_bootstrap(options), NULL);
    a.c.timeout_ms = EVERY_MS;
    if (rc == 0) rc = share_state_get(&a, group, &share);
    if (is_other_type(rc)) {
        rc = streams_state_get(&a, group, false, &streams);
        tool = "streams-groups";
    }
    admin_close(&a);
    if (is_other_type(rc)) return "consumer-groups";
    return rc ? otherwise : tool;
}

/* Collects the output of `moldau TOOL --describe`. */
static int describe(const struct cli_option *options, const char *tool, const char *group, struct strbuf *out)
{
    const char *server = cli_bootstrap(options), *config = cli_value(options, "command-config");
    char *argv[] = {"/proc/self/exe",
                    (char *)(uintptr_t)tool,
                    "--bootstrap-server",
                    (char *)(uintptr_t)server,
                    "--describe",
                    "--group",
                    (char *)(uintptr_t)group,
                    config ? "--command-config" : NULL,
                    (char *)(uintptr_t)config,
                    NULL};
    struct os_child c;
    char buf[4096];
    int rc = os_child_start(&c, argv, environ, true);
    if (rc) return rc;
    os_child_close_input(&c);
    for (ssize_t n; (n = os_child_read(&c, buf, sizeof buf)) != 0;) {
        if (n == ERR_BUSY) os_event_wait_two(c.out_fd, c.out_fd, -1);
        else if (n < 0) break;
        else strbuf_add(out, buf, (size_t)n);
    }
    return os_child_ended(&c);
}

int lag_record(const struct cli_option *options, const char *group)
{
    char path[512], stamp[32];
    snprintf(path, sizeof path, "%s_consumer_group_offset.log", group);
    for (char *p = path; (p = strchr(p, '/')) != NULL;)
        *p = '_'; /* a group may be called so, a file may not */
    int64_t every = tool_number(options, "seconds", EVERY_MS / 1000, 1, 86400) * 1000;
    const char *tool = "consumer-groups";
    rk_catch_signals();
    while (!rk_signal) {
        tool = group_tool(options, slice_cstr(group), tool);
        if (rk_signal) break;
        struct strbuf text;
        time_t now = (time_t)(os_now_wall_ms() / 1000);
        struct tm tm;
        strbuf_init(&text);
        localtime_r(&now, &tm);
        strftime(stamp, sizeof stamp, "%Y-%m-%d %H:%M:%S", &tm);
        describe(options, tool, group, &text); /* a failure stands in the file, or on our error stream */
        FILE *f = fopen(path, "a");
        if (!f || fprintf(f, "%s\n%s\n", stamp, strbuf_cstr(&text)) < 0 || fclose(f)) {
            fprintf(stderr, "moldau lag: %s cannot be written: %s\n", path, os_why());
            strbuf_fini(&text);
            return 1;
        }
        strbuf_fini(&text);
        int64_t until = os_now_mono_ms() + every;
        while (!rk_signal && os_now_mono_ms() < until) os_sleep_ms(min_i64(until - os_now_mono_ms(), 100));
    }
    return 0;
}

int lag_get_page(const char *where, struct strbuf *out, struct strbuf *why)
{
    const struct url u = url_split(slice_cstr(where));
    char *name = xstrndup(u.host.p, u.host.n);
    int32_t port = u.port.p ? url_port(&u) : 80;
    if (u.scheme.p && !url_has_scheme(where, "http")) port = -1;
    struct strbuf ask;
    char buf[16384];
    strbuf_init(&ask);
    strbuf_printf(&ask, "GET %s HTTP/1.0\r\nHost: %.*s\r\n\r\n",
                  u.rest.n ? (const char *)u.rest.p : "/metrics", (int)u.server.n, (const char *)u.server.p);
    int fd = port > 0 ? os_connect_wait(name, (uint16_t)port, 10000) : ERR_IO, rc = fd < 0 ? fd : 0;
    if (rc == 0) rc = os_send_wait(fd, ask.s, ask.n, 10000);
    for (ssize_t got = 1; rc == 0 && got && out->n < PAGE_BYTES_MAX;) {
        got = os_recv_some_wait(fd, buf, sizeof buf, 10000);
        if (got < 0) rc = (int)got;
        else strbuf_add(out, buf, (size_t)got);
    }
    if (fd >= 0) os_close_wait(fd);
    if (rc) strbuf_printf(why, "%s does not respond: %s", where, os_why());
    else if (!strstr(strbuf_cstr(out), " 200 ")) {
        strbuf_printf(why, "%s has no such page", where);
        rc = ERR_NOENT;
    }
    free(name);
    strbuf_fini(&ask);
    return rc;
}
