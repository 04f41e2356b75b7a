/* Private to src/broker/core/net: accept.c lets connections in on loop 0, identity.c finds out whose they
 * are, and net.c has them. input.c reads them, and output.c writes them. */
#ifndef MOLDAU_NET_INT_H
#define MOLDAU_NET_INT_H

#include "net/net.h"

/* A connection's way in, and back: made on loop 0, it goes along with the connection, and home when that is
 * closed. */
struct pass {
    struct os_msg msg;
    int fd;
    struct net_listener *listener;
    struct tls_context *tls;
    struct ip ip;
    enum door_answer answer; /* how it is counted; DOOR_NODE: not at all */
    bool may_be_node;
    bool expired; /* its time for a login has run out */
    bool refused; /* its login or handshake was */
    char peer[64];
};
/* On the connection's shard. */
void conn_adopt(struct os_msg *m, void *owner);
/* On loop 0: it does not count any more. */
void pass_back(struct os_msg *m, void *owner);
/* Logs why the connection is about to be closed. */
void conn_tell(struct conn *c, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* c may be gone afterwards. */
void conn_close(struct conn *c);

/* ---- review.c ---- */
void conn_review(struct conn *c);
void net_review_due(struct timer *t, struct shard *s);

/* ---- identity.c ---- */
void strangers_init(struct strangers *s, struct net *n);
void conn_join_strangers(struct conn *c);
void conn_leave_strangers(struct conn *c);
/* Returns false, and logs why, if c is a stranger and there is no room for a frame of this size. */
bool conn_login_fits(struct conn *c, uint32_t frame_bytes);
/* Continues the TLS handshake, and closes c if it fails. */
void conn_handshake(struct conn *c);

#define KEY_PRODUCE 0

/* ---- net.c ---- */
bool key_has_secrets(int16_t key);
void net_wipe(const void *p, size_t n);
struct req *req_new(struct net *n);
void req_hold(struct req *r, size_t bytes);
void req_free(struct req *r);
void conn_touch(struct conn *c);
void req_ran(struct req *r);

/* ---- input.c ---- */
bool key_is_append(int16_t key);
void net_trim_bufs(struct timer *t, struct shard *s);
int64_t conn_clock(const struct conn *c);
void conn_owes(struct conn *c, int64_t since_ns);
void conn_input(struct conn *c);
void conn_resume(struct conn *c, bool read);
void conn_unmute(struct timer *t, struct shard *s);
void conn_left(struct conn *c);
void net_read_parked(struct net *n);

/* ---- output.c ---- */
void conn_flush(struct conn *c);

#endif
