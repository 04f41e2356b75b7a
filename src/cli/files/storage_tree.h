/* A metadata image as the file tree of Kafka's metadata shell. Directories are JSON objects, and files are
 * strings. */
#ifndef MOLDAU_STORAGE_TREE_H
#define MOLDAU_STORAGE_TREE_H

#include <jansson.h>

/* Replays a snapshot or the first segment of a metadata log. Exits with 1 if it is unreadable. */
json_t *storage_tree_read(const char *path);

#endif
