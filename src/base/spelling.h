/* Finds misspelled names. */
#ifndef MOLDAU_SPELLING_H
#define MOLDAU_SPELLING_H

#include "base/base.h"

/* Levenshtein's distance, or limit if it is not below, or if b has 128 bytes or more. */
size_t spelling_distance(struct slice a, struct slice b, size_t limit);

#endif
