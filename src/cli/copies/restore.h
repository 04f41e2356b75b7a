/* The parts of moldau restore: restore_command.c plans, restore_import.c and restore_produce.c write the
 * records, restore_tiers.c reads them from tiered storage, restore_groups.c sets the positions, and
 * restore_offline.c provides a broker for a log directory. Failures leave their reason in the admin's `why`.
 */
#ifndef MOLDAU_COPIES_RESTORE_H
#define MOLDAU_COPIES_RESTORE_H

#include "copies/shared.h"
#include "backup/plan.h"
#include "os/child.h"

struct restore_topic {
    struct backup_topic *from; /* whose arg is this */
    struct slice name;
    int16_t replicas;
    struct kp_backup_point_setting *settings;
    int32_t settings_n;
    /* ---- in the cluster ---- */
    int32_t existing_partitions; /* 0: it does not exist */
    struct uuid id;
    bool finished; /* by an earlier run */
    struct restore_range {
        int64_t start, end;
    } * ranges; /* of each partition, once its records are written */
};

struct restore {
    struct admin *admin;
    int32_t brokers;
    struct backup_plan plan;
    struct restore_tiers *tiers;  /* NULL: the source is a backup. Otherwise the plan has only its topics */
    struct restore_topic *topics; /* sorted by name */
    int32_t topics_n;
    bool with_groups, is_whole;
    struct arena arena;
};

/* How records get into a cluster. */
struct restore_method {
    /* Changes nothing. Fails unless each topic that exists is one that this restore can continue. */
    int (*check)(struct restore *r);
    /* Creates the topics, writes the records, and calls restore_groups. */
    int (*run)(struct restore *r);
};
extern const struct restore_method restore_by_import, restore_by_producing;

/* Returns the partition that a position of the backup is in, or NULL if that is not restored. */
struct backup_part *restore_part_of(const struct restore *r, const struct kp_backup_point_position *p);
/* Commits the point's positions, within the restored ranges. It never replaces a position that the cluster
 * has. */
int restore_groups(struct restore *r) MUST_USE;

/* Reads the manifests in a store of tiered storage, and sets r->tiers and the names of the plan's topics.
 * Close it in any case. */
int restore_tiers_open(struct restore *r, struct store *store, const struct selection *selection) MUST_USE;
/* Chooses the segments of each topic, once r->topics says what the cluster has. */
int restore_tiers_plan(struct restore *r) MUST_USE;
/* Returns a line for each gap and each segment that is left out. */
const char *restore_tiers_warnings(const struct restore_tiers *t);
/* As backup_plan_replay. */
int restore_tiers_replay(struct restore_tiers *t, const struct backup_visitor *v,
                         struct strbuf *why) MUST_USE;
/* NULL is allowed. */
void restore_tiers_close(struct restore_tiers *t);

/* A broker that runs on the directories of a server.properties, and that only this process can log in to. */
struct restore_broker {
    struct os_child child;
    bool running;
    char *folder, *client_config;
    char bootstrap[32];
};
/* Call restore_broker_stop in any case. */
int restore_broker_start(struct restore_broker *b, const char *config, struct strbuf *why) MUST_USE;
/* Fails if the broker could not write everything. why may be NULL. */
int restore_broker_stop(struct restore_broker *b, struct strbuf *why) MUST_USE;

#endif
