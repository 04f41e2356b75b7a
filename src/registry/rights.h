/* The registry's accounts, and their rights by subject prefix (docs/REGISTRY.md). */
#ifndef MOLDAU_RIGHTS_H
#define MOLDAU_RIGHTS_H

#include "base/form.h"

enum right { RIGHT_NONE, RIGHT_READ, RIGHT_WRITE };

/* A user, or a group of the OIDC provider. */
struct rights_account {
    const char *name;
    const char *password;     /* its hash; NULL: the provider vouches for the name */
    struct form_texts rights; /* read[:PREFIX] or write[:PREFIX] */
};
/* It never changes after the start, so every thread may read it. */
struct rights_file {
    struct arena arena;
    struct rights_account anonymous, *users, *groups;
    size_t users_n, groups_n;
    struct rights_oidc {
        const char *issuer; /* NULL: there is no provider */
        const char *audience, *name_claim, *groups_claim, *ca_file;
    } oidc;
};
/* f starts zeroed, and the caller frees its arena in any case. */
int rights_read(struct rights_file *f, const char *path, struct slice text, struct strbuf *why) MUST_USE;
/* Names match in either case. Returns NULL if there is no such account, or name is NULL. */
const struct rights_account *rights_find(const struct rights_account *v, size_t n, const char *name);

/* The accounts of one request. It starts zeroed, which allows nothing. */
struct rights {
    const struct rights_account **accounts;
    size_t n, cap;
};
void rights_add(struct rights *r, const struct rights_account *account);
void rights_fini(struct rights *r);
/* name is a subject with its context, or a context. */
bool rights_allow(const struct rights *r, enum right needed, const char *name);

#endif
