/* A table from an owner and a key to a pointer. One table holds all the names of a schema: the owner says
 * whose name it is. A zeroed table is empty. */
#ifndef MOLDAU_SCHEMA_LOOKUP_H
#define MOLDAU_SCHEMA_LOOKUP_H

#include "base/arena.h"
#include "base/map.h"

struct lookup {
    struct map map;
    struct arena arena; /* the entries, and anything else that should live as long */
};

void lookup_fini(struct lookup *t);
void *lookup_get(const struct lookup *t, const void *owner, struct slice key);
/* Copies the key. Returns the value that it replaced, or NULL. */
void *lookup_put(struct lookup *t, const void *owner, struct slice key, const void *value);

#endif
