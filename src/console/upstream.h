/* Requests to the HTTP services beside a cluster, and the curl commands that do the same. On a worker. */
#ifndef MOLDAU_UPSTREAM_H
#define MOLDAU_UPSTREAM_H

#include "console/console_int.h"

/* Sends q to base + path, and releases it. `who` names the service in messages. Returns the response, which
 * is JSON null if it is empty. Otherwise it fails the ask and returns NULL; q->status stays valid. */
json_t *upstream_call(struct ask *a, const char *who, const char *base, const char *path,
                      struct http_request *q);
/* The following lie in the ask's arena. */
/* The URL without a login and without a slash at its end. Of a list, the first. */
const char *upstream_base(struct ask *a, const char *url);
const char *upstream_segment(struct ask *a, const char *name);
const char *upstream_json(struct ask *a, const json_t *value);
/* A space, and the word as a shell needs it. */
const char *upstream_word(struct ask *a, const char *word);
/* body is JSON, "@-" for the standard input, or NULL. A login in the URL is shown as $LOGIN. */
const char *upstream_curl(struct ask *a, const char *method, const char *url, const char *path,
                          const char *body);

#endif
