/* The scaler's files in the cluster's directory:
 *
 *   services/port, services/log   its port, kept across restarts, and its own log
 *   services/lag.db*              the history, the alarms, and the services' counts and policies
 *   logs/                         log groups: the consumers' output, and links to the brokers' logs
 *   env                           lines that end with MARK name the endpoints */
#include "up/up_scaler.h"
#include "base/text.h"
#include "os/blocking.h"
#include "os/exec.h"
#include "os/local.h"
#include "services/services.h"
#include "up/up_env.h"

#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define PORT 8000
#define RESTART_MS 1000
#define FILE_BYTES_MAX (1 << 20)
#define MARK "moldau up --services"
#define PROFILE "moldau"

void up_scaler_init(struct up_scaler *s, const struct cli_option *o)
{
    struct scale_conf conf;
    struct strbuf why = {0};
    *s = (struct up_scaler){.file = cli_value(o, "services")};
    if (!s->file) return;
    if (services_conf_read(&conf, s->file, &why)) tool_usage_error("%s", strbuf_cstr(&why));
    arena_init(&s->arena);
    s->identities = arena_zalloc(&s->arena, (size_t)conf.scalers_n + 1, sizeof *s->identities);
    for (const struct scale_one *x = conf.scalers; x < conf.scalers + conf.scalers_n; x++) {
        const char *identity = x->task.identity;
        if (identity && !cli_given(o, "msk"))
            tool_usage_error("%s:%d: the identity of the service %s requires --msk", s->file, x->line,
                             x->scaler.name);
        if (identity) s->identities[s->identities_n++] = arena_printf(&s->arena, "%s", identity);
    }
    services_conf_fini(&conf);
}

/* ---- files ---- */
static char *path_of(struct up_scaler *s, const char *name)
{
    return arena_printf(&s->arena, "%s/%s", s->home, name);
}
void up_scaler_forget(const char *home)
{
    up_env_update(home, MARK, "");
}
static void env_write(const struct up_scaler *s, const struct up_scaler_setup *setup)
{
    struct strbuf b = {0};
    if (!setup->region)
        strbuf_printf(&b,
                      UP_ENV_UNSET_KEYS
                      "export AWS_SHARED_CREDENTIALS_FILE='%s/credentials' AWS_PROFILE=" PROFILE "\n"
                      "export AWS_REGION=" UP_SCALER_REGION " AWS_DEFAULT_REGION=" UP_SCALER_REGION "\n",
                      s->home);
    up_env_add_services(&b, "localhost", s->port);
    strbuf_printf(&b, "export " SERVICES_BOOTSTRAP "='%s'\n", setup->client_servers);
    up_env_update(s->home, MARK, b.s);
    strbuf_fini(&b);
}
static void keys_write(struct up_scaler *s)
{
    struct os_stat st;
    char id[17], secret[41];
    if (os_stat(NULL, path_of(s, "credentials"), &st) == 0) return;
    up_random_text(id, 16, "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567");
    up_random_text(secret, 40, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789");
    up_put_text(s->home, "credentials",
                "[" PROFILE "]\naws_access_key_id = AKIA%s\naws_secret_access_key = %s\n"
                "arn = arn:aws:iam::123456789012:user/" PROFILE "\n",
                id, secret);
    explicit_bzero(secret, sizeof secret);
}
static void port_choose(struct up_scaler *s, bool any)
{
    struct strbuf text = {0};
    const char *path = path_of(s, "services/port");
    long port = os_read_file(NULL, path, 16, &text) ? 0 : text_leading_i64(strbuf_cstr(&text), 0);
    strbuf_fini(&text);
    if (port > 0 && port <= UINT16_MAX) s->port = (uint16_t)port;
    else s->port = any ? os_free_port() : PORT;
    if (!s->port) up_fail("a free port");
    up_check_port(
        s->port,
        arena_printf(&s->arena, "Stop the process that is using it, or write another port to %s.", path));
    up_put_text(s->home, "services/port", "%u\n", s->port);
}
/* A link for a node that does not exist yet is an empty log. */
static void logs_link(struct up_scaler *s, const struct up_scaler_setup *setup)
{
    const char *group = path_of(s, "logs/moldau/brokers");
    if (setup->nodes && os_mkdir_p(NULL, group)) up_fail(group);
    for (int i = 1; i <= setup->nodes_n; i++) {
        const char *link = arena_printf(&s->arena, "%s/node-%d.log", group, i);
        (void)!os_unlink(NULL, link);
        if (symlink(arena_printf(&s->arena, "%s/node-%d/log", setup->nodes, i), link)) up_fail(link);
    }
}

void up_scaler_open(struct up_scaler *s, const struct up_scaler_setup *setup)
{
    char self[4096];
    if (!s->file) return;
    if (s->argv[0]) snprintf(self, sizeof self, "%s", s->argv[0]); /* an upgrade may have replaced it */
    else if (os_self_path(self, sizeof self)) up_fail("this program's path");
    if (strpbrk(setup->home, "'\n") && !setup->region)
        tool_usage_error("--services cannot name a directory with a quote or a line break in its env file.");
    if (strpbrk(setup->client_servers, "'\n"))
        tool_usage_error("--bootstrap-server must be a list of host:port.");
    s->stopping = false;
    s->due_ms = 0;
    s->home = arena_printf(&s->arena, "%s", setup->home);
    s->log = path_of(s, "services/log");
    mode_t mask = umask(077); /* keys, and whatever consumers print */
    if (os_mkdir_p(NULL, path_of(s, "services")) || os_mkdir_p(NULL, path_of(s, "logs"))) up_fail(s->home);
    if (!s->port) port_choose(s, setup->free_port);
    if (!setup->region) keys_write(s);
    env_write(s, setup);
    logs_link(s, setup);
    umask(mask);
    setenv(SERVICES_BOOTSTRAP, setup->client_servers, 1);
    setenv(UP_CONSOLE_SERVICES, arena_printf(&s->arena, "http://localhost:%u", s->port), 1);
    setenv(UP_CONSOLE_KEYS, path_of(s, "credentials"), 1);
    if (setup->region) setenv("AWS_REGION", setup->region, 1);
    const char *const argv[] = {self,
                                "lag",
                                "--bootstrap-server",
                                setup->servers,
                                "--cluster",
                                setup->name,
                                "--listen",
                                arena_printf(&s->arena, "%s:%u", s->is_public ? "" : "localhost", s->port),
                                "--history",
                                path_of(s, "services/lag.db"),
                                "--credentials",
                                path_of(s, "credentials"),
                                "--services",
                                s->file,
                                "--logs",
                                path_of(s, "logs"),
                                setup->login ? "--command-config" : NULL,
                                setup->login};
    for (size_t i = 0; i < NELEMS(argv); i++)
        s->argv[i] = argv[i] ? arena_printf(&s->arena, "%s", argv[i]) : NULL;
}
void up_scaler_open_cluster(struct up_scaler *s, const struct up_cluster *c, bool free_port)
{
    struct strbuf servers = {0};
    struct os_stat st;
    char login[4200];
    snprintf(login, sizeof login, "%s/" UP_ADMIN, c->path);
    up_bootstrap(c, &servers);
    up_scaler_open(s, &(struct up_scaler_setup){.home = c->path,
                                                .name = "local",
                                                .servers = strbuf_cstr(&servers),
                                                .login = os_stat(NULL, login, &st) ? NULL : login,
                                                .client_servers = strbuf_cstr(&servers),
                                                .nodes = c->path,
                                                .nodes_n = c->nodes_n,
                                                .free_port = free_port});
    strbuf_fini(&servers);
}

/* ---- the process ---- */
static void scaler_start(struct up_scaler *s)
{
    char old[4300];
    snprintf(old, sizeof old, "%s.1", s->log);
    (void)!os_rename(NULL, s->log, old); /* the first start has none */
    if (os_child_start_bound(&s->child, s->argv, s->log)) up_fail(s->log);
    s->alive = true;
}
static void scaler_check_ready(struct up_scaler *s)
{
    struct strbuf text = {0};
    s->ready = os_read_file(NULL, s->log, FILE_BYTES_MAX, &text) == 0 &&
               strstr(strbuf_cstr(&text), "serving HTTP on port");
    strbuf_fini(&text);
    if (!s->ready) return;
    *s->failure = 0;
    printf("services: http://localhost:%u\n\n"
           "  cd '%s' && . ./env\n"
           "  aws ecs list-services\n\n"
           "Alarms and scaling are logged in %s.\n\n",
           s->port, s->home, s->log);
}
static void scaler_ended(struct up_scaler *s)
{
    char why[1024];
    int code = os_child_ended(&s->child);
    up_last_words(s->log, why);
    if (s->stopping) {
        if (code && s->ready)
            printf("The scaler exited with code %d when it was stopped; see %s.\n", code, s->log);
    } else if (s->ready) printf("The scaler exited with code %d; restarting it.\n", code);
    else if (strcmp(why, s->failure) != 0)
        printf("The services could not be started, and will be retried: %s\n", why);
    snprintf(s->failure, sizeof s->failure, "%s", why);
    s->alive = s->ready = false;
    s->due_ms = os_now_mono_ms() + RESTART_MS;
}
void up_scaler_tend(struct up_scaler *s)
{
    if (!s->file) return;
    if (s->alive && poll(&(struct pollfd){.fd = s->child.pid_fd, .events = POLLIN}, 1, 0) > 0)
        scaler_ended(s);
    else if (s->alive && !s->ready && !s->stopping) scaler_check_ready(s);
    else if (!s->alive && !s->stopping && os_now_mono_ms() >= s->due_ms) scaler_start(s);
    fflush(stdout);
}
void up_scaler_stop(struct up_scaler *s)
{
    if (s->alive && !s->stopping)
        printf("Waiting for the consumers to finish. %s names those that do not; a second signal ends the "
               "wait.\n",
               s->log);
    if (s->alive) os_child_signal(&s->child, SIGTERM);
    s->stopping = true;
    fflush(stdout);
}

int up_scaler_run(struct up_scaler *s, const struct cli_option *o)
{
    static const char *const clusters[] = {UP_MARK, UP_MSK_STATE};
    const char *servers = cli_value(o, "bootstrap-server");
    char home[4096];
    struct os_stat st;
    up_open_folder(cli_given(o, "dir") ? cli_value(o, "dir") : "services", home);
    for (size_t i = 0; i < NELEMS(clusters); i++)
        if (os_stat(NULL, arena_printf(&s->arena, "%s/%s", home, clusters[i]), &st) == 0)
            cli_die("%s contains a cluster; choose another directory with --dir.", home);
    up_scaler_open(s, &(struct up_scaler_setup){.home = home,
                                                .name = "local",
                                                .servers = servers,
                                                .login = cli_value(o, "command-config"),
                                                .client_servers = servers,
                                                .free_port = cli_given(o, "free-ports")});
    const char *login = cli_value(o, "command-config");
    char login_path[4096];
    up_env_name_cluster(
        home, &(struct up_env_cluster){.servers = servers,
                                       .config = login && realpath(login, login_path) ? login_path : login});
    cli_check_used();
    struct pollfd signals = {.fd = os_stop_signals_open(), .events = POLLIN};
    if (signals.fd < 0) up_fail(home);
    while (!s->stopping || s->alive) {
        up_scaler_tend(s);
        if (poll(&signals, 1, UP_SCALER_POLL_MS) > 0 && os_stop_signals_take(signals.fd)) up_scaler_stop(s);
    }
    return 0;
}
