/* The file of alarms, one JSON document: {"alarms": [as DescribeAlarms has them]}. It is written whole on the
 * pool, one write at a time; who has changed something is answered when a write is over that began after it.
 */
#include "base/grow.h"
#include "cloudwatch/cloudwatch_int.h"

#include <stdlib.h>

static void write_run(struct os_job *j)
{
    struct cloudwatch *c = CONTAINER_OF(j, struct cloudwatch, write);
    strbuf_reset(&c->write_why);
    c->write_rc = os_write_file_atomic(NULL, c->file, c->text.s, c->text.n);
    if (c->write_rc) strbuf_add_cstr(&c->write_why, os_why());
}
static void write_begin(struct cloudwatch *c);
static void write_done(struct os_job *j, void *owner)
{
    struct cloudwatch *c = CONTAINER_OF(j, struct cloudwatch, write);
    (void)owner;
    for (int i = 0; i < c->served; i++)
        if (!c->write_rc) cloudwatch_done(c->waiting[i], NULL);
        else
            cloudwatch_refuse(c->waiting[i], 500, "InternalServiceError",
                              "The change was applied but will be lost on exit: %s cannot be written: %s",
                              c->file, strbuf_cstr(&c->write_why));
    if (c->write_rc)
        logline(LOG_ERROR, "cloudwatch", "%s cannot be written: %s", c->file, strbuf_cstr(&c->write_why));
    c->waiting_n -= c->served;
    if (c->served) memmove(c->waiting, c->waiting + c->served, (size_t)c->waiting_n * sizeof *c->waiting);
    c->served = 0;
    c->writing = false;
    if (c->again) write_begin(c);
}
static void write_begin(struct cloudwatch *c)
{
    json_t *all = json_array();
    for (int i = 0; i < c->alarms_n; i++) json_array_append(all, c->alarms[i]->told);
    json_t *root = json_pack("{s:o}", "alarms", all);
    char *text = json_dumps(root, JSON_INDENT(1));
    strbuf_reset(&c->text);
    strbuf_printf(&c->text, "%s\n", text);
    free(text);
    json_decref(root);
    c->served = c->waiting_n;
    c->again = false;
    c->writing = true;
    c->write.run = write_run;
    c->write.done = write_done;
    c->write.durability = true;
    os_submit(c->shard->os, &c->write);
}
void alarms_save(struct cloudwatch *c, struct call *k)
{
    if (!c->file) {
        if (k) cloudwatch_done(k, NULL);
        return;
    }
    if (k) {
        c->waiting = grown(c->waiting, c->waiting_n, &c->waiting_cap, sizeof *c->waiting);
        c->waiting[c->waiting_n++] = k;
    }
    c->again = true;
    if (!c->writing) write_begin(c);
}
