/* Java's properties: files and name=value texts. */
#ifndef MOLDAU_PROPERTIES_H
#define MOLDAU_PROPERTIES_H

#include "base/strbuf.h"

/* A Java .properties file or "k=v" texts as a list of pairs; later ones win. */
struct properties {
    char **names, **values;
    int n;
};
/* ERR_* with a sentence in why. Java's clients and brokers trim their settings, and so does properties_file;
 * record readers and formatters take them raw: a separator may be a blank. */
int properties_file(struct properties *p, const char *path, struct strbuf *why) MUST_USE;
int properties_raw_file(struct properties *p, const char *path, struct strbuf *why) MUST_USE;
void properties_trim(struct properties *p);
int properties_add(struct properties *p, const char *text, struct strbuf *why) MUST_USE; /* "k=v" */
const char *properties_get(const struct properties *p, const char *name);
/* Whether it is "true"; otherwise: what holds where it is missing. */
bool properties_flag(const struct properties *p, const char *name, bool otherwise);
void properties_set(struct properties *p, const char *name, const char *value);
void properties_free(struct properties *p);

#endif
