#include "auth/acl_words.h"

static const unsigned supported[ACL_RESOURCES_END] = {
    [ACL_TOPIC] = ACL_BIT(ALL) | ACL_BIT(READ) | ACL_BIT(WRITE) | ACL_BIT(CREATE) | ACL_BIT(DELETE) |
                  ACL_BIT(ALTER) | ACL_BIT(DESCRIBE) | ACL_BIT(DESCRIBE_CONFIGS) | ACL_BIT(ALTER_CONFIGS),
    [ACL_GROUP] = ACL_BIT(ALL) | ACL_BIT(READ) | ACL_BIT(DELETE) | ACL_BIT(DESCRIBE) |
                  ACL_BIT(DESCRIBE_CONFIGS) | ACL_BIT(ALTER_CONFIGS),
    [ACL_CLUSTER] = ACL_BIT(ALL) | ACL_BIT(CREATE) | ACL_BIT(ALTER) | ACL_BIT(DESCRIBE) |
                    ACL_BIT(CLUSTER_ACTION) | ACL_BIT(DESCRIBE_CONFIGS) | ACL_BIT(ALTER_CONFIGS) |
                    ACL_BIT(IDEMPOTENT_WRITE),
    [ACL_TRANSACTIONAL_ID] = ACL_BIT(ALL) | ACL_BIT(WRITE) | ACL_BIT(DESCRIBE) | ACL_BIT(TWO_PHASE_COMMIT),
    [ACL_DELEGATION_TOKEN] = ACL_BIT(ALL) | ACL_BIT(DESCRIBE),
    [ACL_USER] = ACL_BIT(ALL) | ACL_BIT(CREATE_TOKENS) | ACL_BIT(DESCRIBE_TOKENS),
};

int acl_number_of(const char *word, const char *(*name)(int), int end)
{
    for (int i = 1; i < end; i++) {
        const char *a = word, *b = name(i);
        while (b && *a && *b) {
            if (*a == '_') a++;
            else if (*b == '_') b++;
            else if ((*a | 0x20) == (*b | 0x20)) a++, b++;
            else break;
        }
        if (b && !*a && !*b) return i;
    }
    return 0;
}

unsigned acl_operations_of(int type)
{
    ASSERT(type >= 0);
    ASSERT(type < ACL_RESOURCES_END);
    return supported[type];
}
