#include "console/person.h"

static bool has_prefix(const char *name, const char *prefix)
{
    return strncmp(name, prefix, strlen(prefix)) == 0;
}

static enum role role_granted(const struct person *p, const struct setup *s, const struct setup_cluster *c,
                              const char *name)
{
    enum role role = setup_has_logins(s) ? ROLE_NONE : ROLE_ADMINISTER;
    for (size_t i = 0; i < p->accounts_n; i++)
        for (size_t k = 0; k < p->accounts[i]->roles.n; k++) {
            const struct setup_grant *g = &p->accounts[i]->grants[k];
            if (g->role > role && (!g->cluster || g->cluster == c) && (!name || has_prefix(name, g->prefix)))
                role = g->role;
        }
    return role;
}

enum role person_role(const struct person *p, const struct setup *s, const struct setup_cluster *c,
                      const char *name)
{
    enum role role = role_granted(p, s, c, name);
    return role && (s->read_only || c->read_only) ? ROLE_SEE : role;
}

bool person_is_auditor(const struct person *p, const struct setup *s)
{
    return role_granted(p, s, NULL, "") == ROLE_ADMINISTER;
}

static bool is_unmasked(const struct person *p, const struct setup *s, const struct setup_cluster *c,
                        const char *topic)
{
    for (size_t i = 0; i < p->accounts_n; i++) {
        const struct person alone = {.accounts = {p->accounts[i]}, .accounts_n = 1};
        if (p->accounts[i]->unmasked && role_granted(&alone, s, c, topic)) return true;
    }
    return false;
}

bool person_is_masked(const struct person *p, const struct setup *s, const struct setup_cluster *c)
{
    for (size_t i = 0; i < s->masks_n; i++)
        if (setup_mask_covers(&s->masks[i], s, c, NULL)) return !is_unmasked(p, s, c, "");
    return false;
}

const struct mask *person_mask(const struct person *p, const struct setup *s, const struct setup_cluster *c,
                               const char *topic, struct arena *a)
{
    struct mask *all = arena_zalloc(a, 1, sizeof *all);
    size_t n = 0, origins_n = 0;
    bool any = false, origin_key = false;
    if (is_unmasked(p, s, c, topic)) return NULL;
    for (size_t i = 0; i < s->masks_n; i++) n += 3 * s->masks[i].fields.n;
    for (size_t i = 0; i < s->masks_n; i++) origins_n += s->masks[i].topics.n;
    all->fields = arena_zalloc(a, n, sizeof *all->fields);
    all->origins = arena_zalloc(a, origins_n, sizeof *all->origins);
    for (size_t i = 0; i < s->masks_n; i++) {
        const struct setup_mask *m = &s->masks[i];
        bool named = setup_mask_covers(m, s, c, topic);
        /* Dead letters and restores carry the fields into topics of any name. */
        if (!named && !(m->fields.n && setup_mask_covers(m, s, c, NULL))) continue;
        any = true;
        all->key |= named && m->key;
        all->nameless |= named;
        origin_key |= m->key;
        for (size_t k = 0; !named && k < m->topics.n; k++) all->origins[all->origins_n++] = m->topics.v[k];
        for (size_t k = 0; k < m->fields.n; k++) {
            const char *dot = strrchr(m->fields.v[k], '.'),
                       *slash = strrchr(m->fields.v[k], '/'); /* it may be a path */
            all->fields[all->fields_n++] = m->fields.v[k];
            if (dot) all->fields[all->fields_n++] = dot + 1;
            if (slash) all->fields[all->fields_n++] = slash + 1;
        }
    }
    if (!any) return NULL;
    mask_init(all);

    struct mask *of_origin = arena_zalloc(a, 1, sizeof *of_origin);
    *of_origin = *all;
    of_origin->nameless = true;
    of_origin->key = origin_key;
    all->of_origin = of_origin;
    return all;
}
