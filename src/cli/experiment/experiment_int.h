/* Parts of moldau experiment. */
#ifndef MOLDAU_EXPERIMENT_INT_H
#define MOLDAU_EXPERIMENT_INT_H

#include "base/strbuf.h"

/* run acks --real: what an acknowledgement promises, with processes that are killed. The exit code. */
int experiment_acks(int argc, char **argv);
/* False, and a sentence to stderr, if it cannot be written. */
bool experiment_write_page(const char *path, const struct strbuf *page);

#endif
