/* A node's AWS identities: the access keys of moldau.iam.credentials.file, and the policies that it names.
 * Nothing here changes once it is loaded, so all shards share it. */
#ifndef MOLDAU_IAM_H
#define MOLDAU_IAM_H

#include "auth/policy.h"
#include "auth/sasl.h"
#include "os/os.h"

/* The policies and context of all sections with one ARN. */
struct iam_identity {
    char *arn;
    char **files;
    struct policy **policies;
    int policies_n;
    char **context;
    int context_n;
    bool broken; /* only while it is loaded */
};

struct iam {
    atomic_int refs;
    struct sasl_rules keys;
    struct map identities;
    char **files; /* all that were read or tried */
    int files_n;
    uint64_t stamp; /* of those files, before they were read */
};

/* Loads whatever can be used, and adds a line to faults for each part that cannot. Such a part stays as it is
 * in `before`, which may be NULL:
 *
 *   the file is blank or unparsable   all keys stay
 *   a section is invalid              its key stays, unless the section has another ID or secret
 *   a policy is invalid               each identity keeps its last good version of that file
 *
 * An identity keeps its context and its list of policy files if it has an invalid section, sections that
 * differ in those, or a policy without a good version. A new one then gets no access.
 *
 * Never returns NULL. Blocks. */
struct iam *iam_load(struct os *os, const char *path, const struct iam *before, struct strbuf *faults);
/* Adds a line to faults if a policy depends on the cluster's ARN, and `cluster` is NULL. */
void iam_check_cluster(const struct iam *iam, const char *cluster, struct strbuf *faults);
/* Whether a file has changed since it was read. Blocks. */
bool iam_changed(struct os *os, const struct iam *iam);
/* These three accept NULL. */
struct iam *iam_get(struct iam *iam);
void iam_put(struct iam *iam);
const struct iam_identity *iam_find(const struct iam *iam, const char *arn);

/* Fills in the principal and the context. */
void iam_ask_as(const struct iam_identity *who, struct policy_ask *q);
/* Adds a line for each condition key that a policy uses and nothing supplies, and those of
 * policy_warn. cluster may be NULL. */
void iam_identity_warn(const struct iam_identity *who, const char *cluster, struct strbuf *warnings);
/* The same for all identities. */
void iam_warn(const struct iam *iam, const char *cluster, struct strbuf *warnings);

#endif
