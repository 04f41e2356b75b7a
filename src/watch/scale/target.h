/* What is scaled: so many consumers run, and are started, watched, drained and stopped.
 *
 * Processes of its own: each is SIGTERMed to go, and finishes, commits and leaves in its own time; work is
 * never killed. One that ends by itself is started again, later each time it dies at once. For others
 * (systemd's template units, a command, an HTTP endpoint) the number is handed on, again and again until that
 * succeeds. */
#ifndef MOLDAU_SCALE_TARGET_H
#define MOLDAU_SCALE_TARGET_H

#include "base/strbuf.h"
#include "os/process_group.h"
#include "shard/shard.h"

struct os_child;
/* An owner that starts the processes itself and follows their lives. Consumers are numbered from 1. With an
 * owner, one passes its number on to its replacement as soon as it has been signaled. */
struct target_owner {
    int (*start)(void *arg, int32_t number, struct os_child *process, char *const env[]);
    void (*draining)(void *arg, int pid, bool exited); /* exited: its first process ended by itself */
    void (*lingering)(void *arg, int pid);             /* it was to go, but only its first process has */
    void (*ended)(void *arg, int pid, int code);       /* all its processes are gone */
    void *arg;
};
struct target_conf {
    /* A program and its arguments; its environment says MOLDAU_CONSUMER=1, 2, … "moldau" is this one where
     * the search path has none. */
    char *const *argv;
    enum os_signal_to signal;
    const char *unit; /* systemd: consumer@%i.service, started and stopped for i = 1, 2, … */
    const char *
        command; /* a shell's; MOLDAU_CONSUMERS says how many there should be, MOLDAU_CONSUMERS_BEFORE were */
    const char *url;                  /* gets {"consumers":8,"before":1} by POST */
    const struct target_owner *owner; /* with argv; may be NULL */
    bool dry;                         /* nothing is done */
};
extern const char *const target_signal_names[]; /* in the enum's order; NULL is behind the last one */
/* Refuses a command that is certain to need the setting signal. */
int target_check(const struct target_conf *conf, const char *name, struct strbuf *why) MUST_USE;

struct target;
/* conf must outlive it. s may be NULL if it is dry. */
struct target *target_new(struct shard *s, const struct target_conf *conf);
void target_set(struct target *t, int32_t n);
/* For consumers that run elsewhere: n are believed to run, and at most `most` do. The next target_set applies
 * its number even if it is the same. */
void target_assume(struct target *t, int32_t n, int32_t most);
/* The highest number that is not known to have been stopped. */
int32_t target_most(const struct target *t);
/* For processes of its own: takes over those that a killed scaler with the same job has left. This blocks. */
void target_adopt(struct target *t, uint64_t job);
/* For a target with an owner: stops what a killed process with the same job has left. This blocks. */
void target_drain_orphans(struct target *t, uint64_t job);
/* Asks a running consumer to finish. It is replaced if it is still wanted. */
void target_replace(struct target *t, int32_t number);
/* As many as were asked for last. */
int32_t target_wanted(const struct target *t);
/* The same, but while a command (or systemctl) fails: as many as the last one that succeeded was told. */
int32_t target_running(const struct target *t);
/* Asks all to go, and names slow ones in the log. Returns true once only those whose signal is withheld are
 * left, and from then on. With an owner, whose exit would close their output, it also waits for those that it
 * started. */
bool target_stop(struct target *t);
bool target_has_processes(const struct target *t);
/* Adds the numbers of the processes that run, with commas between them. */
void target_processes(const struct target *t, struct strbuf *out);
void target_free(struct target *t);

/* Runs a shell's command on the pool, with up to two variables (NAME=value, on the heap, taken) in its
 * environment; an exit code other than 0 is told in the log. Commands with the same `last`, which is NULL at
 * first, run one after another. */
struct order;
void target_order(struct shard *s, struct order **last, const char *command, char *one_take, char *two_take);
/* Must be called before `last` is freed. The commands still run. */
void target_forget_order(struct order *last);

#endif
