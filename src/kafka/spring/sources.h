/* The files of a Spring Boot application as one list of settings: imports, profiles and placeholders. */
#ifndef MOLDAU_SPRING_SOURCES_H
#define MOLDAU_SPRING_SOURCES_H

#include "base/arena.h"
#include "spring/setting.h"
#include "spring/spring.h"

#define NAME_MAX_BYTES 256
#define FILES_MAX 64 /* that add to one configuration */

struct sources {
    const struct spring_source *from;
    struct strbuf *why;
    struct setting_list list; /* of the files */
    struct arena arena;       /* file names and profiles */
    const char *profiles;     /* the active ones, with commas between; NULL: not known yet */
    const char *files[FILES_MAX];
    int files_n;
    bool application; /* the file has settings of more than a client */
    int expansions;
};

/* Fills s->list with the settings of the active profiles. A later one overrides an earlier one. */
int sources_load(struct sources *s) MUST_USE;
/* Appends text, a value of t, with its placeholders replaced. */
int sources_expand(struct sources *s, const struct setting *t, const char *text, struct strbuf *out) MUST_USE;

/* Both put the place and name of t before the text. sources_refuse returns ERR_INVALID_CONFIG. */
int sources_refuse(struct sources *s, const struct setting *t, const char *fmt, ...) PRINTF_LIKE(3, 4);
void sources_warn(struct sources *s, const struct setting *t, const char *text);

#endif
