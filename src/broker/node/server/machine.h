/* What a program on a machine of AWS may ask about that machine (IMDSv2), as far as clients of Amazon MSK do:
 * version 1.1 of its login module for Java asks for the region when the broker's name does not tell it. */
#ifndef MOLDAU_MACHINE_H
#define MOLDAU_MACHINE_H

#include "web/web.h"

#define MACHINE_ROUTES 2
/* arn: of the cluster; its region and account are told. arg memory lives as long as the process. */
void machine_routes(const char *arn, struct web_route routes[MACHINE_ROUTES]);

#endif
