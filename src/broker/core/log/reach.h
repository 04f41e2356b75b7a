/* How far the files of a log reach, without opening it. */
#ifndef MOLDAU_LOG_REACH_H
#define MOLDAU_LOG_REACH_H

#include "log/log.h"

/* Whether the log in dir is known to end at or after this offset. Reads only the batch headers that follow
 * its last index entry. Blocking. */
bool log_reaches(struct os *os, const char *dir, int64_t offset);

#endif
