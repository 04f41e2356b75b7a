/* The words with which people write an ACL, and which of them fit together. */
#ifndef MOLDAU_ACL_WORDS_H
#define MOLDAU_ACL_WORDS_H

#include "auth/acl.h"

/* Returns the number below `end` that has this name, or 0. AlterConfigs, alter_configs and ALTERCONFIGS are
 * the same word. */
int acl_number_of(const char *word, const char *(*name)(int), int end);
#define ACL_BIT(operation) (1u << ACL_##operation)
/* Returns a bit for each operation that this type of resource has. */
unsigned acl_operations_of(int type);

#endif
