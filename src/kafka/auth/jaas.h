/* What stands in sasl.jaas.config: MODULE FLAG option="value" …; in the syntax of Java's login files. */
#ifndef MOLDAU_JAAS_H
#define MOLDAU_JAAS_H

#include "base/err.h"
#include "base/strbuf.h"

struct jaas {
    char *module; /* the class's full name */
    struct jaas_option {
        char *name, *value;
    } * options;
    int options_n;
};
/* why: what is wrong, without any value. */
int jaas_read(struct slice text, struct jaas *out, struct strbuf *why) MUST_USE;
void jaas_fini(struct jaas *j);
const char *jaas_option(const struct jaas *j, const char *name); /* NULL: it is not there */

#endif
