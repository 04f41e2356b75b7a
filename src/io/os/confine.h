/* What this process may reach of the file system, for good: Landlock, which needs no privileges. */
#ifndef MOLDAU_CONFINE_H
#define MOLDAU_CONFINE_H

#include "base/base.h"

struct os_reach {
    const char *path; /* a folder with all below it, or a file; one that is not there is passed over */
    bool write;       /* and make, rename, remove */
};
/* From now on only this, and no program can be started. Holds for threads that are started later, so it comes
 * before the first. False: this kernel cannot, and nothing was changed; os_why says more. */
bool os_confine(const struct os_reach *v, int n) MUST_USE;
/* os_why tells of it where it may be the reason. */
bool os_confined(void);

#endif
