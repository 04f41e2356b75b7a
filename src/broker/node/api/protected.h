/* Refuses the changes of settings that would cost a topic of moldau.protected.topics records. Both checks
 * get all overrides of the resource as they are and as they would be. */
#ifndef MOLDAU_API_PROTECTED_H
#define MOLDAU_API_PROTECTED_H

#include "broker/broker.h"
#include "conf/protect.h"

struct settings_change {
    struct slice resource;
    const struct conf_override *before, *after;
    size_t before_n, after_n;
};
/* Initializes out with this node's file, and these overrides for the broker resource. */
void settings_with(const struct broker *zero, struct slice resource, const struct conf_override *v, size_t n,
                   struct conf *out);
int protected_topic_check(const struct broker *zero, const struct settings_change *c,
                          struct strbuf *why) MUST_USE;
int protected_broker_check(const struct broker *zero, const struct settings_change *c,
                           struct strbuf *why) MUST_USE;

/* While this holds, the metadata topic of tiered storage must keep its records. */
bool protected_has_tiered_topic(const struct image *im);

/* A controller does not know the list in a broker's file, so the broker calls these before it forwards a
 * request. If one entry would harm a topic of that list, they refuse all entries, respond and return true. */
struct req;
bool protected_refuse_deletion(struct req *r);
bool protected_refuse_settings(struct req *r);
#define PROTECTED_BYSTANDER                                                                                  \
    "The same request would harm a topic of " PROTECTED_TOPICS ". Repeat it without that part."

#endif
