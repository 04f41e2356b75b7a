/* Decimal numbers of any size, without rounding: as text, and as Avro stores them. */
#ifndef MOLDAU_SCHEMA_DECIMAL_H
#define MOLDAU_SCHEMA_DECIMAL_H

#include "base/strbuf.h"

#define DECIMAL_DIGITS_MAX 1000 /* of a stored number */

/* The value is 0.DIGITS times ten to the power of exponent. */
struct decimal {
    bool negative;
    struct slice digits; /* in the text, perhaps with its point; no zeros at either end, so empty for 0 */
    int64_t exponent;
};

/* Reads a number such as 7, -007, .5 or 1.50E+3. */
bool decimal_parse(struct slice text, struct decimal *out) MUST_USE;
bool decimal_is_whole(const struct decimal *d);
int decimal_cmp(const struct decimal *a, const struct decimal *b);
/* As strtod of the zero-terminated text that d was read from, but faster for short numbers. */
double decimal_real(const struct decimal *d, const char *text);

/* Prints a big-endian two's complement integer, divided by ten to the power of scale, as a JSON number.
 * Returns false, and adds nothing, if it is empty or has more than `precision` digits. Scale and precision
 * are at most DECIMAL_DIGITS_MAX. */
bool decimal_print_stored(struct slice bytes, int precision, int scale, struct strbuf *out);
/* The reverse, in as few bytes as possible. Returns false if digits would be lost. */
bool decimal_store(const struct decimal *d, int precision, int scale, struct strbuf *out) MUST_USE;
/* In much of the world, 1.500 is fifteen hundred. */
bool decimal_may_be_thousands(struct slice text);

#endif
