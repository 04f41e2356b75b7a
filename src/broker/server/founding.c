#include "server/founding.h"
#include "base/logline.h"
#include "controller/kraft.h"
#include "os/blocking.h"

#include <stdio.h>
#include <strings.h>

#define PATIENCE_MS 10000 /* for a controller that starts together with this node */
#define TRY_MS 1000

static bool is_local(struct os *os, const char *host)
{
    struct os_sock s = {.fd = -1};
    uint16_t port;
    if (os_listen(os, &s, host, 0, &port)) return false;
    os_sock_close(os, &s);
    return true;
}

/* A name can come to stand for other nodes too, once they start. */
static bool may_be_shared(const char *host)
{
    bool is_numeric = strchr(host, ':') || !host[strspn(host, "0123456789.")];
    return !is_numeric && strcasecmp(host, "localhost") != 0;
}

static bool responds(const char *host, uint16_t port, struct slice request)
{
    uint8_t first;
    int fd = os_connect_wait(host, port, TRY_MS);
    if (fd < 0) return false;
    bool does =
        os_send_wait(fd, request.p, request.n, TRY_MS) == 0 && os_recv_wait(fd, &first, 1, TRY_MS) == 0;
    os_close_wait(fd);
    return does;
}

/* A proxy in front of this node accepts a connection too, so only a response counts. */
static bool answers(const char *host, uint16_t port)
{
    static const uint8_t api_versions[] = {0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 0, 0, 0},
                         empty_tls_hello[] = {22, 3, 1, 0, 4, 1, 0, 0, 0}; /* gets an alert */
    return responds(host, port, slice_of(api_versions, sizeof api_versions)) ||
           responds(host, port, slice_of(empty_tls_hello, sizeof empty_tls_hello));
}

bool founding_meets_other(struct os *os, const struct conf *c, enum founding_doubt *doubt)
{
    const struct conf_listener *l = conf_controller_listener(c);
    if (c->bootstrap_n != 1 || !l) return false;
    const struct conf_listener own = conf_controller_endpoint(c, l);
    const char *host = c->bootstrap->host;
    uint16_t port = (uint16_t)c->bootstrap->port;
    if (port == own.port && strcasecmp(host, own.host) == 0) return false;
    if (port == own.port && is_local(os, host)) {
        if (may_be_shared(host)) *doubt = FOUNDING_SHARED;
        return answers(host, port);
    }
    for (int64_t until_ms = os_now_mono_ms() + PATIENCE_MS; os_now_mono_ms() < until_ms; os_sleep_ms(100))
        if (answers(host, port)) return true;
    logline(LOG_WARN, "storage",
            "this node is not formatted, and nothing answers at %s:%d, so it founds a new cluster. If that "
            "address is another controller, this node will exit once it answers",
            host, port);
    *doubt = FOUNDING_SILENT;
    return false;
}

int founding_mark(struct os *os, const char *meta_dir, enum founding_doubt doubt, struct strbuf *why)
{
    char path[4200];
    snprintf(path, sizeof path, "%s/" KRAFT_DOUBT_FILE, meta_dir);
    const char *text = doubt == FOUNDING_SHARED ? "shared" : "";
    int rc = os_write_file_atomic(os, path, text, strlen(text));
    if (rc) strbuf_printf(why, "cannot write %s: %s", path, os_why());
    return rc;
}
