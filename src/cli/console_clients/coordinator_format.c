/* {"key":{"type":1,"data":{…}},"value":{"version":4,"data":{…}}}, with "value":null for a deletion.
 * A formatter reads every record of its log and prints those of some types. Types that the log does not have
 * are left out, too. */
#include "console_clients/coordinator_format.h"
#include "base/err.h"
#include "kp/group_metadata_record.h"
#include "kp/legacy_offset_commit_record.h"
#include "kp/offset_commit_record.h"
#include "kp/share_group_member_metadata_record.h"
#include "kp/share_group_state_partition_metadata_record.h"
#include "kp/record_json.h"

struct coordinator_format {
    const char *class; /* the last part of its name */
    enum kp_log log;
    int16_t type_min, type_max;
};

const struct coordinator_format *coordinator_format_find(const char *class)
{
    static const struct coordinator_format known[] = {
        {"OffsetsMessageFormatter", KP_LOG_GROUP, KP_LEGACY_OFFSET_COMMIT_KEY_TYPE,
         KP_OFFSET_COMMIT_KEY_TYPE},
        {"GroupMetadataMessageFormatter", KP_LOG_GROUP, KP_GROUP_METADATA_KEY_TYPE,
         KP_GROUP_METADATA_KEY_TYPE},
        {"ShareGroupMessageFormatter", KP_LOG_GROUP, KP_SHARE_GROUP_MEMBER_METADATA_KEY_TYPE,
         KP_SHARE_GROUP_STATE_PARTITION_METADATA_KEY_TYPE},
        {"TransactionLogMessageFormatter", KP_LOG_TXN, 0, INT16_MAX},
        {"ShareGroupStateMessageFormatter", KP_LOG_SHARE, 0, INT16_MAX},
    };
    size_t n = strlen(class);
    while (n && class[n - 1] != '.' && class[n - 1] != '$') n--;
    for (size_t i = 0; i < NELEMS(known); i++)
        if (strcmp(class + n, known[i].class) == 0) return &known[i];
    return NULL;
}

int coordinator_format_add(const struct coordinator_format *f, const struct moldau_record *m, const char *end,
                           struct strbuf *out, struct strbuf *why)
{
    struct strbuf key, value, reason;
    if (!m->key) return 0;
    strbuf_init(&key);
    strbuf_init(&value);
    strbuf_init(&reason);
    int rc = kp_json_coordinator(f->log, slice_of(m->key, m->key_n), slice_of(m->value, m->value_n), true,
                                 &key, &value, &reason);
    if (rc == ERR_FORMAT)
        strbuf_printf(why, "Could not read record at offset %lld due to: %s", (long long)m->offset,
                      strbuf_cstr(&reason));
    else if (rc == 0) {
        int16_t type = (int16_t)load_be16(m->key);
        if (type >= f->type_min && type <= f->type_max)
            strbuf_printf(out, "{\"key\":%s,\"value\":%s}%s", strbuf_cstr(&key),
                          m->value ? strbuf_cstr(&value) : "null", end);
    }
    strbuf_fini(&key);
    strbuf_fini(&value);
    strbuf_fini(&reason);
    return rc == ERR_FORMAT ? rc : 0;
}
