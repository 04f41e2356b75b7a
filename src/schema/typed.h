/* Numbers and times as people type them. A value is read as what it spells, or refused: a function that takes
 * a mutable encoding and returns false has reported why. A number may also be a string. */
#ifndef MOLDAU_SCHEMA_TYPED_H
#define MOLDAU_SCHEMA_TYPED_H

#include "base/date.h"
#include "schema/decimal.h"
#include "schema/schema_int.h"

/* Reports the value, followed by the problem. Returns false. */
bool typed_refuse(struct encoding *e, json_t *v, const char *problem);

struct typed_number {
    struct slice text; /* zero-terminated */
    struct decimal value;
    char digits[24]; /* holds the text of a JSON integer */
};
/* A number for a type that has `scale` digits after the point. */
bool typed_number(struct encoding *e, json_t *v, int scale, struct typed_number *out) MUST_USE;
/* A whole number of any size. */
bool typed_whole(struct encoding *e, json_t *v, struct typed_number *out) MUST_USE;
bool typed_integer(struct encoding *e, json_t *v, int bits, int64_t *out) MUST_USE;
/* A float or double. Fractions are rounded, but not to zero, and whole numbers are not. */
bool typed_real(struct encoding *e, json_t *v, bool single, double *out) MUST_USE;
/* Whether the value is a number that would read back differently from a float or double. */
bool typed_is_rounded(const struct encoding *e, const json_t *v, bool single);

/* A string with exactly these parts of a date, as in ISO 8601 or as the console shows them. The result counts
 * from 1970, or from midnight if there is no date. */
bool typed_time(struct encoding *e, json_t *v, int parts, int64_t *seconds, int32_t *nanos) MUST_USE;

#define TYPED_SECONDS_MIN (-62135596800) /* the year 1 */
#define TYPED_SECONDS_MAX 253402300799   /* the year 9999 */
/* The reverse, as a JSON string in UTC. Returns false, and adds nothing, if it has no such spelling. */
bool typed_time_print(int parts, int64_t seconds, int32_t nanos, struct strbuf *out);
/* Adds a point and 3, 6 or 9 digits, unless nanos is 0. */
void typed_fraction_print(int32_t nanos, struct strbuf *out);

#endif
