/* Services: the scalers of a file, behind the APIs of Amazon ECS, Application Auto Scaling and CloudWatch
 * Logs (docs/SERVICES.md). Only the file names programs. Everything runs on the monitor's loop.
 *
 *   monitor -> alarm (cloudwatch) -> policy (autoscaling.c) -> desired count -> target -> tasks -> logs */
#ifndef MOLDAU_SERVICES_H
#define MOLDAU_SERVICES_H

#include "cloudwatch/cloudwatch.h"
#include "scale/scale_conf.h"

#include <jansson.h>

/* The environment variable with the brokers' addresses for consumers. ${BOOTSTRAP_SERVERS} in a command is
 * replaced with its value. */
#define SERVICES_BOOTSTRAP "BOOTSTRAP_SERVERS"
/* moldau up --msk offers tasks a variable NAME by setting SERVICES_TASK "NAME" for the monitor. */
#define SERVICES_TASK "MOLDAU_UP_TASK_"
/* Its variables with the server that has the tasks' credentials, and the token that this server requires. */
#define SERVICES_LOGIN_URL "MOLDAU_UP_LOGIN_URL"
#define SERVICES_LOGIN_TOKEN "MOLDAU_UP_LOGIN_TOKEN"
#define SERVICES_LOGIN_PATH "/task-credentials"

/* Reads and checks a services file. Whatever it returns, services_conf_fini frees c. */
int services_conf_read(struct scale_conf *c, const char *path, struct strbuf *why) MUST_USE;
void services_conf_fini(struct scale_conf *c);

struct services_setup {
    struct monitor *monitor; /* of one cluster */
    struct cloudwatch *cloudwatch;
    struct history *history;
    struct scale_conf *conf;  /* must outlive the cloudwatch */
    const char *state, *logs; /* a file and a directory; copied */
};
struct services;
/* Loads the state, but starts nothing. An error leaves one sentence in why. */
int services_new(const struct services_setup *setup, struct services **out, struct strbuf *why) MUST_USE;
/* Starts the consumers. */
void services_start(struct services *s);
/* Call it after each cloudwatch_minute. The file's own policies begin with the first one. */
void services_minute(struct services *s);
/* Asks all consumers to finish, and returns true once none is left. Desired counts stay as they are. */
bool services_stop(struct services *s);
/* No consumer may be running, and no request under way. Accepts NULL. */
void services_free(struct services *s);

/* Returns true if a scheduled action, as PutScheduledAction takes it, is valid but has no time in the future.
 * It reads the zone's file, and may be called on any thread. */
bool scheduled_is_over(json_t *action, int64_t now_s);

#endif
