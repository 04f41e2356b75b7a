/* Ranges of addresses in ACLs, such as 10.0.0.0/8 or 2001:db8::/32. */
#ifndef MOLDAU_CIDR_H
#define MOLDAU_CIDR_H

#include "base/base.h"

bool cidr_valid(struct slice range);
/* False if either is malformed, or if one is IPv4 and the other IPv6. */
bool cidr_contains(struct slice range, struct slice address);

#endif
