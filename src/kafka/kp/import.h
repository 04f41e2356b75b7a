/* The values in the messages of proto/moldau. */
#ifndef MOLDAU_KP_IMPORT_H
#define MOLDAU_KP_IMPORT_H

#include "base/base.h"

enum import_action { IMPORT_BEGIN, IMPORT_RAISE, IMPORT_STOP, IMPORT_FINISH };
enum import_state { IMPORT_NONE, IMPORT_HIDDEN, IMPORT_READABLE, IMPORT_FINISHED };

/* The highest leader epoch that can be imported. It leaves room for the importing cluster's own. */
#define IMPORT_EPOCH_MAX 2000000000

#endif
