#include "conf/protect.h"
#include "base/err.h"
#include "base/props.h"
#include "base/text.h"

#include <ctype.h>

int protect_check(const struct conf *c, struct strbuf *why)
{
    size_t n;
    const struct slice *v = conf_list(c, CONF_MOLDAU_PROTECTED_TOPICS, &n);
    for (size_t i = 0; i < n; i++)
        for (size_t k = 0; k < v[i].n; k++) {
            if (isalnum(v[i].p[k]) || (v[i].p[k] && strchr("._-*", v[i].p[k]))) continue;
            strbuf_printf(
                why,
                PROTECTED_TOPICS
                " takes topic names with commas between them, in which * stands for any text, not %.*s",
                (int)v[i].n, (const char *)v[i].p);
            return ERR_INVALID_CONFIG;
        }
    return 0;
}

/* ".*" means the same as "*", so that someone who thinks of a regular expression protects no less. */
static size_t wildcard_bytes(struct slice pattern, size_t at)
{
    if (at < pattern.n && pattern.p[at] == '*') return 1;
    return at + 1 < pattern.n && pattern.p[at] == '.' && pattern.p[at + 1] == '*' ? 2 : 0;
}

static bool matches(struct slice pattern, struct slice name)
{
    size_t p = 0, i = 0, after_wildcard = 0, covered = 0;
    while (p < pattern.n || i < name.n) {
        if (wildcard_bytes(pattern, p)) {
            after_wildcard = p += wildcard_bytes(pattern, p);
            covered = i;
        } else if (p < pattern.n && i < name.n && pattern.p[p] == name.p[i]) p++, i++;
        else if (after_wildcard && covered < name.n) p = after_wildcard, i = ++covered;
        else return false;
    }
    return true;
}

static bool layer_has(const struct conf *c, int layer, struct slice topic)
{
    for (struct slice list = c->settings[CONF_MOLDAU_PROTECTED_TOPICS].text[layer]; list.n;)
        if (matches(java_trim(text_take_until(&list, ',')), topic)) return true;
    return false;
}

/* A list that is set at run time adds to that of the file, instead of replacing it. */
bool protect_has(const struct conf *c, struct slice topic)
{
    for (int layer = 0; layer < CONF_LAYERS; layer++)
        if (layer_has(c, layer, topic)) return true;
    return false;
}

bool protect_file_has(const struct conf *c, struct slice topic)
{
    return layer_has(c, CONF_LAYER_STATIC, topic);
}

bool protect_file_has_any(const struct conf *c)
{
    return c->settings[CONF_MOLDAU_PROTECTED_TOPICS].text[CONF_LAYER_STATIC].n > 0;
}

bool protect_has_any(const struct conf *c)
{
    for (int layer = 0; layer < CONF_LAYERS; layer++)
        if (c->settings[CONF_MOLDAU_PROTECTED_TOPICS].text[layer].n) return true;
    return false;
}

bool protect_keeps_less(const struct conf_topic *was, const struct conf_topic *now)
{
    if (was->remote_storage_enable && !now->remote_storage_enable) return true;
    if (now->cleanup_compact &&
        (!was->cleanup_compact || now->min_compaction_lag_ms < was->min_compaction_lag_ms ||
         now->delete_retention_ms < was->delete_retention_ms))
        return true;
    return now->cleanup_delete &&
           (limit_is_lower(now->retention_ms, was->cleanup_delete ? was->retention_ms : -1) ||
            limit_is_lower(now->retention_bytes, was->cleanup_delete ? was->retention_bytes : -1));
}
