/* Runs an example's container until SIGTERM or SIGINT, or until it fails. */
#ifndef RUN_H
#define RUN_H

#include <moldau/listen.h>

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

/* Returns after one of these signals, or with true if the container has failed. It has then logged why. */
static inline bool wait_for_end(struct moldau_container *c, const sigset_t *signals)
{
    const struct timespec pause = {.tv_nsec = 200000000};
    while (!moldau_container_failure(c))
        if (sigtimedwait(signals, NULL, &pause) >= 0) return false;
    return true;
}

static inline int run(const struct moldau_container_options *o)
{
    char why[500];
    sigset_t set;
    /* Blocked before the container's threads start, so that only sigtimedwait sees them. */
    sigemptyset(&set);
    sigaddset(&set, SIGTERM);
    sigaddset(&set, SIGINT);
    sigprocmask(SIG_BLOCK, &set, NULL);
    struct moldau_container *c = moldau_container_start(o, why, sizeof why);
    if (!c) {
        fprintf(stderr, "%s\n", why);
        return 1;
    }
    bool failed = wait_for_end(c, &set);
    moldau_container_free(c); /* what runs ends, all is committed, the group is left */
    if (!failed) printf("Bye\n");
    return failed;
}

static inline void usage(int argc, int want, const char *text)
{
    if (argc >= want) return;
    fprintf(stderr, "usage: %s\n", text);
    exit(2);
}

/* The options that all examples begin with. */
static inline void begin(struct moldau_container_options *o, char **argv, const char **topic)
{
    moldau_container_options_init(o);
    *topic = argv[2];
    o->bootstrap_servers = argv[1];
    o->topics = topic;
    o->topics_n = 1;
    o->group = argv[3];
    o->from_beginning = true;
    setvbuf(stdout, NULL, _IOLBF, 0);
}

#endif
