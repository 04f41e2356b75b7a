/* The life of one broker: storage, shards, partitions, listeners, and the way down. It knows no threads and
 * no signals; server.c brings those, and the simulator has its own. */
#ifndef MOLDAU_LIFE_H
#define MOLDAU_LIFE_H

#include "broker/broker.h"
#include "controller/controller.h"
#include "host/checkpoint.h"
#include "membership/introduce.h"
#include "membership/lifecycle.h"
#include "membership/cordons.h"
#include "replica/log_ends.h"
#include "replica/sizes.h"
#include "server/wiring.h"
#include "log/journal.h"
#include "server/limits.h"
#include "server/secure.h"
#include "server/storage.h"
#include "server/tiers.h"
#include "server/linger.h"

#include <stdatomic.h>

struct boot {
    struct os_msg msg, paid;
    struct server *server;
    struct shard *shard;
    int failed;
    bool needs_store;
    bool open;           /* its partitions are: nothing is known of them before */
    bool reuses_offsets; /* a lone node leads a log that has lost its end, and the epoch has yet to rise */
};
struct server {
    struct node node;
    struct conf conf;            /* filled in before server_open */
    struct conf secure_conf;     /* conf with the stored settings for TLS and SASL; set by server_prepare */
    struct secure_damage damage; /* of those stored settings */
    bool prepared;
    int shards_n;
    int log_files_max;   /* open at a time, of all shards together; filled in before server_open */
    int connections_max; /* as many as the limit of open files leaves room for */
    /* Optional, set before server_open: a socket that already listens on the controller's port, and a
     * function to call on shard 0 once the node accepts clients. */
    const int *controller_fd;
    void (*on_ready)(struct server *sv);
    int64_t advanced_ms; /* how far a test has advanced the clocks */
    bool listen_early;   /* server_open binds all ports, and fails if one is taken */
    struct shard *shards, **peers;
    struct broker *brokers;
    struct checkpoints *checkpoints; /* of each log directory, until the partitions are open */
    struct journal journal;          /* what earlier runs left, until every partition is open */
    struct strs {
        char **v;
        int n;
    } journal_files;
    struct os_job end_journals; /* removes them once the logs have all that is in them, on the disk */
    struct net_listener *listeners;
    int listeners_n;
    char listen_addresses[NET_LISTENERS_MAX][OS_ADDRESS_BYTES]; /* of their hosts; empty: not known */
    struct sasl_rules *logins[NET_LISTENERS_MAX];               /* until the shards have them */
    struct iam *iam;                                            /* likewise */
    struct reload *reload;
    struct scram_users *scram_users;   /* NULL: the file lists none */
    struct introduction *introduction; /* of a controller among others */
    struct log_ends log_ends;
    struct sizes sizes;
    struct cordons_recorder cordons;
    struct ctl_op raise_epochs;
    struct lifecycle *lifecycle; /* of a broker among others; NULL: it is alone, or only a controller */
    uint64_t tls_stamps[NET_LISTENERS_MAX];
    struct token_keys *token_keys[NET_LISTENERS_MAX];
    struct limits limits;
    struct tiers_setup tiers;
    struct boot *boots;
    int opened, failed_parts, paid;
    struct os_msg stop; /* posted to loop 0, it ends every shard's loop */
    struct linger linger;
    struct timer handover; /* armed while a stopping node waits for its successor in the quorum */
    bool stop_asked, failed;
    bool awaits_guard;      /* it has no authorizer, and does not know yet whether it needs one */
    atomic_bool recovering; /* the shards are opening their partitions, and may not respond for long */
    struct probes *probes;  /* NULL: there is no metrics listener */
    struct os_msg *stop_shards;
};

/* Reads the settings that were stored for this node. server_open does it, unless the caller needs them
 * earlier. */
void server_prepare(struct server *sv, struct os *os);
/* Formats or reads the directories, replays the metadata, gives every loop a shard and a broker. Zero sv and
 * set conf first. An error leaves one sentence in why. */
int server_open(struct server *sv, struct os **loops, int n, struct strbuf *why) MUST_USE;
/* A shard's first work, on its own thread: its partitions. When all have done it, the listeners open. Among
 * other nodes that comes when the controller lets this one in, and shard 0 first looks for it. */
void server_open_shard(struct server *sv, int i);
/* Its last work there: connections to other nodes end while there is a loop. */
void server_end_shard(struct server *sv, int i);
/* After every loop and the pool have ended: syncs, checkpoints, .kafka_cleanshutdown. The number of failures.
 */
int server_close(struct server *sv) MUST_USE;
/* Frees what server_open made, whether or not it succeeded; a process that exits can do without. Listeners
 * and connections must be closed, and no timer, job or message may be pending. */
void server_fini(struct server *sv, struct os *os);
void server_complain(const char *text);

#endif
