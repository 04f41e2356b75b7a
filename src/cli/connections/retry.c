#include "connections/retry.h"
#include "options/values.h"

/* Of Spring's retry topics. Here a record is tried again in its place, while those of other keys go on. */
#define SPRING_ATTEMPTS 3
#define SPRING_DELAY_MS 1000
#define SPRING_DELAY_MS_MAX 30000

static struct listen_config said_of(const struct spring_settings *s, int attempts_max)
{
    struct listen_config c = listen_defaults;
    c.attempts_max = attempts_max;
    if (spring_use(s, retry_topic) != 1) return c;
    int64_t attempts = spring_use(s, retry_attempts), delay = spring_use(s, retry_delay_ms),
            delay_max = spring_use(s, retry_delay_ms_max), jitter = spring_use(s, retry_jitter_ms);
    double factor = spring_use(s, retry_multiplier);
    c.attempts_max = attempts < 0 ? SPRING_ATTEMPTS : (int)attempts;
    c.backoff_ms = delay < 0 ? SPRING_DELAY_MS : delay;
    c.backoff_factor = factor > 1 ? factor : 1;
    c.backoff_ms_max = delay_max > c.backoff_ms ? delay_max : max_i64(SPRING_DELAY_MS_MAX, c.backoff_ms);
    if (spring_use(s, retry_random) != 1) c.jitter = 0;
    if (jitter > 0 && c.backoff_ms > 0)
        c.jitter = (double)min_i64(jitter, c.backoff_ms) / (double)c.backoff_ms;
    return c;
}

static int attempts_of(const struct cli_option *o, int otherwise)
{
    if (cli_given(o, "retry")) return 1 + (int)tool_number(o, "retry", 0, 0, INT32_MAX - 1);
    return (int)tool_number(o, "attempts", otherwise, 1, INT32_MAX);
}

void retry_options(const struct cli_option *o, const struct spring_settings *s, int attempts,
                   struct listen_config *c)
{
    struct listen_config said = said_of(s, attempts);
    c->attempts_max = attempts_of(o, said.attempts_max);
    c->backoff_ms = tool_number(o, "backoff-ms", said.backoff_ms, 0, INT32_MAX);
    c->backoff_factor = tool_fraction(o, "backoff-factor", said.backoff_factor, 1, 1000);
    c->backoff_ms_max = tool_number(o, "backoff-max-ms", said.backoff_ms_max, 0, INT32_MAX);
    c->jitter = tool_fraction(o, "backoff-jitter", said.jitter, 0, 1);
    c->dead_letters = said.dead_letters && !cli_given(o, "no-dlt");
}

const char *retry_dead_suffix(const struct cli_option *o)
{
    const char *v = cli_value(o, "dlt-suffix");
    if (v && !*v && !cli_given(o, "no-dlt") && !cli_given(o, "dlt"))
        tool_usage_error("--dlt-suffix is empty, so a failed record would return endlessly");
    return v ? v : "-dlt";
}

void retry_unused(const struct spring_settings *s, bool dead_letters, const char *const *reads)
{
    /* Commits, and what makes dead letters safe, are the program's own. */
    static const char *const leaves[] = {"enable.auto.commit=false",
                                         "auto.commit.interval.ms",
                                         "acks=all",
                                         "retries",
                                         "enable.idempotence=true",
                                         "max.in.flight.requests.per.connection",
                                         "transactional.id",
                                         "linger.ms",
                                         NULL};
    rk_settings_unused(
        s, &(struct spring_program){.sides = SPRING_CONSUMER | (dead_letters ? SPRING_PRODUCER : 0),
                                    .reads = reads,
                                    .leaves = leaves});
}
