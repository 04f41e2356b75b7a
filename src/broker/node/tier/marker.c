#include "tier/marker.h"
#include "base/props.h"

#define MARKER_BYTES_MAX 4096

int tier_marker_check(struct os *os, const char *path, const char *id, struct strbuf *why)
{
    struct strbuf text = {0};
    int rc = os_read_file(os, path, MARKER_BYTES_MAX, &text);
    bool same = rc == 0 && slice_eq_cstr(java_trim(strbuf_slice(&text)), id);
    strbuf_fini(&text);
    if (same) return 0;
    if (rc && rc != ERR_NOENT) strbuf_printf(why, "cannot read the ID of the store: %s", os_why());
    else
        strbuf_printf(why,
                      "%s %s; is the disk mounted? If this directory is the store, write %s into that file",
                      path, rc ? "is gone" : "lacks the cluster's moldau.remote.storage.id", id);
    return ERR_INVALID_CONFIG;
}

/* The lock keeps brokers that start together from writing different IDs. */
static int marker_write(struct os *os, const char *path)
{
    struct os_stat st;
    int fd = os_open(os, path, OS_WRITE | OS_CREATE);
    if (fd < 0) return fd;
    int rc = os_lock(os, fd);
    if (rc == 0) rc = os_fstat(os, fd, &st);
    if (rc == 0 && st.size == 0) {
        struct uuid id;
        char text[UUID_TEXT_BYTES];
        os_entropy(os, &id, sizeof id);
        uuid_format(id, text);
        text[sizeof text - 1] = '\n';
        if ((rc = os_pwrite(os, fd, text, sizeof text, 0)) == 0) rc = os_fdatasync(os, fd);
    }
    os_close(os, fd);
    return rc == ERR_BUSY ? 0 : rc;
}

int tier_marker_stamp(struct os *os, const char *path, struct uuid *id)
{
    struct strbuf text = {0};
    struct uuid found;
    int rc = marker_write(os, path);
    if (rc == 0) rc = os_read_file(os, path, MARKER_BYTES_MAX, &text);
    if (rc == 0 && uuid_parse(java_trim(strbuf_slice(&text)), &found) == 0) *id = found;
    strbuf_fini(&text);
    return rc;
}
