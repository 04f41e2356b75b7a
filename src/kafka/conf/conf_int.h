/* Private to src/kafka/conf. */
#ifndef MOLDAU_CONF_INT_H
#define MOLDAU_CONF_INT_H

#include "conf/conf.h"
#include "base/props.h"

/* Parses and validates text; on error one sentence is appended to err and out is untouched. */
int conf_value_parse(const struct conf_def *d, struct slice text, struct conf_value *out,
                     struct strbuf *err) MUST_USE;
void conf_value_fini(struct conf_value *v);
static inline struct slice conf_value_slice(const struct conf_value *v)
{
    return slice_of(v->text, v->text_n);
}
/* The value of a topic or group setting without an override. */
void conf_value_fallback(const struct conf *c, const struct conf_def *d, struct conf_value *out);
/* The value of a topic, group or client metrics setting: the last valid override, else the fallback. Returns
 * whether an override was used. c may be NULL for client metrics. */
bool conf_value_effective(const struct conf *c, const struct conf_def *d,
                          const struct conf_override *overrides, size_t n, struct conf_value *out);
/* PnDTnHnMn.nS to ms; ERR_FORMAT if it is not one or negative. */
int conf_duration_parse(struct slice s, int64_t *ms) MUST_USE;
/* Settings that Kafka treats as one: log.roll.ms and log.roll.hours, ... Returns the members in order, NULL
 * for a setting that stands alone. */
const enum conf_id *conf_family(enum conf_id id, int *n);
/* Recomputes the value in force of one setting. */
void conf_refresh(struct conf *c, enum conf_id id);
struct conf_extra *conf_extra_find(const struct conf *c, struct slice name);
/* Checks that concern several settings. */
int conf_local_retention_check(const struct conf *c, struct strbuf *err) MUST_USE;
void conf_check_cross(const struct conf *c, struct strbuf *errors);
/* Those of them that concern the store of tiered storage. */
void conf_tiers_check(const struct conf *c, struct strbuf *errors);
/* Checks a topic against moldau.remote.topic.rules. */
int conf_msk_check(const struct conf *c, const struct conf_override *overrides, size_t n,
                   struct strbuf *err) MUST_USE;
/* The class of a setting of tiered storage's plug-ins, with its reason. Any other name works. */
enum conf_support conf_plugin_support(const struct conf *c, const char *name, struct slice value,
                                      const char **reason);

#endif
