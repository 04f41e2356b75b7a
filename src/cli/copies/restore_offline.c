/* A restore into a log directory runs the broker itself, so that there is one writer of these files. The
 * broker gets the node's own settings, except that its only listener for clients is on the loopback address
 * and accepts one random password. */
#include "copies/restore.h"
#include "base/text.h"
#include "os/blocking.h"
#include "os/exec.h"

#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#define LISTENER "MOLDAU_RESTORE"
#define LOGIN                                                                                                \
    "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"moldau-restore\" "          \
    "password=\"%s\""
#define PLAIN_MAP "PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL"
#define START_MS_MAX 600000
#define POLL_MS 20
#define LOG_BYTES_MAX ((size_t)64 << 20)

static const char *setting(const struct properties *p, const char *name, const char *otherwise)
{
    const char *value = properties_get(p, name);
    return value && *value ? value : otherwise;
}

static bool list_has(const char *list, struct slice name)
{
    struct slice rest = slice_cstr(list), item;
    while (text_take_name(&rest, &item))
        if (slice_eq(item, name)) return true;
    return false;
}

/* Keeps the controller's listeners, because the quorum has stored their addresses. */
static void listeners_set(struct properties *p, const char *name, const char *address, struct arena *a)
{
    struct slice rest = slice_cstr(setting(p, name, "")), one;
    const char *all = arena_printf(a, LISTENER "://%s", address);
    while (text_take_name(&rest, &one)) {
        struct slice label = one;
        if (list_has(setting(p, "controller.listener.names", ""), text_take_until(&label, ':')))
            all = arena_printf(a, "%s,%.*s", all, SLICE_ARGS(one));
    }
    properties_set(p, name, all);
}

static void settings_change(struct properties *p, const char *address, const char *password, struct arena *a)
{
    const char *map = PLAIN_MAP, *users = setting(p, "super.users", NULL);
    struct slice controllers = slice_cstr(setting(p, "controller.listener.names", "")), one;
    while (text_take_name(&controllers, &one))
        map = arena_printf(a, "%s,%.*s:PLAINTEXT", map, SLICE_ARGS(one));
    listeners_set(p, "listeners", address, a);
    listeners_set(p, "advertised.listeners", address, a);
    properties_set(
        p, "listener.security.protocol.map",
        arena_printf(a, "%s," LISTENER ":SASL_PLAINTEXT", setting(p, "listener.security.protocol.map", map)));
    properties_set(p, "inter.broker.listener.name", LISTENER);
    properties_set(p, "sasl.mechanism.inter.broker.protocol", "PLAIN");
    properties_set(p, "listener.name.moldau_restore.sasl.enabled.mechanisms", "PLAIN");
    properties_set(p, "listener.name.moldau_restore.plain.sasl.jaas.config",
                   arena_printf(a, LOGIN " user_moldau-restore=\"%s\";", password, password));
    properties_set(p, "super.users",
                   arena_printf(a, "%s%sUser:moldau-restore", users ? users : "", users ? ";" : ""));
    properties_set(p, "moldau.log.level", "INFO");
}

static void property_add(struct strbuf *out, const char *text, bool is_name)
{
    for (const char *c = text; *c; c++)
        if ((uint8_t)*c < ' ') strbuf_printf(out, "\\u%04x", *c);
        else strbuf_printf(out, "%s%c", *c == '\\' || (is_name && strchr(" =:#!", *c)) ? "\\" : "", *c);
}

static int files_write(struct restore_broker *b, const char *config, const char *copy, struct arena *a,
                       struct strbuf *why)
{
    static const char *const dropped[] = {"security.inter.broker.protocol", "moldau.metrics.listener",
                                          "early.start.listeners"};
    struct properties p = {0};
    struct strbuf text = {0};
    uint64_t random[2];
    os_entropy(NULL, random, sizeof random);
    const char *password =
        arena_printf(a, "%016llx%016llx", (unsigned long long)random[0], (unsigned long long)random[1]);
    int rc = properties_raw_file(&p, config, why);
    properties_trim(&p);
    const char *roles = setting(&p, "process.roles", "broker,controller");
    if (rc == 0 && (!strstr(roles, "broker") || !strstr(roles, "controller") ||
                    strchr(setting(&p, "controller.quorum.voters", ""), ',') ||
                    strchr(setting(&p, "controller.quorum.bootstrap.servers", ""), ','))) {
        strbuf_printf(why,
                      "%s is one node of a larger cluster. Start that cluster, and restore into it with "
                      "--bootstrap-server",
                      config);
        rc = ERR_INVALID_CONFIG;
    }
    settings_change(&p, b->bootstrap, password, a);
    for (int i = 0; i < p.n; i++) {
        bool kept = true;
        for (size_t k = 0; k < NELEMS(dropped); k++) kept &= strcmp(p.names[i], dropped[k]) != 0;
        if (!kept) continue;
        property_add(&text, p.names[i], true);
        strbuf_add_char(&text, '=');
        property_add(&text, p.values[i], false);
        strbuf_add_char(&text, '\n');
    }
    const char *login = arena_printf(
        a, "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=" LOGIN ";\n", password);
    if (rc == 0 && ((rc = os_write_file_over(NULL, copy, text.s, text.n)) != 0 ||
                    (rc = os_write_file_over(NULL, b->client_config, login, strlen(login))) != 0))
        strbuf_printf(why, "cannot write to %s: %s", b->folder, os_why());
    strbuf_fini(&text);
    properties_free(&p);
    return rc;
}

static void log_read(const struct restore_broker *b, struct strbuf *out)
{
    char path[4200];
    snprintf(path, sizeof path, "%s/log", b->folder);
    strbuf_reset(out);
    if (os_read_file(NULL, path, LOG_BYTES_MAX, out)) strbuf_reset(out);
}

static int broker_failed(const struct restore_broker *b, const char *what, struct strbuf *why)
{
    struct strbuf log = {0};
    log_read(b, &log);
    while (log.n && log.s[log.n - 1] == '\n') log.s[--log.n] = 0;
    const char *line = strrchr(strbuf_cstr(&log), '\n');
    if (why) strbuf_printf(why, "the broker %s: %s", what, line ? line + 1 : strbuf_cstr(&log));
    strbuf_fini(&log);
    return ERR_IO;
}

static int ready_await(struct restore_broker *b, struct strbuf *why)
{
    struct strbuf log = {0};
    bool ready = false, ended = false;
    for (int64_t deadline_ms = os_now_mono_ms() + START_MS_MAX;
         !ready && !ended && os_now_mono_ms() < deadline_ms;) {
        ended = poll(&(struct pollfd){.fd = b->child.pid_fd, .events = POLLIN}, 1, POLL_MS) > 0;
        log_read(b, &log);
        ready = strstr(strbuf_cstr(&log), " is ready: ") != NULL;
    }
    strbuf_fini(&log);
    return ready ? 0 : broker_failed(b, "cannot start on this directory", why);
}

int restore_broker_start(struct restore_broker *b, const char *config, struct strbuf *why)
{
    struct arena a = {0};
    const char *temp = getenv("TMPDIR");
    char *server = os_find_beside("moldau", why),
         *folder = arena_printf(&a, "%s/moldau-restore-XXXXXX", temp && *temp ? temp : "/tmp");
    int rc = !server ? ERR_NOENT : mkdtemp(folder) ? 0 : ERR_IO;
    if (server) strbuf_reset(why);
    if (rc == ERR_IO) strbuf_printf(why, "cannot create %s: %s", folder, os_why());
    if (rc == 0) {
        char *copy = arena_printf(&a, "%s/server.properties", folder);
        b->folder = xstrdup(folder);
        b->client_config = xstrdup(arena_printf(&a, "%s/client.properties", folder));
        snprintf(b->bootstrap, sizeof b->bootstrap, "127.0.0.1:%u", os_free_port());
        rc = files_write(b, config, copy, &a, why);
        if (rc == 0 && (rc = os_child_start_bound(&b->child, (char *[]){server, "server", copy, NULL},
                                                  arena_printf(&a, "%s/log", folder))) != 0)
            strbuf_printf(why, "cannot start %s: %s", server, os_why());
        b->running = rc == 0;
        if (rc == 0) rc = ready_await(b, why);
        (void)!os_unlink(NULL, copy); /* it may hold the node's secrets */
    }
    free(server);
    arena_fini(&a);
    return rc;
}

int restore_broker_stop(struct restore_broker *b, struct strbuf *why)
{
    int rc = 0;
    if (b->running) {
        os_child_signal(&b->child, SIGTERM);
        if (os_child_ended(&b->child)) rc = broker_failed(b, "did not stop cleanly", why);
    }
    if (b->folder) (void)!os_remove_tree(NULL, b->folder);
    free(b->folder);
    free(b->client_config);
    *b = (struct restore_broker){0};
    return rc;
}
