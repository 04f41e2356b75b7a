/* Visits: no message is lost or run beside another, whichever thread runs a sleeping loop. */
#include "base/test.h"
#include "shard/shard.h"

#include <semaphore.h>

TEST_MAIN

#define SHARDS 3
#define TOKENS 2
#define STEPS 20000

static struct shard shards[SHARDS];
static int steps_on[SHARDS];
static sem_t arrived;

/* It wanders between the shards and the pool. No timer runs, so a lost wake-up stops it for good. */
struct token {
    struct os_msg msg;
    struct os_job job;
    uint32_t random;
    int steps;
};

static void token_step(struct os_msg *m, void *owner)
{
    struct token *t = CONTAINER_OF(m, struct token, msg);
    struct shard *s = owner;
    steps_on[s->id]++;
    t->random = t->random * 1664525 + 1013904223;
    uint32_t to = (t->random >> 16) % (SHARDS + 1);
    if (++t->steps == STEPS) sem_post(&arrived);
    else if (to == SHARDS) os_submit(s->os, &t->job);
    else os_post(s->os, shards[to].os, m);
}

static void job_run(struct os_job *j)
{
    (void)j;
    os_yield();
}

static void job_done(struct os_job *j, void *owner)
{
    token_step(&CONTAINER_OF(j, struct token, job)->msg, owner);
}

static void turn_flush(struct shard *s)
{
    if (steps_on[s->id] % 2) os_flush_posts(s->os);
}

static void loop_stop(struct os_msg *m, void *owner)
{
    (void)m;
    ((struct shard *)owner)->stopping = true;
}

static void loop_run(void *arg)
{
    struct shard *s = arg;
    shard_run(s);
    os_linux_hand_over(s->os);
}

TEST(messages_and_jobs_arrive_through_any_chain_of_visits)
{
    struct os_pool *pool = os_linux_pool_new(2);
    struct os_thread *threads[SHARDS];
    struct token tokens[TOKENS];
    struct os_msg stops[SHARDS];
    int steps = 0;
    sem_init(&arrived, 0, 0);
    for (int i = 0; i < SHARDS; i++) {
        shard_init(&shards[i], i, SHARDS, NULL, os_linux_new(pool));
        shards[i].end_of_turn = turn_flush;
        threads[i] = os_thread_start(loop_run, &shards[i]);
    }
    for (int i = 0; i < TOKENS; i++) {
        tokens[i] = (struct token){.msg.run = token_step,
                                   .job = {.visits = true, .run = job_run, .done = job_done},
                                   .random = (uint32_t)i};
        os_post_any(shards[i].os, &tokens[i].msg);
    }
    for (int i = 0; i < TOKENS; i++) sem_wait(&arrived);
    for (int i = 0; i < SHARDS; i++) {
        stops[i] = (struct os_msg){.run = loop_stop};
        os_post_any(shards[i].os, &stops[i]);
        os_thread_join(threads[i]);
    }
    os_linux_pool_free(pool);
    for (int i = 0; i < SHARDS; i++) {
        steps += steps_on[i];
        os_linux_free(shards[i].os);
        shard_fini(&shards[i]);
    }
    CHECK_INT(steps, TOKENS * STEPS);
}
