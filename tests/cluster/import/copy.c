/* Imports files of record batches into a hidden topic, one file for each partition, as a restore does. It
 * goes on where an earlier run has stopped, and prints a line for each round of appends.
 *
 * Usage: copy BOOTSTRAP TOPIC REPLICAS stay|finish FILE... */
#include "client/importer.h"
#include "kp/batch_head.h"

#include <stdio.h>
#include <stdlib.h>

#define PIECE_BYTES 4096
#define FILES_MAX 16

/* Takes some whole batches from the front of *rest. */
static struct slice take_piece(struct slice *rest)
{
    struct slice piece = slice_of(rest->p, 0);
    struct batch_head h;
    while (piece.n < PIECE_BYTES && batch_head_parse(*rest, &h) == 0) {
        piece.n += (size_t)h.bytes;
        *rest = slice_of(rest->p + h.bytes, rest->n - (size_t)h.bytes);
    }
    return piece;
}

static int copy_all(struct importer *im, struct importer_topic *t, struct slice *rest, struct strbuf *why)
{
    struct importer_append appends[FILES_MAX] = {0};
    const int n = (int)min_i64(t->partitions_n, FILES_MAX);
    for (bool more = true; more;) {
        more = false;
        for (int i = 0; i < n; i++) {
            appends[i] = (struct importer_append){.topic = t,
                                                  .index = i,
                                                  .from_offset = appends[i].end_offset,
                                                  .batches = take_piece(&rest[i])};
            more |= appends[i].batches.n > 0;
        }
        int rc = importer_append(im, appends, n, why);
        if (rc) return rc;
        printf("%lld\n", (long long)appends[0].end_offset);
        fflush(stdout);
    }
    return 0;
}

int main(int argc, char **argv)
{
    struct strbuf why = {0}, files[FILES_MAX] = {0};
    struct slice rest[FILES_MAX] = {0};
    struct caller c;
    if (argc < 6 || argc - 5 > FILES_MAX) return 2;
    struct importer im = {.caller = &c, .owner = "a test"};
    struct importer_topic t = {.name = slice_cstr(argv[2]),
                               .hidden = true,
                               .partitions_n = argc - 5,
                               .replication_factor = (int16_t)strtol(argv[3], NULL, 10)};
    int rc = caller_open(&c, &(struct client_conf){.bootstrap = argv[1]}, &why);
    for (int i = 0; rc == 0 && i < t.partitions_n; i++) {
        rc = os_read_file(NULL, argv[5 + i], 64 << 20, &files[i]);
        rest[i] = strbuf_slice(&files[i]);
    }
    if (rc == 0) rc = importer_begin(&im, &t, 1, &why);
    if (rc == 0 && !t.finished) rc = copy_all(&im, &t, rest, &why);
    if (rc == 0 && strcmp(argv[4], "finish") == 0) rc = importer_finish(&im, &t, 1, &why);
    if (rc) fprintf(stderr, "%s: %s\n", err_name(rc), strbuf_cstr(&why));
    caller_close(&c);
    for (int i = 0; i < FILES_MAX; i++) strbuf_fini(&files[i]);
    strbuf_fini(&why);
    return rc != 0;
}
