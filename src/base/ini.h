/* Files of sections as AWS's tools read them, by Python's configparser: [name], then name = value or
 * name: value; names in any letter case. */
#ifndef MOLDAU_INI_H
#define MOLDAU_INI_H

#include "base/base.h"

struct ini {
    struct slice text;                 /* what is left */
    struct slice section, name, value; /* as far as read; a section begins: no name and no value */
    int line;                          /* from 1 on */
};
enum ini_row { INI_END, INI_SECTION, INI_SETTING, INI_OPEN_HEADER /* it lacks the ] */, INI_ODD };

void ini_init(struct ini *i, struct slice file);
/* The next row that is no comment and not blank. */
enum ini_row ini_next(struct ini *i);
bool ini_is(const struct ini *i, const char *name);

#endif
