#include "copies/uploads.h"

static void slot_run(void *arg)
{
    struct upload_slot *s = arg;
    s->rc = store_put(s->store, s->key.text, strbuf_slice(&s->pack), &s->why);
}

/* why may be NULL. */
static int slot_wait(struct upload_slot *s, struct strbuf *why)
{
    if (!s->thread) return 0;
    os_thread_join(s->thread);
    s->thread = NULL;
    if (s->rc && why) strbuf_add_slice(why, strbuf_slice(&s->why));
    strbuf_reset(&s->why);
    strbuf_reset(&s->pack);
    return s->rc;
}

static int upload_start(struct backup_uploader *uploader, struct backup_key key, struct strbuf *pack,
                        struct strbuf *why)
{
    struct uploads *u = CONTAINER_OF(uploader, struct uploads, uploader);
    struct upload_slot *s = &u->slots[u->next];
    int rc = slot_wait(s, why);
    if (rc) return rc;
    struct strbuf spare = s->pack;
    s->pack = *pack;
    *pack = spare;
    s->key = key;
    s->thread = os_thread_start(slot_run, s);
    u->next = (u->next + 1) % UPLOADS_MAX;
    return 0;
}

static int uploads_finish(struct backup_uploader *uploader, struct strbuf *why)
{
    struct uploads *u = CONTAINER_OF(uploader, struct uploads, uploader);
    int first = 0;
    for (int i = 0; i < UPLOADS_MAX; i++) {
        int rc = slot_wait(&u->slots[i], first ? NULL : why);
        if (!first) first = rc;
    }
    return first;
}

int uploads_open(struct uploads *u, const struct store_conf *conf, struct strbuf *why)
{
    int rc = 0;
    *u = (struct uploads){.uploader = {upload_start, uploads_finish}};
    for (int i = 0; rc == 0 && i < UPLOADS_MAX; i++) rc = store_open(NULL, conf, &u->slots[i].store, why);
    return rc;
}

void uploads_close(struct uploads *u)
{
    for (int i = 0; i < UPLOADS_MAX; i++) {
        store_close(u->slots[i].store);
        strbuf_fini(&u->slots[i].pack);
        strbuf_fini(&u->slots[i].why);
    }
}
