/* Private to the room: a request that was read, and who answers it. */
#ifndef MOLDAU_MSK_INT_H
#define MOLDAU_MSK_INT_H

#include "msk/msk.h"

#define PARAMETERS_MAX 64
#define BAD "BadRequestException"
#define NOT_FOUND "NotFoundException"

struct msk_call {
    const struct msk_request *q;
    char *names[3]; /* what stands for the stars of a route's path */
    struct {
        char *name, *value;
    } query[PARAMETERS_MAX];
    int query_n;
    json_t *body; /* an object, empty if none was sent */
};
/* Answers, or says in out what is wrong. */
typedef void msk_handler(struct msk *m, const struct msk_call *c, struct msk_reply *out);
struct msk_route {
    const char *method, *path; /* a star stands for one part of the path, however it is called */
    msk_handler *handler;
    enum msk_live live;
};
/* Reads a request; NULL: out says why not. c is to be ended in any case. */
const struct msk_route *msk_call_read(struct msk_call *c, const struct msk_request *q, struct msk_reply *out);
void msk_call_fini(struct msk_call *c);
const char *msk_parameter(const struct msk_call *c, const char *name); /* NULL: not sent */
/* The piece of a list that the request asks for. */
void msk_list(const struct msk_call *c, struct msk_reply *out, const char *name, json_t *all_take);

msk_handler msk_create_cluster, msk_create_cluster_v2, msk_list_clusters, msk_list_clusters_v2,
    msk_describe_cluster, msk_describe_cluster_v2, msk_delete_cluster, msk_bootstrap_brokers, msk_list_nodes;
msk_handler msk_update_configuration, msk_update_count, msk_update_type, msk_update_broker_storage,
    msk_update_storage, msk_update_monitoring, msk_update_security, msk_update_connectivity,
    msk_update_version, msk_update_rebalancing, msk_reboot;
msk_handler msk_list_operations, msk_list_operations_v2, msk_describe_operation, msk_describe_operation_v2;
msk_handler msk_configuration_create, msk_configuration_update, msk_configuration_describe,
    msk_configuration_delete, msk_configuration_list, msk_revision_list, msk_revision_describe;
msk_handler msk_put_policy, msk_get_policy, msk_delete_policy, msk_list_secrets, msk_tag, msk_untag,
    msk_list_tags, msk_versions, msk_compatible_versions, msk_no_connections, msk_no_replicators;

/* The cluster of this ARN, and that of names[0]; NULL: out says that there is none. */
json_t *msk_cluster_named(const struct msk *m, const char *arn, struct msk_reply *out);
json_t *msk_cluster_of(const struct msk *m, const struct msk_call *c, struct msk_reply *out);
/* Its configuration's text, "" without one; false: there is no such revision. */
bool msk_properties(const struct msk *m, const char *arn, long revision, struct strbuf *out);

bool msk_is_version(const char *s);
/* False, and out says so: nobody could come into the cluster. */
bool msk_check_ways(const json_t *cluster, struct msk_reply *out);
bool msk_check_storage(const json_t *cluster, struct msk_reply *out);

/* False, and out says so: a log group has a name that is none. */
bool msk_check_logs(const json_t *info, struct msk_reply *out);

/* yyyy-MM-ddTHH:mm:ss.SSSZ */
json_t *msk_time(int64_t ms);
/* As AWS names things: of 16 bytes. */
void msk_uuid(const uint8_t dice[16], char out[37]);
/* The words for a version of a cluster, such as K3AEGXETSR30VB. */
void msk_new_version(json_t *cluster, const uint8_t dice[16]);
/* A copy of the members that both have. */
void msk_take(json_t *to, const json_t *from, const char *name);
/* One more node, in the zone whose turn it is. */
void msk_add_node(const struct msk *m, json_t *cluster, int64_t now_ms);

#endif
