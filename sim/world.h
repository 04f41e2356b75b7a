/* A whole world in one thread: machines with disks, brokers on them, a network, clients. Everything that
 * could differ between two runs (time, order, entropy, faults) is drawn from one seed, so a run can be had
 * again.
 *
 * The brokers are the real ones: net, api, part, log, grp, ctl, unmodified. Only src/io/os/linux*.c is
 * replaced, by sim/os_sim.c (loops, sockets, pool), sim/disk.c (files) and sim/world.c (events). */
#ifndef MOLDAU_SIM_WORLD_H
#define MOLDAU_SIM_WORLD_H

#include "base/prng.h"
#include "base/strbuf.h"
#include "os/os.h"
#include "server/life.h"

#include <setjmp.h>

#define SIM_MS 1000000ll
#define SIM_S (1000 * SIM_MS)
#define SIM_FOREVER (INT64_MAX / 2)

/* ---- events ---- */
struct event {
    int64_t at_ns;
    uint64_t seq;
    void (*run)(void *arg, uint64_t tag);
    void *arg;
    uint64_t tag;
};

/* What may go wrong, as chances in a million for each call. */
struct faults {
    uint32_t cold_read;  /* a read outside the page cache */
    uint32_t sync_error; /* EIO from fdatasync; what was dirty is lost, as in Linux */
    uint32_t write_error;
    uint32_t read_error;
    uint32_t short_disk; /* ENOSPC */
    uint32_t drop_conn;  /* a connection breaks at a send */
};

struct machine;
struct world {
    uint64_t seed;
    struct prng prng;
    int64_t now_ns;
    int64_t wall_offset_ms;
    uint64_t trace; /* hash of everything that happened */
    uint64_t steps;
    struct event *heap;
    size_t heap_n, heap_cap;
    uint64_t seq;
    struct faults faults;
    uint64_t sync_errors;    /* so far */
    int64_t full_until_ns;   /* the disk has no room at all until then */
    struct machine *machine; /* whose code runs */
    jmp_buf exit_to;         /* where a broker's os_exit leads */
    bool may_exit;
    void (*line)(const char *p, size_t n); /* sees every line of the log */
    void (*turned)(struct machine *m);     /* a loop of it has had its turn */
    const struct tiered_place *tiers;      /* the brokers' remote store; NULL: they have none */
    int64_t (*stall_ns)(void);             /* how much longer the next lengthy job takes; may be NULL */
    const struct os_job *held_job;         /* the pool does not get to this one; may be NULL */
    bool verbose;
    bool failed;
    char failure[400];
};
extern struct world world;

void world_init(uint64_t seed);
void world_at(int64_t at_ns, void (*run)(void *arg, uint64_t tag), void *arg, uint64_t tag);
/* One event or one turn of a loop. False when nothing is left to do. */
bool world_step(void);
uint64_t world_below(uint64_t n);
bool world_chance(uint32_t in_a_million);
void world_trace(uint64_t a, uint64_t b);
/* The run is lost: says why, once. */
void world_fail(const char *fmt, ...) __attribute__((format(printf, 1, 2)));

/* ---- disks ---- */
struct disk;
struct disk *disk_new(void);
/* Power loss: every write and every name that was not synced survives whole, in part, or not at all. */
void disk_lose_power(struct disk *d);
/* All files of a process are closed. */
void disk_close_all(struct disk *d);
int64_t disk_bytes(const struct disk *d);
/* Damage, on the platter and in the page cache. */
struct inode;
struct damage {
    struct inode *file;
    char path[200];
    int64_t pos;
    int bit;
};
enum flip_where {
    FLIP_ANY,
    FLIP_LOG,    /* of a batch, where its checksum covers it */
    FLIP_SEALED, /* the same, not in the last file */
    FLIP_OLD,    /* the same, with many batches behind it */
    FLIP_TEXT,   /* so that it is no text any more */
};
/* A bit of one of the files in folders of that name (NULL: in any) with this suffix. False: there is none. */
bool disk_flip(struct disk *d, const char *folder, const char *suffix, enum flip_where where,
               struct damage *out);
void disk_flip_back(const struct damage *x);
/* One of those files is gone. */
bool disk_lose_file(struct disk *d, const char *folder, const char *suffix, bool first_too,
                    struct damage *out);

/* Returns a disk that has what a copy of all files would have now. */
struct disk *disk_copy(const struct disk *d);
enum harm { HARM_REMOVE, HARM_SHORTEN, HARM_FLIP, HARM_AGE, HARMS_N };
/* Damages one of those files, or with an empty suffix the folder itself. HARM_AGE puts back what the older
 * disk has under its path. Returns false if nothing has changed. */
bool disk_harm(struct disk *d, const struct disk *older, const char *folder, const char *suffix,
               bool last_too, enum harm how, struct damage *out);
void disk_remove_inventory(struct disk *d, const char *folder);
/* Flips a bit in the last batch of a log: a high or low one of its leader epoch, or one of its checksum. */
bool disk_harm_end(struct disk *d, const char *folder, struct damage *out);
/* Changes the producer in the last entry of the newest transaction index. */
bool disk_harm_last_abort(struct disk *d, const char *folder, struct damage *out);
/* Makes the first time in the index of a sealed segment earlier, so that the entries stay in order. */
bool disk_harm_sealed_time(struct disk *d, const char *folder, struct damage *out);

/* ---- machines ---- */
struct machine {
    char name[16]; /* by which others find it */
    struct disk *disk;
    int64_t wall_offset_ms;  /* how far its clock is from those of others */
    int64_t paused_until_ns; /* nothing runs on it until then (SIGSTOP) */
    int64_t full_until_ns;   /* its disk has no room until then */
    bool reserves_last;      /* meanwhile; otherwise they are used up */
    int64_t slow_until_ns;   /* its disk takes seconds until then */
    int64_t stalled_until_ns; /* the pool's jobs do not run until then */
    int64_t sick_until_ns;   /* some writes and syncs of its disk fail until then */
    int64_t slow_names_until_ns; /* its first name server is silent until then */
    int64_t no_names_until_ns;   /* all of them are */
    int64_t link_bytes_per_s;    /* of all that it receives; 0: unlimited */
    int64_t link_busy_until_ns;
    bool starved;            /* it gets no more descriptors */
    bool drops;              /* connections to a closed port get no answer, instead of a refusal */
    bool up;                 /* a process runs on it */
    struct server *run;      /* if that is a broker */
    struct list ends;        /* of its connections, open ones: wire.c */
    uint64_t wire_events;    /* counts the changes that can make one of its sockets ready */
    struct os **loops;
    struct shard **shards; /* one a loop */
    int loops_n;
    uint32_t ended;                  /* a bit for each loop that has come to its end */
    void (*down)(struct machine *m); /* every loop has come to its end; not after a kill */
    uint64_t life;                   /* grows with every start; events of an earlier life are dropped */
    char why[300];                   /* the last start that failed */
};
struct machine *machine_new(void);
/* True if it came up. */
bool machine_start(struct machine *m, const struct conf *conf);
/* A process of one loop other than a broker; it goes down when the shard is stopping. */
struct shard *machine_run(struct machine *m);
/* Before a call from outside into such a process: its clock is set, and it takes a turn next. */
void machine_enter(struct machine *m);
/* Nothing arrives between two machines until then (NULL: all clients outside). */
void machines_part(struct machine *a, struct machine *b, int64_t until_ns);
/* The same of what goes from one to the other, but not back. */
void machines_part_one_way(struct machine *from, struct machine *to, int64_t until_ns);
/* All links are whole again. */
void machines_join(void);
/* SIGTERM: the broker goes down in its own time. */
void machine_stop(struct machine *m);
/* kill -9, or the power fails. */
void machine_kill(struct machine *m, bool power);
struct os *sim_os_new(struct machine *m, int id);

/* ---- network, the end of clients outside ---- */
struct wire;
struct wire_client {
    void (*data)(void *arg, const uint8_t *p, size_t n);
    void (*closed)(void *arg);
    void *arg;
};
/* NULL: refused. */
struct wire *wire_connect(struct machine *m, uint16_t port, const struct wire_client *c);
void wire_send(struct wire *x, const void *p, size_t n);
/* The client is not called again. */
void wire_close(struct wire *x);
void wires_cut(struct machine *m);
/* Every connection breaks; the broker goes on. */
void wires_cut_clients(struct machine *m);

#endif
