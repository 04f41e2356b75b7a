/* The sender of a request, with the roles and masks that apply. */
#ifndef MOLDAU_PERSON_H
#define MOLDAU_PERSON_H

#include "console/setup.h"

#define PERSON_ACCOUNTS_MAX 64

struct person {
    char name[256]; /* empty if the console has no logins */
    const struct setup_account *accounts[PERSON_ACCOUNTS_MAX];
    size_t accounts_n;
};

/* The role for a topic, group or subject of this name. "" asks about the whole cluster, and NULL for the
 * highest role anywhere in it. */
enum role person_role(const struct person *p, const struct setup *s, const struct setup_cluster *c,
                      const char *name);
/* Whether the person administers all clusters, even if they are read-only. */
bool person_is_auditor(const struct person *p, const struct setup *s);
/* Whether any mask of the cluster applies. Logs and errors may quote records of any topic. */
bool person_is_masked(const struct person *p, const struct setup *s, const struct setup_cluster *c);
/* NULL: nothing is hidden. mask_fini follows. */
const struct mask *person_mask(const struct person *p, const struct setup *s, const struct setup_cluster *c,
                               const char *topic, struct arena *a);

#endif
