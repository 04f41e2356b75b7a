/* Access control lists, and what they allow: the rules of Kafka's StandardAuthorizer (KIP-11, KIP-290,
 * KIP-679). Pure. Each shard has a set of its own.
 *
 * A decision looks up the resource by name, as "*", and by each length that a prefix has: it takes as long
 * among ten thousand entries as among ten. */
#ifndef MOLDAU_ACL_H
#define MOLDAU_ACL_H

#include "base/map.h"
#include "base/strbuf.h"

/* The numbers are those of the protocol. */
enum acl_resource {
    ACL_RESOURCE_ANY = 1,
    ACL_TOPIC,
    ACL_GROUP,
    ACL_CLUSTER, /* its only name is ACL_CLUSTER_NAME */
    ACL_TRANSACTIONAL_ID,
    ACL_DELEGATION_TOKEN,
    ACL_USER,
    ACL_RESOURCES_END,
};
#define ACL_CLUSTER_NAME "kafka-cluster"
enum acl_pattern { ACL_PATTERN_ANY = 1, ACL_MATCH, ACL_LITERAL, ACL_PREFIXED, ACL_PATTERNS_END };
enum acl_operation {
    ACL_OPERATION_ANY = 1,
    ACL_ALL,
    ACL_READ,
    ACL_WRITE,
    ACL_CREATE,
    ACL_DELETE,
    ACL_ALTER,
    ACL_DESCRIBE,
    ACL_CLUSTER_ACTION,
    ACL_DESCRIBE_CONFIGS,
    ACL_ALTER_CONFIGS,
    ACL_IDEMPOTENT_WRITE,
    ACL_CREATE_TOKENS,
    ACL_DESCRIBE_TOKENS,
    ACL_TWO_PHASE_COMMIT,
    ACL_OPERATIONS_END,
};
enum acl_permission { ACL_PERMISSION_ANY = 1, ACL_DENY, ACL_ALLOW, ACL_PERMISSIONS_END };

/* As kafka-acls writes them: TOPIC, ALTER_CONFIGS. NULL: there is no such number. */
const char *acl_resource_name(int type);
const char *acl_pattern_name(int pattern);
const char *acl_operation_name(int operation);
const char *acl_permission_name(int permission);

struct acl {
    int8_t resource, pattern, operation, permission;
    struct slice name, principal, host; /* principal: "User:alice", "User:*"; host: an address or "*" */
};
struct acl_id {
    uint8_t b[16];
};
struct acls {
    uint64_t seed;
    struct map by_id;  /* struct acl_node, for removal and lists */
    struct map places; /* struct acl_place: of a resource, and of a principal there */
    struct acl_length {
        size_t n;
        int uses;
    } * lengths[ACL_RESOURCES_END]; /* of prefixes, none twice */
    int lengths_n[ACL_RESOURCES_END];
    char **super_users;
    int super_users_n;
    bool allow_unlisted; /* allow.everyone.if.no.acl.found */
};

void acls_init(struct acls *a, uint64_t seed);
void acls_fini(struct acls *a);
/* "User:a;User:b", as super.users has it; NULL is none. */
void acls_super_users(struct acls *a, const char *text);
bool acls_is_super(const struct acls *a, struct slice principal);
/* Copies the entry; one of the same id is replaced. */
void acls_put(struct acls *a, const struct acl_id *id, const struct acl *e);
void acls_drop(struct acls *a, const struct acl_id *id);

struct acl_ask {
    enum acl_operation operation;
    enum acl_resource resource;
    struct slice name, principal, host;
    struct slice also; /* another name of the principal, whose entries hold for it as well; null: none */
};
struct acl_answer {
    bool allowed;
    enum {
        ACL_BY_ENTRY,
        ACL_BY_SUPER_USER,
        ACL_BY_NO_MATCH, /* entries about the resource are there, but none about this */
        ACL_BY_DEFAULT,  /* nothing is said of the resource */
    } why;
    const struct acl *entry; /* with BY_ENTRY; until the next change */
};
struct acl_answer acls_decide(const struct acls *a, const struct acl_ask *q);
/* Whether there may be any resource of this type with which the principal may do it; q->name is not looked
 * at. */
bool acls_decide_any(const struct acls *a, const struct acl_ask *q);

/* ---- lists and removals ---- */
/* A null slice or an ANY fits everything; a pattern of MATCH fits what would be asked about the name. */
bool acl_fits(const struct acl *filter, const struct acl *e);
/* Calls for each entry that fits, in no order, until that gives false. One that names resource, pattern and
 * principal is found without a look at the others. */
typedef bool acl_cb(void *arg, const struct acl_id *id, const struct acl *e);
void acls_each(const struct acls *a, const struct acl *filter, acl_cb *cb, void *arg);

/* Returns a sentence if the entry can never apply as it was meant, and otherwise NULL. */
const char *acl_flaw(const struct acl *e);

/* One line about an answer, for logs and people. */
void acl_answer_say(const struct acl_answer *v, struct strbuf *out);

#endif
