/* Groups without members commit offsets, each client one request after the other; or every group is asked for
 * what it committed, until its coordinator has it.
 *
 *   offsets HOST:PORT key=value...
 *   topic=t groups=1000 partitions=100 (of the topic) each=1 (partitions in a request) clients=50
 *   commits=N (requests) or seconds=N; neither: it asks
 *   pid=N (broker, for its CPU)
 *
 * Prints one JSON object. */
#include "fibers.h"

static struct {
    const char *topic;
    long groups, partitions, each, clients, commits, seconds, pid;
} o = {"t", 1000, 100, 1, 50, 0, 0, 0};

struct client {
    struct fiber fiber;
    int fd;
    struct i64s took;
};
static long next;
static int64_t end_ns;

/* The answer's last two bytes, which are an error in those that are asked for here. */
static int16_t ask(int fd, struct kp_writer *w)
{
    static uint8_t in[65536];
    end_frame(w);
    if (send(fd, w->p, w->n, MSG_NOSIGNAL) != (ssize_t)w->n) give_up("a request could not be sent");
    size_t got = receive_head(fd, in, sizeof in), n = (size_t)load_be32(in) + 4;
    if (n > sizeof in || n < max_size(got, 10)) give_up("an answer of a strange length");
    receive(fd, in + got, n - got);
    return (int16_t)load_be16(in + n - 2);
}
static void name_group(struct kp_writer *w, long group)
{
    char name[32];
    snprintf(name, sizeof name, "group-%ld", group);
    kp_write_string(w, 0, slice_cstr(name));
}

/* Asking for a coordinator makes the topic that commits go to. Its answer ends with the port. */
static void find_coordinator(int fd, struct kp_writer *w, uint16_t port)
{
    for (int16_t got = 0; (uint16_t)got != port; usleep(10000)) {
        kp_writer_reset(w);
        begin_frame(w, 10, 0);
        name_group(w, 0);
        got = ask(fd, w);
    }
}
static int16_t commit(int fd, struct kp_writer *w, long i)
{
    kp_writer_reset(w);
    begin_frame(w, 8, 2);
    name_group(w, i % o.groups);
    kp_write_i32(w, -1); /* no generation */
    kp_write_string(w, 0, slice_cstr(""));
    kp_write_i64(w, -1);
    kp_write_i32(w, 1);
    kp_write_string(w, 0, slice_cstr(o.topic));
    kp_write_i32(w, (int32_t)o.each);
    for (long k = 0; k < o.each; k++) {
        kp_write_i32(w, (int32_t)((i / o.groups * o.each + k) % o.partitions));
        kp_write_i64(w, i);
        kp_write_string(w, 0, slice_cstr(""));
    }
    return ask(fd, w);
}
static void run(void *arg)
{
    struct client *c = arg;
    struct kp_writer w;
    kp_writer_init(&w, 4096);
    for (;;) {
        long i = next++;
        int64_t at = now_ns();
        if (o.seconds ? at >= end_ns : i >= o.commits) break;
        for (int16_t error; (error = commit(c->fd, &w, i)) != 0; fiber_sleep_ms(1))
            if (error != KERR_COORDINATOR_LOAD_IN_PROGRESS && error != KERR_NOT_COORDINATOR)
                give_up("the broker refused a commit");
        i64s_add(&c->took, now_ns() - at);
    }
    kp_writer_fini(&w);
}
static void ask_all(int fd, struct kp_writer *w)
{
    for (long i = 0; i < o.groups; i++)
        for (int16_t error = -1; error; error ? usleep(1000) : 0) {
            kp_writer_reset(w);
            begin_frame(w, 9, 2);
            name_group(w, i);
            kp_write_i32(w, -1); /* all that it committed */
            error = ask(fd, w);
        }
}

int main(int argc, char **argv)
{
    const struct option options[] = {
        {"groups", &o.groups},   {"partitions", &o.partitions}, {"each", &o.each}, {"clients", &o.clients},
        {"commits", &o.commits}, {"seconds", &o.seconds},       {"pid", &o.pid}};
    if (argc < 2) return 2;
    take_options(argv + 2, argc - 2, &o.topic, options, NELEMS(options));
    struct client *all = xcalloc((size_t)o.clients, sizeof *all);
    struct i64s took = {0};
    struct kp_writer w;
    kp_writer_init(&w, 4096);
    for (long i = 0; i < o.clients; i++) all[i].fd = connect_to(argv[1]);
    find_coordinator(all[0].fd, &w, (uint16_t)atoi(strchr(argv[1], ':') + 1));
    double cpu = cpu_of(o.pid);
    int64_t start = now_ns();
    end_ns = start + o.seconds * 1000000000;
    if (!o.commits && !o.seconds) ask_all(all[0].fd, &w);
    else {
        for (long i = 0; i < o.clients; i++) fiber_add(&all[i].fiber, all[i].fd, run, &all[i]);
        while (fibers_turn()) {
        }
        for (long i = 0; i < o.clients; i++) {
            for (int k = 0; k < all[i].took.n; k++) i64s_add(&took, all[i].took.v[k]);
        }
    }
    double seconds = (double)(now_ns() - start) / 1e9;
    cpu = cpu_of(o.pid) - cpu;
    i64s_sort(&took);
    printf("{\"seconds\": %.3f, \"commits_s\": %.1f, \"commits_cpu_s\": %.1f, \"p99_ms\": %.3f}\n", seconds,
           (double)took.n / seconds, cpu > 0 ? (double)took.n / cpu : 0.0, quantile_ms(&took, 0.99));
    return 0;
}
