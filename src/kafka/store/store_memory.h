/* A store in memory, for unit tests, fuzzers and the simulator. Retries do not wait. */
#ifndef MOLDAU_STORE_STORE_MEMORY_H
#define MOLDAU_STORE_STORE_MEMORY_H

#include "store/store.h"

enum store_fault {
    STORE_FAULT_NONE,
    STORE_FAULT_REQUEST_LOST,  /* the attempt has no effect, and is retried */
    STORE_FAULT_RESPONSE_LOST, /* it takes effect, and is retried */
    STORE_FAULT_DUPLICATED,    /* a put succeeds, and arrives once more after the next request */
    STORE_FAULT_REFUSED,       /* it has no effect, and fails with ERR_IO */
};
/* Decides the fault of each attempt, before it is made. It may use the store. */
typedef enum store_fault store_fault_cb(void *arg, const char *key);

/* cb may be NULL. Close the store with store_close, after the handles that store_conf.memory has opened. All
 * handles belong to one thread. */
struct store *store_memory_open(store_fault_cb *cb, void *arg);

#endif
