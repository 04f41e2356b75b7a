/* Burrow's HTTP API: what is asked for in, status, headers and body out. Pure; the shell listens (web.h) and
 * sends. */
#ifndef MOLDAU_LAG_ANSWER_H
#define MOLDAU_LAG_ANSWER_H

#include "lag/config.h"
#include "lag/judge_cache.h"

/* What answers are made of. The store's clusters are named like those of the configuration. */
struct lag_api {
    struct lag_store *store;
    const struct lag_config *config;
    struct judge_config judge;
    const char *host;         /* this machine's name */
    bool ready;               /* all clusters have been heard */
    const char *log_level;    /* "debug", "info", "warn", "error", "fatal"; a request may change it */
    struct judge_group group; /* room that is used again */
    struct judge_cache cache; /* used when judging as Burrow */
};
/* As Burrow begins: with the configured log level, or info. store, config and host outlive it. */
void lag_api_init(struct lag_api *a, struct lag_store *store, const struct lag_config *config,
                  const char *host);
void lag_api_fini(struct lag_api *a);

#define LAG_SLASH '\1'

struct lag_answer {
    int status;
    const char *content_type; /* NULL: none */
    const char *headers[4];   /* name, value, …; they hold as long as the answer and the configuration */
    int headers_n;            /* texts in there */
    struct strbuf body;
    struct strbuf location; /* of a redirect */
};
/* path: decoded, without a query (nothing reads one); a slash that belongs to a name is a LAG_SLASH. out is
 * filled; lag_answer_fini frees it. */
void lag_answer(struct lag_api *a, const char *method, const char *path, struct slice body, int64_t now_ms,
                struct lag_answer *out);
void lag_answer_fini(struct lag_answer *out);

/* The group as it is judged now, or as the cache has it. It holds until the next question or event. */
const struct judge_group *lag_api_judge(struct lag_api *a, int cluster, struct slice group, int64_t now_ms);

#endif
