#include "base/spelling.h"

size_t spelling_distance(struct slice a, struct slice b, size_t limit)
{
    size_t row[128], bn = b.n;
    if (bn >= NELEMS(row) || (a.n > bn ? a.n - bn : bn - a.n) >= limit) return limit;
    for (size_t j = 0; j <= bn; j++) row[j] = j;
    for (size_t i = 0; i < a.n; i++) {
        size_t diagonal = row[0], best = row[0] = i + 1;
        for (size_t j = 0; j < bn; j++) {
            size_t replace = diagonal + (a.p[i] != b.p[j]);
            diagonal = row[j + 1];
            row[j + 1] = min_size(replace, min_size(row[j], row[j + 1]) + 1);
            best = min_size(best, row[j + 1]);
        }
        if (best >= limit) return limit;
    }
    return min_size(row[bn], limit);
}
