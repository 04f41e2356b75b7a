/* Who asked for what and was refused, as lines of JSON in a file of its own (moldau.audit.log). A line is
 * gathered on the shard and written by the pool: nobody waits for it. */
#ifndef MOLDAU_AUDIT_H
#define MOLDAU_AUDIT_H

#include "base/logline.h"
#include "base/strbuf.h"
#include "conf/conf.h"
#include "shard/shard.h"

struct audit {
    struct shard *shard;
    struct audit *(*of)(struct shard *s); /* returns another shard's audit */
    const char *path; /* NULL: refusals go to the broker's log, and not more than it bears */
    bool all;         /* what is allowed, too */
    struct strbuf waiting, writing;
    struct os_job job;
    bool busy;
    bool fails;   /* the last write that has ended */
    int64_t lost; /* lines for which there was no room, or no file */
    int rc;
    char why[96];
    struct log_pace pace; /* of lines in the broker's log */
    uint64_t hinted[64];  /* clients that were told of */
};
void audit_init(struct audit *a, struct shard *s, const struct conf *c, struct audit *(*of)(struct shard *s));
/* Writes what is left; blocks. No job is under way any more. */
void audit_fini(struct audit *a);

struct audit_event {
    const char *principal;
    struct slice host, client_id;
    const char *what;      /* the API's name, or "login" */
    const char *operation; /* such as READ; NULL: none */
    const char *resource;  /* TOPIC */
    struct slice name;
    bool allowed;
    const char *why;
};
static inline bool audit_wants(const struct audit *a, bool allowed)
{
    return !allowed || (a->path && a->all);
}
void audit_note(struct audit *a, const struct audit_event *e);
/* Writes advice for a client to the broker's log, once for each client. */
void audit_hint(struct audit *a, const char *principal, struct slice client_id, const char *hint);
/* A refused login, told in the broker's log, too. peer: "ip:port". */
void audit_login(struct audit *a, const char *peer, struct slice host, const char *mechanism,
                 const char *why);

#endif
