/* Notices about groups that do not keep up: when which notifier says what. A pure core: time comes in,
 * messages ready to be sent come out.
 *
 *   group is OK --worse--> incident (an id, a start) --each notifier, from its threshold, at its interval-->
 * open ^                      |
 *        +---- OK, or gone -----+--> close, to those who were told of it and want to know (send-close)
 *
 * Records that will be deleted before the group has read them, or were, are an incident of their own beside
 * that one, told by the same rules as if the group were ERR.
 *
 * Only a measurement closes an incident. If measuring fails for longer than the evaluator's patience, that is
 * an incident of the cluster.
 *
 * A message counts only once it is delivered. Otherwise it is made again when its group is next judged.
 * That holds up no other notifier.
 *
 * A group is judged as often as the most frequent notifier's interval says, groups spread over it. */
#ifndef MOLDAU_LAG_NOTIFY_H
#define MOLDAU_LAG_NOTIFY_H

#include "base/heap.h"
#include "base/list.h"
#include "base/prng.h"
#include "lag/answer.h"

struct lag_notify {
    struct lag_api *api;
    struct prng prng;   /* for ids and spreading */
    struct map watches; /* of groups */
    struct heap due;
    int64_t interval_ms; /* between two looks at a group */
    int64_t list_ms;     /* when groups are looked for again */
    struct blindness *blindness; /* for each cluster, one for each notifier */
    int64_t blindness_due_ms;
    bool changed; /* since lag_notify_save */
};
/* api's configuration has the notifiers; it outlives this. */
void lag_notify_init(struct lag_notify *n, struct lag_api *api, uint64_t seed, int64_t now_ms);
void lag_notify_fini(struct lag_notify *n);

struct lag_message {
    struct list node;
    const struct lag_conf_notifier *to; /* class_name: http or email; its timeouts, headers, passwords */
    bool close;
    int cluster;
    char id[37];         /* of the incident, as in its texts */
    struct strbuf about; /* CLUSTER/GROUP */
    const char *method;  /* http */
    struct strbuf url;   /* http */
    struct strbuf
        text; /* http: the body, JSON by its content type. email: all of it, headers first, CRLF lines */
};
/* Appends what is to be sent now, to be removed and freed by the caller. A notice that cannot be made is told
 * in the log. */
void lag_notify_tick(struct lag_notify *n, int64_t now_ms, struct list *messages);
void lag_message_free(struct lag_message *m);
enum lag_delivery { LAG_DELIVERED, LAG_REFUSED, LAG_LOST }; /* refused: the message itself is at fault */
/* Call it once for each message, unless the monitor stops first. */
void lag_notify_sent(struct lag_notify *n, const struct lag_message *m, enum lag_delivery delivery);

/* The open incidents, as bytes. Restore them before the first tick; the bytes may come from anywhere. */
struct kp_writer;
void lag_notify_save(struct lag_notify *n, struct kp_writer *out);
void lag_notify_restore(struct lag_notify *n, struct slice bytes, int64_t now_ms);
/* When lag_notify_tick has something to do again; INT64_MAX without notifiers. */
int64_t lag_notify_deadline(const struct lag_notify *n);

#endif
