#include "log/verify.h"
#include "log/log_int.h"

#include <stdlib.h>

#define PIECE_BYTES                                                                                          \
    ((int64_t)128 << 10) /* stays in the processor's cache between the read and the checksum */

bool log_is_verified(const struct log_seg *s, int64_t pos, int64_t bytes)
{
    return pos >= s->loaded_below ||
           (pos >= s->verified_from && min_i64(pos + bytes, s->loaded_below) <= s->verified_to);
}

void log_note_loaded(struct log_seg *s)
{
    s->loaded_below = s->cached ? INT64_MAX : s->size;
    s->verified_from = s->verified_to = 0;
}

/* One stretch is remembered. Of two that do not touch, the earlier one has more readers ahead of it. */
void log_note_verified(struct log_seg *s, int64_t pos, int64_t bytes)
{
    if (s->verified_to && pos > s->verified_to) return;
    bool touches = s->verified_to && pos + bytes >= s->verified_from;
    s->verified_from = touches ? min_i64(s->verified_from, pos) : pos;
    s->verified_to = touches ? max_i64(s->verified_to, pos + bytes) : pos + bytes;
}

int64_t log_sound_bytes(struct slice bytes, int64_t *next_offset)
{
    struct batch_head h;
    size_t at = 0;
    while (batch_head_parse(slice_of(bytes.p + at, bytes.n - at), &h) == 0 &&
           batch_crc_ok(bytes.p + at, h.bytes)) {
        at += (size_t)h.bytes;
        *next_offset = h.last_offset + 1;
    }
    return (int64_t)at;
}

int log_check_range(const struct log_range *r, struct log_check *out)
{
    int64_t wanted = min_i64(r->bytes, PIECE_BYTES), room = wanted;
    uint8_t *piece = xmalloc((size_t)room);
    int rc = 0;
    *out = (struct log_check){.next_offset = r->seg->base_offset};

    while (rc == 0 && out->sound_bytes < r->bytes) {
        struct batch_head h;
        ssize_t n = os_pread(r->seg->os, r->seg->fd, piece, (size_t)wanted, r->pos + out->sound_bytes);
        if (n < wanted) {
            rc = n < 0 ? (int)n : ERR_EOF;
            break;
        }
        int64_t sound = log_sound_bytes(slice_of(piece, (size_t)n), &out->next_offset);
        int64_t left = r->bytes - (out->sound_bytes += sound);
        bool is_cut = n - sound >= BATCH_HEAD_BYTES &&
                      batch_head_parse(slice_of(piece + sound, (size_t)(n - sound)), &h) == ERR_EOF &&
                      h.bytes <= left;
        if (!sound && !is_cut) rc = ERR_CORRUPT_MESSAGE;
        wanted =
            min_i64(left, is_cut && h.bytes > PIECE_BYTES / 2 ? h.bytes + BATCH_HEAD_BYTES : PIECE_BYTES);
        if (wanted > room) piece = xrealloc(piece, (size_t)(room = wanted));
    }
    free(piece);
    return rc;
}

int log_verify_batch(struct log_seg *s, int64_t pos, int64_t bytes, int64_t ahead_bytes)
{
    if (s->cached || log_is_verified(s, pos, bytes)) return 0;
    struct log *l = s->log;
    int64_t flushed = s->size - (s == log_active(l) ? l->pending_bytes : 0);
    const struct log_range r = {
        .seg = s, .pos = pos, .bytes = max_i64(bytes, min_i64(ahead_bytes, flushed - pos))};
    if (l->nowait) {
        l->cold = (struct log_cold){.seg = s, .pos = r.pos, .n = r.bytes, .verifies = true};
        return ERR_BUSY;
    }

    struct log_check check;
    int rc = log_check_range(&r, &check);
    if (check.sound_bytes) log_note_verified(s, pos, check.sound_bytes);
    if (check.sound_bytes || rc != ERR_CORRUPT_MESSAGE)
        return check.sound_bytes ? 0 : rc == ERR_EOF ? ERR_IO : rc;
    l->damage = (struct log_damage){
        .base_offset = s->base_offset, .pos = pos, .offset = s->base_offset, .why = LOG_BAD_BATCH};
    return rc;
}
