/* What the files behind life.h use of each other. */
#ifndef MOLDAU_LIFE_INT_H
#define MOLDAU_LIFE_INT_H

#include "server/life.h"

/* ---- life.c ---- */
/* Makes a node that was alone live by heartbeats, like any other broker. */
void server_become_member(struct server *sv);
/* Returns whether a log has lost its end, and the leader epochs have yet to rise. */
bool server_reuses_offsets(const struct server *sv);

/* ---- stop.c ---- */
/* Runs server.stop on shard 0. */
void server_stop(struct os_msg *m, void *owner);
/* The controller has let this broker go, or the broker has given up waiting for one. */
void server_left(void *arg, bool handed_over);

/* ---- listeners.c ---- */
int listeners_make(struct server *sv, struct os *os, struct strbuf *why) MUST_USE;
int listeners_advertise(struct server *sv, struct os *os, struct strbuf *why) MUST_USE;
/* Returns false if it has stopped the node. */
bool listeners_open(struct server *sv, bool controllers);

/* ---- last_run.c ---- */
void last_run_note_leftovers(struct server *sv);
void last_run_note_stop(struct server *sv, struct os *os);
/* It also removes the mark of a clean stop. */
int last_run_read_checkpoints(struct server *sv, struct strbuf *why) MUST_USE;
int last_run_read_journals(struct server *sv, struct strbuf *why) MUST_USE;
void server_disarm_timers(struct server *sv);

#endif
