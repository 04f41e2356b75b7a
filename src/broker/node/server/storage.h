/* Formatting and reading a broker's log directories: meta.properties, bootstrap, locks. */
#ifndef MOLDAU_STORAGE_H
#define MOLDAU_STORAGE_H

#include "broker/broker.h"

struct meta {
    bool found;
    bool of_zookeeper; /* the file has version 0 */
    int32_t node_id;
    char cluster_id[64];
    struct uuid dir_id;
};
/* The text of a meta.properties, which is cut up. ERR_FORMAT: not one of version 0 or 1. */
int meta_parse(char *text, struct meta *m) MUST_USE;
/* Whether two paths name one directory, which need not exist yet. */
bool storage_paths_are_one(const char *a, const char *b);
/* Reads dir/meta.properties. found is false if there is none. */
int storage_meta_read(struct os *os, const char *dir, struct meta *m, struct strbuf *why) MUST_USE;
int storage_meta_write(struct os *os, const char *dir, const struct meta *m) MUST_USE;
/* In three steps, each with a sentence in why when it fails:
 * storage_check makes missing directories, locks all and reads their meta.properties; one that the disk
 * refuses is logged and left offline, unless it is the last or holds the metadata log. A controller is
 * refused if its metadata log lies in another log directory than the settings say. Only a node
 * without a quorum's settings may be unformatted, and only if it has no metadata log. */
struct storage;
int storage_check(struct os *os, const struct conf *c, struct node *n, struct storage **out,
                  struct strbuf *why) MUST_USE;
/* storage_format writes what is missing: meta.properties with new directory ids, a cluster id. */
int storage_format(struct os *os, struct storage *st, struct node *n, struct prng *prng,
                   struct strbuf *why) MUST_USE;
/* Instead of it: takes back what storage_check made, so that a refused directory is as it was. */
void storage_undo(struct os *os, struct storage *st);
/* Unlocks the directories and frees what storage_check put into n. */
void storage_unlock(struct os *os, struct node *n);

/* The findings of `moldau server --check` about the directories, one on each line. */
struct inspection {
    struct strbuf *problems; /* the start would fail or find no topics, or a setting would not work */
    struct strbuf *notes;    /* it would only warn, or this cannot be told from here */
};
/* Predicts storage_check without changing or locking anything, and fills n like it. Returns true if the
 * metadata log's directory exists and can be read. Call storage_unlock afterwards. */
bool storage_inspect(struct os *os, const struct conf *c, struct node *n, const struct inspection *out);
/* Whether the path, or one of its parents, is something other than a directory. */
bool storage_path_is_blocked(struct os *os, const char *path);

#endif
