#include "server/founding.h"
#include "base/logline.h"
#include "os/blocking.h"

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

/* A proxy in front of this node accepts the connection too, but closes it for want of a server. */
static bool answers(const char *host, uint16_t port)
{
    int fd = os_connect_wait(host, port, TRY_MS);
    if (fd < 0) return false;
    os_event_wait(fd, TRY_MS);
    bool stays = !os_peer_closed(fd);
    os_close_wait(fd);
    return stays;
}

bool founding_meets_other(struct os *os, const struct conf *c)
{
    const struct conf_listener *l = conf_controller_listener(c);
    if (c->bootstrap_n != 1 || !l) return false;
    const struct conf_listener own = conf_controller_endpoint(c, l);
    const char *host = c->bootstrap->host;
    uint16_t port = (uint16_t)c->bootstrap->port;
    if (port == own.port && (strcasecmp(host, own.host) == 0 || is_local(os, host))) return false;
    for (int64_t until_ms = os_now_mono_ms() + PATIENCE_MS; os_now_mono_ms() < until_ms; os_sleep_ms(100))
        if (answers(host, port)) return true;
    logline(LOG_WARN, "storage",
            "this node is not formatted, and nothing answers at %s:%d, so it founds a new cluster. If that "
            "address is another controller, stop this node, move its directories aside, and format new ones "
            "with that cluster's id",
            host, port);
    return false;
}
