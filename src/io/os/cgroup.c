#include "os/cgroup.h"
#include "base/text.h"
#include "os/os.h"

#include <limits.h>
#include <stdlib.h>

#define FILE_BYTES_MAX 65536

/* A group without that controller has no such file, which then adds nothing. */
static void file_add(const char *mount, struct slice controllers, struct slice group, const char *name,
                     struct strbuf *out)
{
    struct strbuf path = {0};
    strbuf_printf(&path, "%s/%.*s%.*s/%s", mount, (int)controllers.n, (const char *)controllers.p,
                  (int)group.n, (const char *)group.p, name);
    (void)!os_read_file(NULL, path.s, FILE_BYTES_MAX, out);
    strbuf_fini(&path);
}

/* Version 2 names no controllers. An unlimited quota is "max" there, and -1 in version 1. */
static int64_t group_cpus(const char *mount, struct slice controllers, struct slice group)
{
    struct strbuf text = {0};
    file_add(mount, controllers, group, controllers.n ? "cpu.cfs_quota_us" : "cpu.max", &text);
    if (controllers.n) file_add(mount, controllers, group, "cpu.cfs_period_us", &text);
    const char *rest = strbuf_cstr(&text);
    int64_t quota = text_take_i64(&rest, 0), period = text_take_i64(&rest, 0);
    strbuf_fini(&text);
    return quota > 0 && period > 0 ? (quota - 1) / period + 1 : INT_MAX;
}

int os_cgroup_cpus(const char *groups, const char *mount)
{
    struct strbuf text = {0};
    int64_t cpus = INT_MAX;
    (void)!os_read_file(NULL, groups, FILE_BYTES_MAX, &text);
    for (struct slice rest = strbuf_slice(&text); rest.n;) {
        struct slice group = text_take_until(&rest, '\n'); /* ID:CONTROLLERS:PATH */
        text_take_until(&group, ':');
        struct slice controllers = text_take_until(&group, ':');
        if (controllers.n && !memmem(controllers.p, controllers.n, "cpu", 3)) continue;
        /* A container may see the host's path, with its own group mounted as the root. */
        for (size_t n = 0; n <= group.n; n++)
            if (n == group.n || group.p[n] == '/')
                cpus = min_i64(cpus, group_cpus(mount, controllers, slice_of(group.p, n)));
    }
    strbuf_fini(&text);
    return (int)cpus;
}
