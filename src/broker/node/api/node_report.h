/* moldau's additions to DescribeLogDirs: traffic for `moldau top`, and early warnings for `moldau doctor`.
 * They need the same permission as the rest of the response. */
#ifndef MOLDAU_NODE_REPORT_H
#define MOLDAU_NODE_REPORT_H

#include "api/spread.h"
#include "kp/describe_log_dirs.h"

struct node_report;
/* Adds the visits that the request needs to s. Returns NULL if it wants no report. */
struct node_report *node_report_begin(struct spread *s, const struct kp_describe_log_dirs_request *in);
/* After the visits: completes out, whose results are filled in, from the request's arena. x may be NULL. */
void node_report_end(struct node_report *x, struct req *r, struct kp_describe_log_dirs_response *out);

#endif
