/* The values in the messages of proto/moldau. */
#ifndef MOLDAU_KP_IMPORT_H
#define MOLDAU_KP_IMPORT_H

#include "base/base.h"

enum import_action { IMPORT_BEGIN, IMPORT_RAISE, IMPORT_STOP, IMPORT_FINISH };
enum import_state { IMPORT_NONE, IMPORT_HIDDEN, IMPORT_READABLE, IMPORT_FINISHED };

/* The highest leader epoch that can be imported. It leaves room for the importing cluster's own. */
#define IMPORT_EPOCH_MAX 2000000000

enum mirror_action {
    MIRROR_CREATE,
    MIRROR_ALTER,
    MIRROR_PAUSE,
    MIRROR_RESUME,
    MIRROR_PROMOTE,
    MIRROR_FAIL_OVER,
    MIRROR_DELETE,
    MIRROR_CHANGE_ACLS,
};
enum mirror_state { MIRROR_ACTIVE, MIRROR_PAUSED, MIRROR_PROMOTED, MIRROR_FAILED_OVER, MIRROR_STATES_N };
static inline const char *mirror_state_name(int state)
{
    static const char *const names[] = {"active", "paused", "promoted", "failed-over"};
    return state >= 0 && state < MIRROR_STATES_N ? names[state] : "unknown";
}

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

/* Ends a mirror's note about each share group of its source. */
#define MIRROR_SHARE_NOTE "gets its position only from --promote."

#endif
