/* ACLs, quotas and super users that name certificates as older releases wrote them. They hold, but no Java
 * broker would know them. */
#ifndef MOLDAU_OLD_NAMES_H
#define MOLDAU_OLD_NAMES_H

#include "access/access.h"

/* At the start: the log names them. */
void old_names_tell(const struct access *access, const struct image *image);

#endif
