#include "listen/first_ends.h"

#include <stdlib.h>

/* One topic, in a list of them. */
struct first_ends {
    struct first_ends *next;
    char *topic;
    struct survey_partition *v; /* in the order of their first answers */
    int n;
};

void first_ends_apply(struct first_ends **ends, struct survey_partition *p)
{
    struct first_ends *e = *ends;
    while (e && strcmp(e->topic, p->topic) != 0) e = e->next;
    if (!e) {
        e = xcalloc(1, sizeof *e);
        *e = (struct first_ends){.next = *ends, .topic = xstrdup(p->topic)};
        *ends = e;
    }
    int i = 0;
    while (i < e->n && e->v[i].index != p->index) i++;
    if (i == e->n && !p->answered) return;
    if (i == e->n) {
        e->v = xrealloc(e->v, (size_t)++e->n * sizeof *e->v);
        e->v[i] = *p;
    }
    if (p->answered && p->end < e->v[i].end) e->v[i] = *p; /* the log was truncated or replaced */
    e->v[i].topic = p->topic;
    *p = e->v[i];
}

void first_ends_free(struct first_ends *ends)
{
    for (struct first_ends *next; ends; ends = next) {
        next = ends->next;
        free(ends->topic);
        free(ends->v);
        free(ends);
    }
}
