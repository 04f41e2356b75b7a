/* How long it takes to decide what somebody may do, among many access control lists and in an IAM policy:
 *
 *   acls acls=N decisions=N
 *
 * Half of the entries are about whole names, half about their beginnings, all of different principals; a
 * tenth of the questions is answered by nobody. `again` asks the same few questions, `anew` each time another
 * one, and sweeps the processor's caches between them, which is not counted. Prints nanoseconds as one JSON
 * object. */
#include "bench.h"
#include "auth/acl.h"
#include "auth/policy.h"
#include "base/prng.h"

#define SWEEP_BYTES ((size_t)64 << 20)
#define SAME 16

static long n = 10000, decisions = 100000;
static struct prng dice;

struct question {
    char topic[64], principal[64];
};
static void make(struct question *q, long i)
{
    snprintf(q->topic, sizeof q->topic, i % 2 ? "team-%ld.orders" : "team-%ld.", i);
    snprintf(q->principal, sizeof q->principal, "User:service-%ld", i);
}
static void fill(struct acls *a)
{
    struct question q;
    acls_init(a, 1);
    for (long i = 0; i < n; i++) {
        struct acl_id id = {{0}};
        make(&q, i);
        memcpy(id.b, &i, sizeof i);
        const struct acl e = {.resource = ACL_TOPIC,
                              .pattern = i % 2 ? ACL_LITERAL : ACL_PREFIXED,
                              .operation = ACL_READ,
                              .permission = ACL_ALLOW,
                              .name = slice_cstr(q.topic),
                              .principal = slice_cstr(q.principal),
                              .host = slice_cstr("*")};
        acls_put(a, &id, &e);
    }
}
/* The i-th principal about its own topic, or about one of which nothing is said. */
static void ask(const struct acls *a, long i, bool known)
{
    struct question q;
    make(&q, i);
    if (i % 2 == 0) strcat(q.topic, "payments");
    if (!known) q.topic[0] = 'x';
    const struct acl_ask ask = {.operation = ACL_DESCRIBE,
                                .resource = ACL_TOPIC,
                                .name = slice_cstr(q.topic),
                                .principal = slice_cstr(q.principal),
                                .host = slice_cstr("10.0.0.1")};
    if (acls_decide(a, &ask).allowed != known) give_up("a wrong decision");
}
static double again(const struct acls *a)
{
    int64_t since = now_ns();
    for (long i = 0; i < decisions; i++) ask(a, i % min_i64(SAME, n), i % 10 != 0);
    return (double)(now_ns() - since) / (double)decisions;
}
static double anew(const struct acls *a)
{
    static volatile uint8_t sweep[SWEEP_BYTES];
    int64_t took = 0;
    long some = min_i64(decisions, 300);
    for (long i = 0; i < some; i++) {
        for (size_t k = 0; k < SWEEP_BYTES; k += 64) sweep[k]++;
        long who = (long)prng_below(&dice, (uint64_t)n);
        int64_t since = now_ns();
        ask(a, who, i % 10 != 0);
        took += now_ns() - since;
    }
    return (double)took / (double)some;
}

static double policy(void)
{
    static const char text[] =
        "{\"Statement\": [{\"Effect\": \"Allow\", \"Action\": [\"kafka-cluster:Connect\", "
        "\"kafka-cluster:DescribeCluster\"], \"Resource\": "
        "\"arn:aws:kafka:eu-west-1:123456789012:cluster/c/*\"},"
        "{\"Effect\": \"Allow\", \"Action\": [\"kafka-cluster:*Topic*\", \"kafka-cluster:WriteData\", "
        "\"kafka-cluster:ReadData\"], \"Resource\": \"arn:aws:kafka:eu-west-1:123456789012:topic/c/*\"}]}";
    struct strbuf why;
    struct policy *p;
    strbuf_init(&why);
    if (policy_read(slice_cstr(text), &p, &why)) give_up(strbuf_cstr(&why));
    const struct policy_ask q = {.action = "ReadData",
                                 .type = ACL_TOPIC,
                                 .name = slice_cstr("team-1.orders"),
                                 .cluster = "arn:aws:kafka:eu-west-1:123456789012:cluster/c/1",
                                 .principal = "arn:aws:iam::123456789012:user/a",
                                 .host = slice_cstr("10.0.0.1")};
    int64_t since = now_ns();
    for (long i = 0; i < decisions; i++)
        if (policy_decide(p, &q, NULL) != POLICY_ALLOWS) give_up("a wrong decision");
    double took = (double)(now_ns() - since) / (double)decisions;
    policy_put(p);
    return took;
}

int main(int argc, char **argv)
{
    const char *topic;
    const struct option options[] = {{"acls", &n}, {"decisions", &decisions}};
    take_options(argv + 1, argc - 1, &topic, options, NELEMS(options));
    struct acls a;
    prng_init(&dice, 1);
    fill(&a);
    (void)again(&a);
    printf("{\"again_ns\": %.0f, \"anew_ns\": %.0f, ", again(&a), anew(&a));
    printf("\"policy_ns\": %.0f}\n", policy());
    acls_fini(&a);
    return 0;
}
