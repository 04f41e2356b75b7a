/* Java's properties: files and name=value texts. */
#ifndef MOLDAU_PROPERTIES_H
#define MOLDAU_PROPERTIES_H

#include "auth/settings.h"
#include "base/strbuf.h"

/* A Java .properties file or "k=v" texts as a list of pairs; later ones win. */
struct properties;
typedef int properties_read_cb(struct properties *p, const char *path, struct strbuf *why);
struct properties {
    char **names, **values;
    int n;
    /* The last file that held credentials, and how to read it again; NULL: none. */
    char *file;
    properties_read_cb *read;
};
/* ERR_* with a sentence in why. Java's clients and brokers trim their settings, and so does properties_file,
 * which also resolves placeholders. Record readers and formatters take them raw: a separator may be a blank.
 */
int properties_file(struct properties *p, const char *path, struct strbuf *why) MUST_USE;
int properties_raw_file(struct properties *p, const char *path, struct strbuf *why) MUST_USE;
void properties_trim(struct properties *p);
/* Replaces the placeholders of the config providers that `providers` configures, which may be p itself. */
int properties_resolve(struct properties *p, const struct properties *providers, struct strbuf *why) MUST_USE;
int properties_add(struct properties *p, const char *text, struct strbuf *why) MUST_USE; /* "k=v" */
const char *properties_get(const struct properties *p, const char *name);
/* The same as a settings_cb. */
const char *properties_setting(const void *p, const char *name);
/* Whether it is "true"; otherwise: what holds where it is missing. */
bool properties_flag(const struct properties *p, const char *name, bool otherwise);
void properties_set(struct properties *p, const char *name, const char *value);
/* Notes that p's credentials, if it has any, can be read again in this way. */
void properties_note_file(struct properties *p, const char *path, properties_read_cb *read);
/* For a copy of properties: takes over the file of `from`, unless p has one. */
void properties_inherit_file(struct properties *p, const struct properties *from);
/* Adds what p's file holds now to out. Returns false if there is none, or if it cannot be read twice. */
bool properties_read_again(const struct properties *p, struct properties *out);
/* Reads a file and passes its properties to take. The second is a client_file_cb. */
int properties_pass_as(properties_read_cb *read, const char *path,
                       void (*take)(void *to, const struct setting_source *from), void *to,
                       struct strbuf *why) MUST_USE;
int properties_pass(const char *path, void (*take)(void *to, const struct setting_source *from), void *to,
                    struct strbuf *why) MUST_USE;
/* Returns true for a property that says how to reach a cluster or to log in. */
bool properties_is_connection(const char *name);
void properties_free(struct properties *p);

#endif
