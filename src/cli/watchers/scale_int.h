/* Private to moldau scale. */
#ifndef MOLDAU_SCALE_INT_H
#define MOLDAU_SCALE_INT_H

#include "scale/scale_conf.h"

/* Of a decision: its reason may name a group and a topic, of 249 letters each. */
#define SCALE_TEXT_MAX 1000

/* Whether a scaler goes by the alarm of this name. */
static inline bool scale_goes_by(const struct scaler_conf *c, const char *alarm)
{
    return c->policy == SCALER_STEPS &&
           (strcmp(c->up->name, alarm) == 0 || strcmp(c->down->name, alarm) == 0);
}

/* What the file's alarms and scalers would have done with the lag that a history has of the last hours; told
 * on the output, and nothing is done. The exit code. */
int scale_replay(const struct scale_conf *conf, const char *history, const char *cluster, int64_t hours);

#endif
