#include "rebalance/rebalance_int.h"
#include "os/blocking.h"
#include "output/report.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

#define PATIENCE_S 60
#define PLANS_MAX 5 /* while others keep changing the same partitions */
#define EXIT_INTERRUPTED 130

static volatile sig_atomic_t interrupted;

bool job_interrupted(void)
{
    return interrupted;
}

static void signal_note(int number)
{
    (void)number;
    if (!os_signal_is_twin() && interrupted) _exit(EXIT_INTERRUPTED);
    interrupted = 1;
}

void job_init(struct job *j, struct admin *a, const char *name, const struct cli_option *options)
{
    *j = (struct job){.admin = a,
                      .name = name,
                      .how_to_execute = "Add --execute",
                      .throttle = usage_rate(options, "throttle", 0, false),
                      .patience_ms = PATIENCE_S * 1000ll,
                      .json = report_wanted(cli_value(options, "output"), true)};
    if (j->json)
        j->report = json_pack("{s:[], s:[], s:[], s:i, s:i}", "brokers", "moves", "warnings", "bytes", 0,
                              "elections", 0);
}

int job_open(struct job *j, struct admin *a, const char *name, const struct cli_option *options)
{
    const char *bootstrap = usage_required(options, "bootstrap-server");
    job_init(j, a, name, options);
    j->patience_ms = usage_number(options, "timeout", PATIENCE_S, 1, INT32_MAX) * 1000;
    j->execute = cli_given(options, "execute");
    return admin_open(a, options, bootstrap, NULL);
}

int job_fail(struct job *j, const char *fmt, ...)
{
    va_list ap;
    strbuf_reset(&j->admin->why);
    va_start(ap, fmt);
    strbuf_vprintf(&j->admin->why, fmt, ap);
    va_end(ap);
    return ERR_INVALID_REQUEST;
}

int admin_context(struct admin *a, int rc, const char *fmt, ...)
{
    if (!rc) return 0;
    char *cause = xstrdup(strbuf_cstr(&a->why));
    int n = (int)strlen(cause);
    va_list ap;
    strbuf_reset(&a->why);
    va_start(ap, fmt);
    strbuf_vprintf(&a->why, fmt, ap);
    va_end(ap);
    strbuf_printf(&a->why, ": %.*s", n - (n && cause[n - 1] == '.'), cause);
    free(cause);
    return rc;
}

void job_say(const struct job *j, const char *fmt, ...)
{
    FILE *to = j->json ? stderr : stdout;
    static const char warning[] = "Warning: ";
    struct strbuf line = {0};
    va_list ap;
    va_start(ap, fmt);
    strbuf_vprintf(&line, fmt, ap);
    va_end(ap);
    fprintf(to, "%s\n", strbuf_cstr(&line));
    fflush(to);
    if (j->json && strncmp(line.s, warning, strlen(warning)) == 0)
        json_array_append_new(json_object_get(j->report, "warnings"),
                              report_text(slice_cstr(line.s + strlen(warning))));
    strbuf_fini(&line);
}

static int32_t elections_count(const struct job *j)
{
    const struct survey *s = &j->survey;
    const struct balance_move *m = j->plan.moves, *end = m + j->plan.moves_n;
    int32_t n = 0;
    for (int32_t i = 0; j->goals.level && i < s->cluster.partitions_n; i++) {
        const struct balance_partition *p = &s->cluster.partitions[i];
        if (m < end && m->partition == i) m++;
        else n += !p->pinned && p->replicas[0].in_sync && p->replicas[0].broker != s->partitions[i].leader;
    }
    return n;
}

int job_plan(struct job *j)
{
    struct survey *s = &j->survey;
    j->plan = (struct balance_plan){0};
    int rc = survey_take(j->admin, s);
    if (rc == 0 && j->prepare) rc = j->prepare(j);
    if (rc) return rc;
    balance_plan(&s->cluster, &j->goals, &s->arena, &j->plan);
    j->elections_n = elections_count(j);
    /* A partition that is being moved gets its turn in the next plan. */
    if (!j->plan.unmet_n || s->partitions[j->plan.unmet].arriving) return 0;
    /* A drain moves what it can first, and fails with the plan after that. */
    if (j->plans_again && j->plan.obstacle == BALANCE_PINNED && j->plan.moves_n) return 0;
    rc = job_fail(j, "%s", balance_why(&s->cluster, &j->plan, &s->arena));
    if (j->plan.unmet_n > 1) strbuf_printf(&j->admin->why, " (%d partitions in all)", j->plan.unmet_n);
    if (j->plan.obstacle == BALANCE_RACKS)
        strbuf_add_cstr(&j->admin->why, "; --allow-fewer-racks accepts that");
    return rc;
}

static void job_warn(const struct job *j)
{
    const struct survey *s = &j->survey;
    int32_t hidden = 0, short_n = 0;
    for (int32_t b = 0; b < s->cluster.brokers_n; b++) {
        hidden += s->brokers[b].hidden_n;
        if (!s->brokers[b].live && s->cluster.brokers[b].state != BALANCE_LEAVING)
            job_say(j, "Warning: broker %d is down, so it gets no replicas. If it will not return, drain it.",
                    s->cluster.brokers[b].id);
    }
    for (const struct balance_move *m = j->plan.moves; m < j->plan.moves + j->plan.moves_n; m++) {
        const struct balance_partition *p = &s->cluster.partitions[m->partition];
        int32_t min_isr = s->partitions[m->partition].min_isr;
        bool grows = false;
        for (int32_t k = 0; k < m->replicas_n; k++)
            grows |= !balance_find(p->replicas, p->replicas_n, m->replicas[k].broker);
        short_n += grows && min_isr != MIN_ISR_UNKNOWN && p->replicas_n < min_isr;
    }
    if (short_n)
        job_say(j,
                "Warning: %d of the partitions have fewer replicas than min.insync.replicas. Brokers refuse "
                "their acks=all "
                "writes while a new replica catches up, unless you lower that setting first.",
                short_n);
    if (hidden)
        job_say(j, "Warning: the plan leaves out %d replicas of topics that you may not describe.", hidden);
    if (s->moving_n)
        job_say(j, "%d partition%s already being moved. %s", s->moving_n, s->moving_n == 1 ? " is" : "s are",
                j->execute ? "Waiting for that first; `moldau balance --cancel` would cancel it."
                           : "The plan assumes that this has finished.");
    else if (s->throttled_n && !j->execute)
        job_say(j, "A throttle was left behind. Carrying out a plan removes it.");
}

static int job_wait(struct job *j)
{
    int rc = j->survey.own_throttle && !j->throttle ? throttles_remove(j) : 0;
    if (rc == 0) rc = execute_wait(j);
    if (rc) {
        strbuf_add_cstr(&j->admin->why,
                        ". The moves that were under way go on; `moldau balance --cancel` ends them");
        return rc;
    }
    rc = throttles_remove(j);
    return rc ? rc : job_plan(j);
}

int job_run(struct job *j)
{
    job_warn(j);
    if (!j->execute) {
        show_plan(j);
        if (j->plan.moves_n || j->elections_n)
            job_say(j, "Nothing was changed. %s to carry out the plan.", j->how_to_execute);
        return 0;
    }
    struct sigaction action = {.sa_handler = signal_note};
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
    for (int plans = 0; plans < PLANS_MAX; plans++) {
        int32_t skipped;
        int rc = j->survey.moving_n ? job_wait(j) : 0;
        if (rc) return rc;
        if (j->survey.moving_n) continue;
        show_plan(j);
        /* An old throttle must not slow down the new moves. */
        if (j->survey.throttled_n && (rc = throttles_remove(j)) != 0) return rc;
        if ((rc = execute_plan(j, &skipped)) != 0 || (rc = throttles_remove(j)) != 0) return rc;
        if (!skipped) return j->plan.moves_n || j->elections_n ? request_elections(j, j->goals.level) : 0;
        job_say(j, "%d partition%s changed meanwhile. Planning again.", skipped,
                skipped == 1 ? " has" : "s have");
        if ((rc = job_plan(j)) != 0) return rc;
    }
    return job_fail(j, "somebody else keeps moving partitions; try again later");
}

int job_end(struct job *j, int rc)
{
    if (rc) fprintf(stderr, "moldau %s: %s\n", j->name, strbuf_cstr(&j->admin->why));
    if (rc == ERR_CLUSTER_AUTHORIZATION_FAILED || rc == ERR_TOPIC_AUTHORIZATION_FAILED)
        fprintf(
            stderr,
            "It needs DESCRIBE and ALTER on the cluster, and DESCRIBE_CONFIGS on the topics. Throttles and "
            "cordons also need ALTER_CONFIGS on both.\n");
    if (rc == 0 && j->report) {
        json_object_set_new(j->report, "executed", json_boolean(j->execute));
        report_print("O", j->report);
    }
    json_decref(j->report);
    survey_fini(&j->survey);
    return !rc ? 0 : job_interrupted() ? EXIT_INTERRUPTED : 1;
}
