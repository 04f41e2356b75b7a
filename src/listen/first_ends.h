/* Remembers where each partition ended when it first answered. A start at the end that has to wait for an
 * offline partition would otherwise skip what is written to the others meanwhile. */
#ifndef MOLDAU_LISTEN_FIRST_ENDS_H
#define MOLDAU_LISTEN_FIRST_ENDS_H

#include "listen/survey.h"

struct first_ends;

/* Replaces *p with the partition's first answer, if there is one. *ends begins as NULL. */
void first_ends_apply(struct first_ends **ends, struct survey_partition *p);
void first_ends_free(struct first_ends *ends);

#endif
