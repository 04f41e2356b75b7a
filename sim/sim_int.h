#ifndef MOLDAU_SIM_INT_H
#define MOLDAU_SIM_INT_H

#include "world.h"

#define LOOPS_MAX 16
#define SIM_EPOCH_MS 1767225600000ll /* 2026-01-01 */

struct chain {
    struct os *to;
    struct os_msg *head, *tail;
};
struct os {
    struct machine *machine;
    int id;
    int64_t mono_ns;
    int64_t due_ns; /* the next timer */
    struct chain out[LOOPS_MAX];
    int out_n;
    bool cut;          /* the turn that runs */
    uint64_t quiet_at; /* the value of wire_events when none of its sockets was last found ready */
    struct os_msg *inbox, *inbox_tail;
    int64_t (*visit)(void *owner);
    void *visit_owner;
};
/* Whether m waits in the inbox of os. */
bool sim_os_has(const struct os *os, const struct os_msg *m);
/* The loop has something to do now. */
bool sim_os_ready(struct os *os);
/* ---- wire.c ---- */
/* A socket of this loop has something to say; each that has is heard. */
bool wires_ready(struct os *os);
void wires_turn(struct os *os, void *owner);
/* ---- world.c ---- */
bool machine_up(const struct machine *m);
struct machine *machine_named(const char *name);
/* When what is sent now from one machine to another (NULL: a client outside) can arrive again; 0: as always.
 */
int64_t world_link_back_ns(const struct machine *from, const struct machine *to);
/* NULL if that process is gone. */
struct machine *machine_of_life(uint64_t life);

#endif
