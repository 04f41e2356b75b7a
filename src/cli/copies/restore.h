/* The parts of moldau restore: restore_command.c has its steps. restore_settings.c and restore_state.c plan
 * what surrounds the records, and check it against the cluster; restore_print.c shows the plan.
 * restore_retention.c keeps retention from deleting an old point's records at once.
 * restore_import.c and restore_produce.c write the records, restore_tiers.c reads them from tiered storage,
 * restore_confirm.c reads the result back, and restore_offline.c provides a broker for a log directory.
 * Failures leave their reason in the admin's `why`. */
#ifndef MOLDAU_COPIES_RESTORE_H
#define MOLDAU_COPIES_RESTORE_H

#include "copies/state.h"
#include "backup/plan.h"
#include "kp/create_topics.h"
#include "os/child.h"
#include "state/commit.h"

struct restore_topic {
    struct backup_topic *from; /* whose arg is this */
    struct slice name;
    int16_t replicas;
    /* Those to give it. If it exists, they are the changes of --set, where a null value removes one. */
    struct kp_backup_point_setting *settings;
    int32_t settings_n;
    struct kp_backup_point_topic result; /* with the effective settings that it will have */
    int64_t first_ms; /* the timestamp of the records that expire first; INT64_MAX: it has none */
    /* Produced records keep their timestamps only under CreateTime, so the topic gets LogAppendTime after
     * them, by this change. Its name is null if none is needed. */
    struct kp_backup_point_setting last_setting;
    /* ---- in the cluster ---- */
    int32_t existing_partitions; /* 0: it does not exist */
    struct uuid id;
    bool finished; /* by an earlier run */
    bool was_produced; /* an earlier run has produced some of its records */
    bool has_all_records; /* so there is nothing to produce */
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
    const struct cli_option *set;
    bool with_groups, with_acls, with_quotas, is_whole, regrants, produces;
    bool with_denials; /* of the restored topics, which even --topic does not leave out */
    /* ---- the cluster ---- */
    struct slice cluster_id;
    bool connected, has_share_groups;
    bool has_source_id; /* which a new cluster may have been formatted with */
    bool is_source;     /* or its mirror, by the ids of its topics */
    bool was_produced;  /* an earlier run has produced records */
    bool has_copies;    /* of the backup's topics, by their names, other than those that are being restored */
    enum state_access access;
    struct slice *own_topics; /* those that the backup does not have, sorted */
    int32_t own_topics_n;
    /* Its state before the restore. It lists all of the restore's topics, with settings if they exist. */
    struct kp_backup_point present;
    struct kp_backup_point changes; /* the groups, ACLs and quotas to write, with the topics' new names */
    int32_t refused_n;              /* the groups and their settings that the cluster cannot take */
    struct strbuf warnings;         /* printable lines */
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

/* Fails if a topic's settings would refuse a record that is produced again. */
int restore_produce_check_records(struct restore *r) MUST_USE;

/* Returns the last VALUE of NAME=VALUE among an option's values, or NULL. */
const char *restore_pair_value(const struct cli_option *option, struct slice name);
/* Finds a topic by its new name, or returns NULL. */
struct restore_topic *restore_topic_named(const struct restore *r, struct slice name);

/* Sets each topic's first_ms. It may read the first batch of each partition. */
void restore_retention_measure(struct restore *r);
/* Returns the retention.ms that gives the records the time that they had left, if some would expire at once
 * with the topic's result. Otherwise returns -1. */
int64_t restore_retention_needed(const struct restore *r, const struct restore_topic *t);

/* Fills each topic's settings and result. */
int restore_settings_plan(struct restore *r) MUST_USE;
/* Returns how many topics from `at` on fit into one request. */
int32_t restore_topics_at_once(const struct restore *r, int32_t at);
/* Creates those of n topics that do not exist. With `validated`, it only asks whether it could. */
int restore_topics_create(struct restore *r, const struct restore_topic *first, int32_t n,
                          struct kp_create_topics_response *validated) MUST_USE;
/* Applies --set to the topics that the method will not configure. */
int restore_settings_change(struct restore *r) MUST_USE;

/* Applies each topic's last_setting. */
int restore_settings_finish(struct restore *r) MUST_USE;

/* Fills `changes`. What the cluster has is never replaced. */
int restore_state_plan(struct restore *r) MUST_USE;
/* The same for tiered storage, which has no state: a renamed topic gets the denials of its old name. */
int restore_denials_plan(struct restore *r) MUST_USE;
/* Turns a missing right into a warning if the backup has ACLs, which may grant it. Otherwise returns rc. */
int restore_unless_granted(struct restore *r, int rc) MUST_USE;
/* Returns the way of a commit from the backup into this range of a topic's partition. */
struct commit_route restore_route(const struct restore *r, const struct restore_topic *t,
                                  struct restore_range range);
/* Writes the groups' settings, and their positions within the restored ranges. */
int restore_groups(struct restore *r) MUST_USE;
/* Instead of all that: shows a group's positions in the plan's point, and may write them. */
int restore_positions(struct restore *r, struct slice group, bool executes) MUST_USE;
/* Fails unless the cluster has what was written. Prints what it found. */
int restore_confirm(struct restore *r) MUST_USE;

/* These add a sentence to the warnings. */
void restore_warn(struct restore *r, const char *fmt, ...) PRINTF_LIKE(2, 3);
void restore_note(struct restore *r, const char *fmt, ...) PRINTF_LIKE(2, 3); /* of a precaution */
void restore_warn_of(struct restore *r, const char *before, const struct state_difference *d,
                     const char *after);
/* Prints the warnings so far, and forgets them. */
void restore_warnings_print(struct restore *r);
void restore_plan_print(struct restore *r);

/* Reads the manifests in a store of tiered storage, and sets r->tiers and the names of the plan's topics.
 * Close it in any case. */
int restore_tiers_open(struct restore *r, struct store *store, const struct selection *selection) MUST_USE;
/* Chooses the segments of each topic, once r->topics says what the cluster has. */
int restore_tiers_plan(struct restore *r) MUST_USE;
/* Returns a line for each gap and each segment that is left out. */
const char *restore_tiers_warnings(const struct restore_tiers *t);
/* Fails if the plan goes on without a segment that the store has listed. */
int restore_tiers_check_whole(const struct restore_tiers *t, struct strbuf *why) MUST_USE;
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
