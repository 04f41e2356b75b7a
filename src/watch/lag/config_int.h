/* Sections and their settings, between what a section means (config.c) and how one is read (config_read.c).
 */
#ifndef MOLDAU_LAG_CONFIG_INT_H
#define MOLDAU_LAG_CONFIG_INT_H

#include "lag/config.h"
#include "base/form.h"

struct conf_reader {
    struct lag_config *c;
    const struct lag_config_from *from;
    const struct toml *file;
    struct strbuf *notes, *why;
    bool failed;
};
struct conf_section {
    const char *of, *name; /* [of.name]; name may be "" */
    const struct toml *table;
};

/* "PATH:LINE: [section] sentence", the first one only. Returns NULL. */
void *conf_refuse(struct conf_reader *r, const struct conf_section *s, const char *setting, const char *fmt,
                  ...) PRINTF_LIKE(4, 5);
void conf_note(struct conf_reader *r, const struct conf_section *s, const char *setting, const char *fmt, ...)
    PRINTF_LIKE(4, 5);
/* Fills into with the section's settings: from the environment, the file, or their defaults. Names that are
 * not in the table are noted, or refused if they may be meant to protect something. */
void conf_read(struct conf_reader *r, const struct conf_section *s, const struct form_field *settings,
               size_t n, void *into);
/* Returns true if name may be a misspelling of known. */
bool conf_resembles(const char *name, const char *known);
/* Returns the setting for logins, TLS or filters that name is or resembles, or NULL. */
const char *conf_guard_resembled(const char *name);
/* Is it given, by the file or by the environment? */
bool conf_given(const struct conf_reader *r, const struct conf_section *s, const char *setting);
/* [of.a], [of.b], …: an array of so many elements, zeroed; *sections has their tables. */
void *conf_sections(struct conf_reader *r, const char *of, size_t size, int *n,
                    struct conf_section **sections);
/* host:port as Burrow checks it; blank: the host may be missing. */
bool conf_host_port(const char *s, bool blank);

#endif
