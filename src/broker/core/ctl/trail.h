/* Says what a decision changes in topics, settings, ACLs, users and quotas, for the log. Pure. */
#ifndef MOLDAU_CTL_TRAIL_H
#define MOLDAU_CTL_TRAIL_H

#include "ctl/ctl.h"

/* Appends a printable line for each change, which begins with `who`. The image is the one before the records,
 * and gives the old values. No secret is shown. */
void trail_describe(const struct image *im, const struct ctl_records *rs, const char *who,
                    struct strbuf *out);

#endif
