/* Which settings are secrets, and how they are kept out of messages. */
#ifndef MOLDAU_CONSOLE_SECRET_H
#define MOLDAU_CONSOLE_SECRET_H

#include "base/strbuf.h"

#define SECRET_HIDDEN "[hidden]"

/* By words in the name, such as "password", or by a login or token in the value. */
bool secret_is_likely(const char *name, const char *value);
/* Replaces the value in the text, and the password or token within it, which a message may quote alone. */
void secret_scrub(struct strbuf *text, const char *value);

#endif
