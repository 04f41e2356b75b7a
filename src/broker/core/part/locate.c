#include "part/locate.h"
#include "base/logline.h"
#include "part/mover.h"

#include <stdio.h>

static bool dir_has_log(struct os *os, const struct log_dir *d, const struct log_search *x)
{
    char path[4200];
    snprintf(path, sizeof path, "%s/%s-%d", d->path, x->topic, x->index);
    return os_stat(os, path, &(struct os_stat){0}) == 0;
}

static struct log_location move_failed(const struct log_dir *dirs, int named, const struct log_search *x)
{
    logline(LOG_ERROR, x->topic, "cannot finish the move of partition %d to %s: %s", x->index,
            dirs[named].path, os_why());
    return x->spare ? (struct log_location){PLACE_NEW, named, -1}
                    : (struct log_location){PLACE_MISSING, -1, -1};
}

struct log_location locate_log(struct os *os, const struct log_dir *dirs, int dirs_n,
                               const struct log_search *x)
{
    struct place_evidence e = {.named = x->named, .alone = x->alone, .spare = x->spare};
    int named = -1, other = -1;
    for (int i = 0; i < dirs_n; i++) {
        e.some_offline |= !dirs[i].online;
        if (!dirs[i].online) continue;
        if (x->named == NAMED_ABSENT && uuid_eq(dirs[i].id, x->dir_id)) named = i;
        else if (other < 0 && dir_has_log(os, &dirs[i], x)) other = i;
    }
    if (named >= 0) e.named = NAMED_ONLINE;
    e.in_named = named >= 0 && dir_has_log(os, &dirs[named], x);
    e.in_other = other >= 0;
    if (named >= 0 && !e.in_named && dirs[named].moves &&
        mover_examine(os, dirs[named].path, other < 0 ? NULL : dirs[other].path, x->topic_id, x->topic,
                      x->index, &e.copy))
        return move_failed(dirs, named, x);

    enum log_place_verdict place = verdict_place(&e);
    if (place == PLACE_MOVED && mover_finish(os, dirs[named].path, x->topic_id, x->topic, x->index))
        return move_failed(dirs, named, x);
    if (place == PLACE_MOVED)
        logline(LOG_INFO, x->topic, "finished the move of partition %d to %s", x->index, dirs[named].path);
    if (place == PLACE_ELSEWHERE && named >= 0)
        logline(LOG_INFO, x->topic, "found partition %d in %s instead of %s", x->index, dirs[other].path,
                dirs[named].path);
    int dir = place == PLACE_MISSING ? -1 : place == PLACE_ELSEWHERE ? other : named;
    return (struct log_location){place, dir, place == PLACE_NAMED ? other : -1};
}
