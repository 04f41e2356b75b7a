/* The values in the messages of proto/moldau. */
#ifndef MOLDAU_KP_IMPORT_H
#define MOLDAU_KP_IMPORT_H

#include "base/base.h"

enum import_action { IMPORT_BEGIN, IMPORT_RAISE, IMPORT_STOP, IMPORT_FINISH, IMPORT_NOTE };
enum import_state { IMPORT_NONE, IMPORT_HIDDEN, IMPORT_READABLE, IMPORT_FINISHED };

/* The highest leader epoch that can be imported. It leaves room for the importing cluster's own. */
#define IMPORT_EPOCH_MAX 2000000000

/* A cluster's own producer ids continue far above the imported ones, since a source goes on numbering. An id
 * that no counting reaches needs no room, and must not use up the rest. */
#define IMPORT_PRODUCER_LEAP 1000000000
#define IMPORT_PRODUCERS_END_MAX ((int64_t)1 << 52)
static inline int64_t import_producers_end(int64_t end, int64_t producer_id)
{
    return producer_id < IMPORT_PRODUCERS_END_MAX ? max_i64(end, producer_id + 1) : end;
}
static inline int64_t import_producer_floor(int64_t producers_end)
{
    return (producers_end / IMPORT_PRODUCER_LEAP + 2) * IMPORT_PRODUCER_LEAP;
}

enum mirror_action {
    MIRROR_CREATE,
    MIRROR_ALTER,
    MIRROR_PAUSE,
    MIRROR_RESUME,
    MIRROR_PROMOTE,
    MIRROR_FAIL_OVER,
    MIRROR_DELETE,
    MIRROR_STORE,
};
enum mirror_state { MIRROR_ACTIVE, MIRROR_PAUSED, MIRROR_PROMOTED, MIRROR_FAILED_OVER, MIRROR_STATES_N };
static inline const char *mirror_state_name(int state)
{
    static const char *const names[] = {"active", "paused", "promoted", "failed-over"};
    return state >= 0 && state < MIRROR_STATES_N ? names[state] : "unknown";
}

/* A mirror's ConfigRecords have resource type 0. These begin their resource, and the keys of its login. */
#define MIRROR_RESOURCE_PREFIX "mirror/"
#define MIRROR_SETTING_PREFIX "setting."
#define MIRROR_FILE_PREFIX "file."
static inline bool mirror_take_prefix(struct slice *s, const char *prefix)
{
    size_t n = strlen(prefix);
    if (s->n < n || memcmp(s->p, prefix, n) != 0) return false;
    *s = slice_of(s->p + n, s->n - n);
    return true;
}
static inline bool mirror_is_secret(int8_t resource_type, struct slice resource, struct slice key)
{
    return resource_type == 0 && mirror_take_prefix(&resource, MIRROR_RESOURCE_PREFIX) &&
           (mirror_take_prefix(&key, MIRROR_SETTING_PREFIX) || mirror_take_prefix(&key, MIRROR_FILE_PREFIX));
}
#define MIRROR_HIDDEN "(redacted)"
#define MIRROR_SILENT_MS 10000 /* a source that has not answered for so long is a problem */

/* How a setting of a mirror's login names one of the files that come with it. */
#define MIRROR_FILE_FORMAT "${mirror.file.%d}"
#define MIRROR_FILES_MAX 8
/* Whether the value of a client's setting or JAAS option is a path. */
static inline bool mirror_names_file(struct slice name)
{
    static const char *const ends[] = {".location", ".file", "keyTab"};
    for (size_t i = 0; i < NELEMS(ends); i++)
        if (name.n >= strlen(ends[i]) &&
            memcmp(name.p + name.n - strlen(ends[i]), ends[i], strlen(ends[i])) == 0)
            return true;
    return false;
}

/* Names the group for which a backup commits its offsets. They concern one cluster, so no copy takes them
 * along. */
#define BACKUP_GROUP_PREFIX "moldau-backup-"

/* Part of a mirror's note about each share group of its source. */
#define MIRROR_SHARE_NOTE "gets its position only from --promote."

#endif
