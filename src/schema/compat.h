/* Helpers for the three compatibility checks: reporting, trials, and pairs of recursive types. */
#ifndef MOLDAU_SCHEMA_COMPAT_H
#define MOLDAU_SCHEMA_COMPAT_H

#include "schema/lookup.h"
#include "schema/trail.h"

struct compat {
    const struct schema *reader, *writer;
    struct trail trail;
    struct strbuf *reasons;
    size_t faults, reasons_n;
    struct lookup memo;
    struct compat_pair *accepted; /* the newest first */
};
typedef void compat_cb(struct compat *c, const void *reader, const void *writer);

/* Reports an incompatibility. type is Confluent's name for it; name, unless empty, extends the path. */
void compat_fault(struct compat *c, const char *name, const char *type, const char *fmt, ...)
    PRINTF_LIKE(4, 5);
/* Compares a pair once. Within its own comparison, a pair counts as compatible. */
bool compat_check(struct compat *c, const char *name, const void *reader, const void *writer, compat_cb *cb);
/* The same, but an incompatibility is neither reported nor counted. */
bool compat_try(struct compat *c, const void *reader, const void *writer, compat_cb *cb);

#endif
