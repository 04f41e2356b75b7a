/* Sends the responses of a connection in order, from memory and from files. net.c has the invariants. */
#include "net/net_int.h"

static ssize_t conn_sendv(struct conn *c, const struct iovec *iov, int n, bool more)
{
    struct os *os = c->net->shard->os;
    return c->tls ? tls_sendv(c->tls, os, &c->sock, iov, n) : os_sendv(os, &c->sock, iov, n, more);
}
static ssize_t conn_sendfile(struct conn *c, const struct req_file *f, size_t at, size_t n)
{
    struct os *os = c->net->shard->os;
    int64_t pos = f->pos + (int64_t)at;
    return c->tls ? tls_sendfile(c->tls, os, &c->sock, f->fd, pos, n)
                  : os_sendfile(os, &c->sock, f->fd, pos, n);
}
#define IOV_MAX_TURN 64
#define OUTPUT_TURN_BYTES ((size_t)1 << 20) /* of one connection: the others' turn comes, too */

/* Sends ready replies in order. 1: all sent; 0: the socket is full, or had its share of a turn; negative:
 * gone. */
static int conn_send(struct conn *c)
{
    size_t turn = 0;
    for (;;) {
        struct iovec iov[IOV_MAX_TURN];
        int iov_n = 0;
        struct kp_ext *file = NULL;
        struct req *file_req = NULL;
        /* Gather memory up to the first file part. */
        for (struct list *l = c->reqs.next; l != &c->reqs && iov_n < IOV_MAX_TURN && !file; l = l->next) {
            struct req *r = LIST_ENTRY(l, struct req, in_conn);
            if (!r->answered) break;
            if (r->close_after && r->no_reply && l == c->reqs.next) return ERR_IO;
            if (r->no_reply) continue;
            size_t at = r->out_at, x = r->ext_i;
            if (x < r->out.exts_n && at == r->out.exts[x].at) {
                if (iov_n == 0) {
                    file = &r->out.exts[x];
                    file_req = r;
                }
                break;
            }
            size_t end = x < r->out.exts_n ? r->out.exts[x].at : r->out.n;
            iov[iov_n++] = (struct iovec){r->out.p + at, end - at};
            if (x < r->out.exts_n) break;
        }
        ssize_t sent = 0;
        if (file) {
            sent = conn_sendfile(c, file->ext, file_req->ext_at,
                                 min_size(file->n - file_req->ext_at, OUTPUT_TURN_BYTES));
            if (sent > 0 && (file_req->ext_at += (uint32_t)sent) == file->n) {
                file_req->ext_at = 0;
                file_req->ext_i++;
            }
        } else if (iov_n) {
            struct req *first = LIST_ENTRY(c->reqs.next, struct req, in_conn);
            sent = conn_sendv(c, iov, iov_n, first->ext_i < first->out.exts_n);
        }
        if (sent == ERR_BUSY) return 0;
        if (sent < 0) return (int)sent;
        if (sent > 0) conn_touch(c);
        turn += (size_t)sent;
        /* Book what left, drop replies that are done. */
        size_t left = file ? 0 : (size_t)sent;
        while (!list_empty(&c->reqs)) {
            struct req *r = LIST_ENTRY(c->reqs.next, struct req, in_conn);
            if (!r->answered) return 1;
            if (!r->no_reply) {
                size_t end = r->ext_i < r->out.exts_n ? r->out.exts[r->ext_i].at : r->out.n;
                size_t take = min_size(left, end - r->out_at);
                r->out_at += take;
                left -= take;
                if (r->out_at < r->out.n || r->ext_i < r->out.exts_n) break;
            }
            list_remove(&r->in_conn);
            c->reqs_n--;
            c->reqs_bytes -= (int64_t)r->body.n;
            bool bye = r->close_after;
            req_free(r);
            if (bye) return ERR_IO;
        }
        if (list_empty(&c->reqs)) {
            c->reqs_bytes = 0;
            return 1;
        }
        if (turn >= OUTPUT_TURN_BYTES) return 0;
    }
}

void conn_flush(struct conn *c)
{
    int64_t since = conn_clock(c);
    int rc = conn_send(c);
    if (c->tls && rc >= 0) { /* what TLS took has not left by that */
        int left = tls_flush(c->tls, c->net->shard->os, &c->sock);
        if (left) rc = left == ERR_BUSY ? 0 : left;
        if (rc == 1) tls_rest(c->tls);
    }
    conn_owes(c, since);
    if (rc < 0) {
        conn_close(c);
        return;
    }
    unsigned want = c->sock.interest & ~(unsigned)OS_WRITABLE;
    os_sock_interest(c->net->shard->os, &c->sock, rc == 0 ? want | OS_WRITABLE : want);
    if (rc == 1) conn_resume(c, false);
}
