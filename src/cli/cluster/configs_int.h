/* Private to moldau configs. */
#ifndef MOLDAU_CONFIGS_INT_H
#define MOLDAU_CONFIGS_INT_H

#include "output/report.h"
#include "cli/tools.h"

struct change {
    char *name, *value; /* value NULL: take it back */
};

/* A part of whom quotas are for. type: user, client-id or ip; name: NULL: all, "": the default. */
struct quota_of {
    const char *type, *name;
};
/* One of the settings that are quotas of users and clients. */
bool configs_is_quota(const char *name);
int configs_quotas_describe(struct admin *a, const struct quota_of *of, int n, json_t *json) MUST_USE;
int configs_quotas_alter(struct admin *a, const struct quota_of *of, int of_n, const struct change *v,
                         int n) MUST_USE;

/* The SCRAM credentials of a user; name NULL: of all. */
int configs_users_describe(struct admin *a, const char *name, json_t *json) MUST_USE;
int configs_users_alter(struct admin *a, const char *name, const struct change *v, int n) MUST_USE;

#endif
