/* The processes of ephemeral brokers: starting them, watching them, and the outages that a test asks for. */
#ifndef MOLDAU_SUPERVISOR_H
#define MOLDAU_SUPERVISOR_H

#include "os/family.h"
#include "server/control.h"

struct member {
    struct server server;
    struct ephemeral *cluster;
    enum { MEMBER_DOWN, MEMBER_RUNNING, MEMBER_PAUSED } state;
    /* The rest is used in the broker's process. */
    int channel;
    struct timer look;
    struct control control;
};
struct ephemeral {
    struct os_family family;
    struct member *members;
    int members_n;
    bool control;
    int controller_fd; /* it listens for the first run of broker 1; otherwise -1 */
    uint16_t controller_port;
    char cluster_id[UUID_TEXT_BYTES];
    int64_t advanced_ms;
    bool announced, ended, failed;
    struct strbuf why;
};

/* Starts the members, whose settings and directories are ready, and prints their addresses. Returns when the
 * cluster has to end. e->why then has the reason, unless it is a signal or a child has printed it. */
int supervisor_run(struct ephemeral *e) MUST_USE;

#endif
