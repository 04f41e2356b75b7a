#include "spring/setting.h"
#include "base/err.h"
#include "base/grow.h"
#include "base/props.h"

#include <stdlib.h>

#define DISTANCE_NAME_MAX 100 /* bytes; longer names are near to none */

void setting_add(struct setting_list *l, struct slice name, struct slice value, int line, int document)
{
    l->v = grown(l->v, l->n, &l->cap, sizeof *l->v);
    l->v[l->n++] = (struct setting){.name = xstrndup(name.p, name.n),
                                    .value = xstrndup(value.p, value.n),
                                    .line = line,
                                    .document = document};
}

void setting_list_free(struct setting_list *l)
{
    for (int i = 0; i < l->n; i++) {
        free(l->v[i].name);
        free(l->v[i].value);
        free(l->v[i].written);
    }
    free(l->v);
    *l = (struct setting_list){0};
}

int setting_distance(const char *a, const char *b, int most)
{
    size_t an = strlen(a), bn = strlen(b);
    int row[DISTANCE_NAME_MAX + 1];
    if (an > DISTANCE_NAME_MAX || bn > DISTANCE_NAME_MAX) return most + 1;
    for (size_t j = 0; j <= bn; j++) row[j] = (int)j;
    for (size_t i = 1; i <= an; i++) {
        int before = row[0], least = row[0] = (int)i;
        for (size_t j = 1; j <= bn; j++) {
            int above = row[j], best = before + (a[i - 1] != b[j - 1]);
            if (above + 1 < best) best = above + 1;
            if (row[j - 1] + 1 < best) best = row[j - 1] + 1;
            before = above;
            row[j] = best;
            if (best < least) least = best;
        }
        if (least > most) return most + 1;
    }
    return row[bn] > most ? most + 1 : row[bn];
}

#define ACTIVATE "spring.config.activate."

int setting_properties(struct setting_list *l, const char *file, struct slice text, struct strbuf *why)
{
    struct props p;
    int rc = 0, banners = 0;
    props_init(&p, text);
    for (int more; rc == 0 && (more = props_next(&p)) != 0;) {
        if (more > 0 && l->n < SETTINGS_MAX) {
            /* Spring would apply a condition behind a banner to the settings above it too. */
            banners += p.follows_dashes && strncmp(strbuf_cstr(&p.name), ACTIVATE, strlen(ACTIVATE)) == 0;
            setting_add(l, strbuf_slice(&p.name), java_trim(strbuf_slice(&p.value)), p.line,
                        p.document + banners);
            continue;
        }
        strbuf_printf(why, "%s:%d: ", file, p.line);
        if (more < 0) strbuf_add_cstr(why, p.problem);
        else strbuf_printf(why, "more than %d settings", SETTINGS_MAX);
        rc = ERR_FORMAT;
    }
    props_fini(&p);
    return rc;
}
