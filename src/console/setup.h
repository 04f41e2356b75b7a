/* The console's settings: clusters, accounts with their roles, and masks (docs/CONSOLE.md). They never change
 * after the start, so every thread may read them. */
#ifndef MOLDAU_SETUP_H
#define MOLDAU_SETUP_H

#include "base/form.h"
#include "records/mask.h"

enum role { ROLE_NONE, ROLE_SEE, ROLE_WORK, ROLE_ADMINISTER };
const char *role_name(enum role r);

struct setup_cluster {
    const char *name, *bootstrap;
    const char *command_config, *registry;    /* may be NULL */
    const char *connect, *services, *msk;     /* URLs; may be NULL */
    const char *aws_credentials, *aws_region; /* for the last two; may be NULL */
    bool read_only;
};
struct setup_grant {
    enum role role;
    const struct setup_cluster *cluster; /* NULL: all */
    const char *prefix;
};
/* A user, or a group of the OIDC provider. */
struct setup_account {
    const char *name;
    const char *password; /* its hash; NULL: the provider vouches for the name */
    struct form_texts roles;
    struct setup_grant *grants; /* one for each role */
    bool unmasked;
};
struct setup_mask {
    const char *name;
    struct form_texts clusters, topics, fields;
    bool key;
};
struct setup_oidc {
    const char *issuer; /* NULL: there is no provider */
    const char *client_id, *client_secret, *scopes, *name_claim, *groups_claim, *ca_file;
    const char *auth_method; /* NULL: Basic if the provider offers it */
};
#define OIDC_BASIC "client_secret_basic"
#define OIDC_POST "client_secret_post"
struct setup {
    struct arena arena;
    const char *listen, *url, *certificate, *key, *history, *audit_log; /* may be NULL */
    const char *msk_logins; /* a directory, or NULL; never together with users */
    bool read_only, no_login;
    int64_t session_s;
    struct setup_cluster *clusters;
    struct setup_account *users, *groups;
    struct setup_mask *masks;
    size_t clusters_n, users_n, groups_n, masks_n;
    struct setup_oidc oidc;
};

/* s starts zeroed, and its arena is freed in any case. Relative paths start at the directory of `path`. An
 * error leaves "PATH:LINE: sentence" in why. */
int setup_read(struct setup *s, const char *path, struct slice text, struct strbuf *why) MUST_USE;
static inline bool setup_has_logins(const struct setup *s)
{
    return s->users_n || s->oidc.issuer;
}
/* Names match in either case. NULL: there is none. */
const struct setup_cluster *setup_cluster(const struct setup *s, const char *name);
const struct setup_account *setup_account(const struct setup_account *v, size_t n, const char *name);
/* A prefix matches in either case. A NULL topic asks about the cluster only. */
bool setup_mask_covers(const struct setup_mask *m, const struct setup *s, const struct setup_cluster *c,
                       const char *topic);

#endif
