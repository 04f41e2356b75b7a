/* What this process may reach of the file system, for good: Landlock, which needs no privileges. */
#ifndef MOLDAU_CONFINE_H
#define MOLDAU_CONFINE_H

#include "base/base.h"

struct os_reach {
    const char *path; /* a folder with all below it, or a file; one that is not there is passed over */
    bool write;       /* and make, rename, remove */
    bool held;        /* it stays open, so its file system is busy: a rule does not outlive a mount */
};
/* From now on only this, and no program can be started. Holds for threads that are started later, so it comes
 * before the first. False: this kernel cannot, and nothing was changed; os_why says more. */
bool os_confine(const struct os_reach *v, int n) MUST_USE;
/* Tries the same on a thread of its own. Returns a directory that it would make unusable although it is
 * listed, as happens on some file systems, or NULL. */
const char *os_confine_try(const struct os_reach *v, int n);
/* os_why tells of it where it may be the reason. */
bool os_confined(void);
/* Returns true for a symbolic link, which the rule for its folder does not cover. */
bool os_is_link(const char *path);
/* Calls cb with the path of each symbolic link in a directory. Where the file system lists the types of its
 * entries, the others cost no system call. */
void os_each_link(const char *dir, void (*cb)(void *arg, const char *path), void *arg);

#endif
