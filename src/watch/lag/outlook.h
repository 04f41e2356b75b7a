/* A group in one partition in seconds: how old what it has to read next is, how fast it reads and how fast
 * records come, when it will have caught up, and whether it will in time. Pure. */
#ifndef MOLDAU_LAG_OUTLOOK_H
#define MOLDAU_LAG_OUTLOOK_H

#include "lag/observe.h"

enum outlook_how {
    OUTLOOK_UNKNOWN,
    OUTLOOK_MEASURED,  /* the record has been looked at, or there is none */
    OUTLOOK_ESTIMATED, /* from how the log end moved */
    OUTLOOK_AT_LEAST,  /* it is older than all that is known */
};
struct outlook {
    int64_t committed, log_start, log_end; /* -1: not known */
    struct lag_observation lag;
    int64_t behind_ms; /* the age of the first unread record; 0: nothing is unread; -1: not known */
    enum outlook_how how;
    int64_t least_ms;          /* it is so old at least; -1: not known */
    double produced, consumed; /* records a second; below 0: not known yet */
    double drain_s;            /* for what is unread now, at the speed of the last minute; -1: never */
    double rolling_s;          /* the same at the speed of the whole window */
    double gone_s;             /* until nothing is unread, while records go on coming; -1: never */
    enum unread_fate fate;
    bool fate_unknown; /* it may be worse: the retention, its pace or the record's age is not known */
    int64_t lost_ms; /* when the first unread record will have been deleted; INT64_MAX: it will be read */
};
/* t: what is known of the topic; NULL: nothing. */
void outlook_of(const struct lag_store *s, const struct lag_topic *t, const struct lag_partition *p,
                int32_t partition, int64_t now_ms, struct outlook *out);
/* Seconds to read what is unread, as Amazon MSK's EstimatedTimeLag. Of a group that reads nothing nobody can
 * say that: then it is how old the first unread record is, which grows, too. */
double outlook_drain_s(const struct outlook *o);
/* The same at the speed of the whole window of commits. */
double outlook_rolling_drain_s(const struct outlook *o);
/* Once a minute: what each group has before it in each topic. */
void outlook_minute(struct lag_store *s, int64_t now_ms);
/* After a look at unread records: fills in the seconds that the minute did not know. */
void outlook_retime(struct lag_store *s, int cluster, int64_t now_ms);

#endif
