#include "base/topic_name.h"

#include "base/err.h"

#define TOPIC_NAME_MAX 249 /* told below */

int topic_name_check(struct slice name, struct strbuf *why)
{
    const char *p = (const char *)name.p, *wrong = NULL;
    if (name.n == 0) {
        strbuf_add_cstr(why, "Topic name is invalid: the empty string is not allowed");
        return ERR_INVALID_TOPIC_EXCEPTION;
    }
    for (size_t i = 0; i < name.n; i++) {
        char c = p[i];
        if ((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
            c == '_' || c == '-')
            continue;
        wrong = "' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'";
        break;
    }
    if (name.n > TOPIC_NAME_MAX) wrong = "' is longer than the max allowed length 249";
    if (slice_eq_cstr(name, ".") || slice_eq_cstr(name, "..")) wrong = "' is not allowed";
    if (!wrong) return 0;
    strbuf_add_cstr(why, "Topic name is invalid: '");
    strbuf_add_slice(why, name); /* any bytes: no printf */
    strbuf_add_cstr(why, wrong);
    return ERR_INVALID_TOPIC_EXCEPTION;
}

bool topic_name_is_internal(struct slice name)
{
    return slice_eq_cstr(name, "__consumer_offsets") || slice_eq_cstr(name, "__transaction_state") ||
           slice_eq_cstr(name, "__share_group_state");
}

bool topic_name_is_failure_of(struct slice topic, struct slice base)
{
    static const char *const suffixes[] = {"-retry", "-dlt", ".DLT"};
    if (!base.n || topic.n < base.n || memcmp(topic.p, base.p, base.n) != 0) return false;
    for (size_t i = 0; i < NELEMS(suffixes); i++)
        if (slice_eq_cstr(slice_of(topic.p + base.n, min_size(topic.n - base.n, strlen(suffixes[i]))),
                          suffixes[i]))
            return true;
    return false;
}
