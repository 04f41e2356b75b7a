/* Converts the message sets of Kafka before 0.11, which brokers before 4.0 still serve, into record batches.
 *
 *   int64   offset; of a wrapper, that of its last message
 *   int32   length of what follows
 *   uint32  CRC-32 of what follows
 *   int8    magic, 0 or 1
 *   int8    attributes: the codec, and with magic 1 the timestamp's type, in the same bits as a batch's
 *   int64   timestamp, only with magic 1
 *   bytes   key
 *   bytes   value; of a wrapper, which is a message with a codec, a compressed set of plain messages
 *
 * Each message or wrapper becomes one batch with the same offsets and codec, so the result does not depend on
 * where a fetch began or ended. Its leader epoch and producer are -1, as are the timestamps of magic 0. */
#ifndef MOLDAU_KP_LEGACY_H
#define MOLDAU_KP_LEGACY_H

#include "kp/kp.h"

/* Continues a message's checksum, which begins with 0, over at most 4 GiB. */
uint32_t legacy_crc(uint32_t crc, struct slice bytes);

/* Whether a partition's fetched bytes include a whole message of magic 0 or 1. */
bool legacy_is_in(struct slice records);

/* Appends the batches for `records` to out. Batches of magic 2 are copied unchecked, and a partial tail is
 * dropped. To bound its work, it also drops the rest once it has decompressed a few megabytes; the next fetch
 * continues there. Returns ERR_FORMAT at a damaged message, and ERR_MESSAGE_TOO_LARGE at a wrapper that holds
 * more than unpacked_bytes_max. out then has the batches before that one. */
int legacy_convert(struct slice records, size_t unpacked_bytes_max, struct kp_writer *out) MUST_USE;

#endif
