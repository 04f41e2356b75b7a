/* The numbers that Avro and Protobuf share. Readers advance their input, and return false if it is too short.
 */
#ifndef MOLDAU_SCHEMA_OCTETS_H
#define MOLDAU_SCHEMA_OCTETS_H

#include "base/strbuf.h"

static inline bool octets_take(struct slice *in, uint64_t n, struct slice *out)
{
    if (n > in->n) return false;
    *out = slice_of(in->p, n);
    if (n) *in = slice_of(in->p + n, in->n - n);
    return true;
}
bool octets_varint(struct slice *in, uint64_t *out);
bool octets_zigzag(struct slice *in, int64_t *out);
/* Little-endian. */
bool octets_fixed(struct slice *in, size_t bytes, uint64_t *out);

static inline int64_t octets_unzigzag(uint64_t v)
{
    return (int64_t)(v >> 1 ^ -(v & 1));
}

void octets_add_varint(struct strbuf *out, uint64_t v);
void octets_add_zigzag(struct strbuf *out, int64_t v);
void octets_add_fixed(struct strbuf *out, size_t bytes, uint64_t v);
/* Returns false if a finite number is too large for a float. */
bool octets_add_real(struct strbuf *out, double v, bool single);
/* Drops all but the first n bytes. */
void octets_truncate(struct strbuf *out, size_t n);

#endif
