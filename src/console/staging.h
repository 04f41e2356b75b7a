/* Holds the files that people upload, from the first preview until the dialog closes. */
#ifndef MOLDAU_CONSOLE_STAGING_H
#define MOLDAU_CONSOLE_STAGING_H

#include "console/console_int.h"

struct staged_file {
    /* ---- a worker that has borrowed it may use these ---- */
    struct strbuf bytes; /* they no longer change */
    atomic_bool dropped; /* an upload must stop */
    _Atomic int64_t written;
    /* ---- the loop's ---- */
    struct list link;
    char id[UUID_TEXT_BYTES], owner[sizeof((struct person){0}.name)];
    int64_t size, used_ms;
    int borrowers_n;
};

/* The call that begins, continues, watches and drops a file. */
void staging_run(struct ask *a);
/* Sets a->staged if the request names a file. staging_return follows before the reply. */
void staging_lend(struct ask *a);
void staging_return(struct ask *a);
/* Frees the files that nobody has used for a while, or all that no worker has. */
void staging_expire(struct console *c, bool all);

#endif
