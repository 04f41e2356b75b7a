/* The credentials of one login by AWS_MSK_IAM: files, programs and servers have them, so they are looked for
 * on the pool. */
#include "auth/aws.h"
#include "auth/jaas.h"
#include "client/client_int.h"

#include <stdio.h>
#include <stdlib.h>

struct aws_login {
    struct os_job job;
    struct os *os;
    struct client_peer *peer; /* NULL: it is gone */
    bool busy;
    char *jaas, *host, *region;
    struct aws_key key;
    struct login_conf conf;
    struct strbuf why;
};

static void find(struct os_job *j)
{
    struct aws_login *x = CONTAINER_OF(j, struct aws_login, job);
    struct jaas options = {0};
    struct aws_wish w = {0};
    int rc = *x->jaas ? jaas_read(slice_cstr(x->jaas), &options, &x->why) : 0;
    if (rc == 0 && aws_wish_read(&options, &w, &x->why) &&
        aws_credentials_find(x->os, &w, &x->key, &x->why) == 0 && !x->region)
        x->region = aws_region_find(x->os, x->host, w.profile);
    jaas_fini(&options);
}
static void give_up(struct aws_login *x)
{
    aws_credentials_fini(&x->key);
    explicit_bzero(x->jaas, strlen(x->jaas));
    free(x->jaas);
    free(x->host);
    free(x->region);
    strbuf_fini(&x->why);
    free(x);
}
static void found(struct os_job *j, void *owner)
{
    struct aws_login *x = CONTAINER_OF(j, struct aws_login, job);
    (void)owner;
    x->busy = false;
    if (!x->peer) {
        give_up(x);
        return;
    }
    x->conf = (struct login_conf){.mechanism = SASL_AWS_MSK_IAM,
                                  .user = x->key.id,
                                  .password = x->key.secret,
                                  .token = x->key.token,
                                  .region = x->region};
    char why[400]; /* a login that fails takes x along */
    snprintf(why, sizeof why, "%s", strbuf_cstr(&x->why));
    peer_has_key(x->peer, *why ? why : NULL);
}

const struct login_conf *aws_login_conf(const struct aws_login *x)
{
    return &x->conf;
}
void aws_login_begin(struct client_peer *p)
{
    const struct client_security *s = p->client->conf.security;
    struct aws_login *x = p->aws = xcalloc(1, sizeof *x);
    x->os = p->client->shard->os;
    x->peer = p;
    x->busy = true;
    x->jaas = xstrdup(s->jaas);
    x->host = xstrdup(p->host);
    if (s->login.region) x->region = xstrdup(s->login.region);
    strbuf_init(&x->why);
    x->job.run = find;
    x->job.done = found;
    os_submit(x->os, &x->job);
}
void aws_login_end(struct client_peer *p)
{
    struct aws_login *x = p->aws;
    p->aws = NULL;
    if (!x) return;
    x->peer = NULL;
    if (!x->busy) give_up(x);
}
