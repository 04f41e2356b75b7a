#include "experiment/assign.h"

#include <stdlib.h>

static int by_id(const void *a, const void *b)
{
    return slice_cmp(((const struct assign_member *)a)->id, ((const struct assign_member *)b)->id);
}

void assign_range(struct assign_member *m, int n, int32_t partitions)
{
    qsort(m, (size_t)n, sizeof *m, by_id);
    int32_t at = 0;
    for (int i = 0; i < n; i++) {
        int32_t share = partitions / n + (i < partitions % n);
        for (m[i].got_n = 0; m[i].got_n < share; at++) m[i].got[m[i].got_n++] = at;
    }
}

void assign_sticky(struct assign_member *m, int n, int32_t partitions)
{
    /* 0: nobody's; else the member that has it, + 1. */
    int *owner = xcalloc((size_t)partitions + 1, sizeof *owner);
    bool *given = xcalloc((size_t)partitions + 1, sizeof *given);
    int32_t more = partitions % n; /* so many members get one more than the others */
    qsort(m, (size_t)n, sizeof *m, by_id);
    for (int i = 0; i < n; i++)
        for (int k = 0; k < m[i].owned_n; k++)
            if (m[i].owned[k] >= 0 && m[i].owned[k] < partitions && !owner[m[i].owned[k]])
                owner[m[i].owned[k]] = i + 1;
    for (int i = 0; i < n; i++) {
        int32_t share = partitions / n;
        m[i].got_n = 0;
        for (int32_t p = 0; p < partitions; p++) {
            if (owner[p] != i + 1 || m[i].got_n > share || (m[i].got_n == share && !more)) continue;
            if (m[i].got_n == share) more--;
            m[i].got[m[i].got_n++] = p;
            given[p] = true;
        }
    }
    /* The rest fills up those that have too little. What somebody has to give up first waits for the next
     * time. */
    int32_t p = 0;
    for (int i = 0; i < n; i++) {
        int32_t share = partitions / n, planned = m[i].got_n;
        while (planned < share || (planned == share && more)) {
            while (p < partitions && given[p]) p++;
            if (p == partitions) break;
            if (planned++ == share) more--;
            given[p] = true;
            if (!owner[p]) m[i].got[m[i].got_n++] = p;
        }
    }
    free(owner);
    free(given);
}
