/* A run with two clusters, of which one mirrors the other and finally takes over. */
#ifndef MOLDAU_SIM_MIRROR_H
#define MOLDAU_SIM_MIRROR_H

#include "world.h"

void mirror_run(int64_t seconds);

#endif
