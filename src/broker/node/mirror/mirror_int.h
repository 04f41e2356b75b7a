/* Private to src/broker/node/mirror. */
#ifndef MOLDAU_MIRROR_INT_H
#define MOLDAU_MIRROR_INT_H

#include "client/cursor.h"
#include "controller/controller.h"
#include "ctl/mirrors.h"
#include "membership/ask.h"
#include "mirror/mirror.h"

#define MIRROR_CALL_MS 10000 /* for a request to the source */

struct mirrors {
    struct broker *b;
    struct list links;
    struct timer reconcile;
    int saving; /* jobs of dropped_save */
    bool stopped;
};

/* The findings of a mirror's last round. */
struct summary {
    int64_t ended_ms; /* monotonic; 0: no round has ended */
    bool reached;     /* the source answered */
    bool incomplete;  /* plan_lacks_copies */
    bool told;        /* the problems are in the log */
    struct strbuf problems, notes;
    struct strbuf behind; /* why it could not be promoted; only after a round with sync */
    int64_t source_ends;  /* a checksum of the source's end offsets, likewise */
};

/* An AlterImports, or an AlterMirror if `findings` has a name, for the controller here or elsewhere. */
struct change {
    struct kp_alter_imports_request imports;
    struct kp_alter_mirror_request findings;
    void (*done)(struct change *c);
    void *arg;
    /* the result */
    int rc;
    struct slice why;
    struct kp_alter_imports_response imported;
    /* private */
    struct kp_alter_mirror_response stored;
    struct ctl_op op;
    struct controller_ask ask;
    bool asked;
    struct arena arena;
};

/* One version of a mirror's address and login, on one shard. */
struct link {
    struct list in_mirrors;
    struct broker *b;
    char *name;
    int64_t version;
    bool dead; /* replaced or deleted; it is freed when its job, round and reservation have ended */
    bool paused;
    bool waits; /* it is paused only because of a registered node (mirror_copies) */
    int64_t throttle;

    /* ---- link.c ---- */
    struct login_job *loading;
    struct timer load_again;
    struct client_security *security;
    int files_n;
    struct client *asks,
        *fetches;          /* NULL until the login is loaded; fetches hold their connections for long */
    struct strbuf trouble; /* why the source cannot be used now; empty if it can */

    /* ---- copy.c ---- */
    struct map copies;
    struct cursors cursors;
    struct map commits;   /* struct seen_commit */
    int64_t unpaid_bytes; /* of the response that is being taken */
    int64_t paid_ns;      /* the throttle allows the next fetch then */
    int32_t lagging;      /* partitions in the cluster that share the throttle */
    int64_t copied_bytes;
    int64_t producer_floor; /* the producer ids below it have been reserved */
    struct change *reserving;

    /* ---- round.c, on shard 0 ---- */
    struct round *round;
    uint64_t rounds_n; /* that have started */
    struct timer round_timer;
    struct list syncs; /* struct mirror_description, which wait for the next round */
    struct summary summary;
    int64_t shares_due_ms; /* monotonic; the positions of share groups are stored again then */
};

/* ---- link.c ---- */
/* Returns the living link of this name, or NULL. */
struct link *link_find(const struct broker *b, struct slice name);
/* Logs the text if it differs from the last one. NULL means that all is well. */
void link_note_trouble(struct link *l, const char *text);

/* ---- change.c ---- */
/* c->done runs later, on this shard, unless the broker stops. */
void change_submit(struct broker *b, struct change *c);
void change_fini(struct change *c);

/* ---- login.c ---- */
/* Returns the address of a named source, or null if this broker's file does not define it. */
struct slice login_named_address(const struct conf *c, struct slice source);
/* Fills out's settings with the login of a named source, with memory from a. */
void login_named(const struct conf *c, struct slice source, struct arena *a,
                 struct kp_alter_mirror_request *out);
/* Writes the files of a login to paths that begin with prefix, and loads it. Blocks. *files_n counts the
 * files also after an error. Only a named source may use the broker's own files. */
int login_load(struct os *os, const struct kp_alter_mirror_request *login, bool named, const char *prefix,
               int *files_n, struct client_security **out, struct strbuf *why) MUST_USE;
/* Fails if the login would show the broker's AWS credentials to a source that its file does not allow. */
int login_check_aws(const struct conf *c, const struct kp_alter_mirror_request *login, struct slice source,
                    struct strbuf *why) MUST_USE;
void login_remove_files(struct os *os, const char *prefix, int files_n);

/* ---- copy.c ---- */
void copies_init(struct link *l);
/* Makes the copies of all links those of the partitions that this shard leads. */
void copies_reconcile(struct mirrors *ms);
/* Starts what can be started, after the link has got its clients or has been resumed. */
void copies_wake(struct link *l);
void copies_fini(struct link *l);
/* Returns false if p is not copied by l. The problem is borrowed. */
bool copy_progress(struct link *l, struct part *p, struct kp_mirror_status_response_progress *out);
struct seen_commit {
    int64_t producer_id, time_ms;
    int16_t producer_epoch;
};

/* ---- round.c ---- */
/* Starts a round if none runs, and this broker is the coordinator. */
void round_start(struct link *l);
/* Cancels the requests to the source, so that the round ends soon. */
void round_cancel(struct link *l);
/* Frees the round, whose remaining work will never call back. */
void round_free(struct link *l);

/* ---- status.c ---- */
/* Answers those of a list that wait for a round, from l's summary; with l NULL, that they should ask again.
 */
void descriptions_answer(struct broker *b, struct list *waiting, const struct link *l);

#endif
