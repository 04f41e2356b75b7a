/* Tags of alarms: programs that keep alarms in step with a description of them read these back. */
#include "cloudwatch/cloudwatch_int.h"

#define TAGS_MAX 50

static size_t tag_place(const json_t *tags, const char *key)
{
    size_t i = 0;
    while (i < json_array_size(tags) && strcmp(wire_text(json_array_get(tags, i), "Key"), key) != 0) i++;
    return i;
}
bool tags_add(json_t *told, const json_t *more, struct strbuf *why)
{
    json_t *tags = json_object_get(told, "Tags"), *all = tags ? json_copy(tags) : json_array(), *one;
    size_t i;
    json_array_foreach(more, i, one)
    {
        const char *key = wire_text(one, "Key"), *value = wire_text(one, "Value");
        if (!key || !*key || !value) {
            strbuf_add_cstr(why, "A tag must have a Key and a Value.");
            break;
        }
        json_t *tag = json_pack("{s:s, s:s}", "Key", key, "Value", value);
        size_t at = tag_place(all, key);
        if (at < json_array_size(all)) json_array_set_new(all, at, tag);
        else json_array_append_new(all, tag);
    }
    if (!why->n && json_array_size(all) > TAGS_MAX)
        strbuf_printf(why, "An alarm can have at most %d tags.", TAGS_MAX);
    if (!why->n && json_array_size(all)) json_object_set(told, "Tags", all);
    json_decref(all);
    return !why->n;
}

/* NULL: the caller has been told that there is none. */
static struct cloud_alarm *tagged(struct call *k)
{
    const char *arn = wire_text(k->wire.in, "ResourceARN");
    for (int i = 0; arn && i < k->cloudwatch->alarms_n; i++) {
        const char *own = wire_text(k->cloudwatch->alarms[i]->told, "AlarmArn");
        if (own && strcmp(own, arn) == 0) return k->cloudwatch->alarms[i];
    }
    cloudwatch_refuse(k, 404, "ResourceNotFoundException", "There is no alarm %s.",
                      arn ? arn : "without an ARN");
    return NULL;
}
void tag_resource(struct call *k)
{
    struct cloud_alarm *a = tagged(k);
    struct strbuf why = {0};
    k->has_result = true;
    if (a && tags_add(a->told, json_object_get(k->wire.in, "Tags"), &why)) alarms_save(k->cloudwatch, k);
    else if (a) cloudwatch_refuse(k, 400, "InvalidParameterValue", "%s", strbuf_cstr(&why));
    strbuf_fini(&why);
}
void untag_resource(struct call *k)
{
    struct cloud_alarm *a = tagged(k);
    size_t i;
    json_t *key, *tags = a ? json_object_get(a->told, "Tags") : NULL;
    json_array_foreach(json_object_get(k->wire.in, "TagKeys"), i, key)
    {
        size_t at = json_is_string(key) ? tag_place(tags, json_string_value(key)) : json_array_size(tags);
        if (at < json_array_size(tags)) json_array_remove(tags, at);
    }
    k->has_result = true;
    if (a) alarms_save(k->cloudwatch, k);
}
void list_tags_for_resource(struct call *k)
{
    const struct cloud_alarm *a = tagged(k);
    const json_t *tags = a ? json_object_get(a->told, "Tags") : NULL;
    if (a) cloudwatch_done(k, tags ? json_pack("{s:O}", "Tags", tags) : json_pack("{s:[]}", "Tags"));
}
