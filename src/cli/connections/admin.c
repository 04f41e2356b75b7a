#include "connections/admin.h"
#include "base/props.h"
#include "connections/rk_tool.h"
#include "options/args.h"
#include "os/blocking.h"
#include "rk/number.h"
#include "rk/implied_login.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define API_TIMEOUT_MS 60000 /* Kafka's default.api.timeout.ms */

static int spring_file_pass(const char *path, void (*take)(void *to, const struct setting_source *from),
                            void *to, struct strbuf *why)
{
    return properties_pass_as(rk_settings_consumer, path, take, to, why);
}

int tool_security_new(const struct properties *p, struct client_security **out, struct strbuf *why)
{
    struct properties whole = {0};
    for (int i = 0; i < p->n; i++) properties_set(&whole, p->names[i], p->values[i]);
    *out = NULL;
    int rc = implied_login_add(&whole, why);
    if (rc == 0) rc = client_security_new(NULL, properties_setting, &whole, out, why);
    properties_free(&whole);
    if (rc == 0 && p->file)
        client_security_follow(*out, p->file,
                               p->read == properties_file ? properties_pass : spring_file_pass);
    return rc;
}

/* file NULL: none. */
static struct client_security *security_of(struct properties *props, const char *file, struct strbuf *why)
{
    struct client_security *out;
    if (file && properties_file(props, file, why)) {
        fprintf(stderr, "%s\n", strbuf_cstr(why));
        exit(1);
    }
    if (tool_security_new(props, &out, why)) {
        fprintf(stderr, "%s: %s\n", file ? file : "the settings", strbuf_cstr(why));
        exit(1);
    }
    return out;
}
struct client_security *tool_security(const char *file)
{
    struct properties props = {0};
    struct strbuf why;
    strbuf_init(&why);
    struct client_security *s = security_of(&props, file, &why);
    properties_free(&props);
    strbuf_fini(&why);
    return s;
}
int admin_connect(struct admin *a, const char *bootstrap, const char *file)
{
    static const char *const timeouts[] = {"request.timeout.ms", "default.api.timeout.ms"}; /* first wins */
    *a = (struct admin){.timeout_ms = 30000};
    strbuf_init(&a->why);
    a->security = security_of(&a->props, file, &a->why);
    for (size_t i = NELEMS(timeouts); i--;) {
        if (rk_number_plain(&a->props, timeouts[i], rk_warn, NULL, &a->why)) {
            fprintf(stderr, "%s: %s\n", file, a->why.s);
            exit(1);
        }
        int64_t ms = rk_number_get(&a->props, timeouts[i], 0);
        if (ms > 0) a->timeout_ms = (int32_t)ms;
    }
    struct client_conf conf = {.bootstrap = bootstrap,
                               .client_id = properties_get(&a->props, "client.id"),
                               .timeout_ms = a->timeout_ms,
                               .security = a->security};
    /* Scripts for Kafka's tools rely on them to wait for a broker that is starting. */
    bool waits = java_says(getenv("MOLDAU_WAIT_FOR_BROKER"), "true");
    int64_t deadline_ms =
        os_now_mono_ms() + rk_number_get(&a->props, timeouts[1], waits ? API_TIMEOUT_MS : 0);
    int rc = caller_open(&a->c, &conf, &a->why);
    for (bool told = false; (rc == ERR_IO || rc == ERR_EOF) && os_now_mono_ms() < deadline_ms; told = true) {
        if (!told) fprintf(stderr, "%s; retrying\n", strbuf_cstr(&a->why));
        caller_close(&a->c);
        strbuf_reset(&a->why);
        os_sleep_ms(100);
        rc = caller_open(&a->c, &conf, &a->why);
    }
    if (rc)
        snprintf(a->exception, sizeof a->exception, "org.apache.kafka.common.errors.%s",
                 rc != ERR_SASL_AUTHENTICATION_FAILED              ? "TimeoutException"
                 : strstr(strbuf_cstr(&a->why), CLIENT_TLS_FAILED) ? "SslAuthenticationException"
                                                                   : "SaslAuthenticationException");
    return rc;
}

int admin_open(struct admin *a, const struct cli_option *options, const char *bootstrap,
               const char *config_option)
{
    const char *file = cli_value(options, "command-config"),
               *controllers = cli_value(options, "bootstrap-controller");
    if (!file && config_option) file = cli_value(options, config_option);
    int rc = admin_connect(a, controllers ? controllers : bootstrap, file);
    a->controllers = controllers != NULL;
    return rc;
}

int admin_open_args(struct admin *a, const struct arg_command *globals)
{
    return admin_open(a, globals->args, args_value(globals, "bootstrap-server"), "config");
}

bool admin_wait_for_leader(struct admin *a, int rc, int64_t start_ms)
{
    bool gone = rc == ERR_IO || rc == ERR_EOF || rc == ERR_BROKER_NOT_AVAILABLE;
    bool moved = rc == ERR_NOT_LEADER_OR_FOLLOWER || rc == ERR_OFFSET_NOT_AVAILABLE;
    bool late = os_now_mono_ms() - start_ms >= a->timeout_ms;
    a->out_of_reach |= gone && late;
    if (late || !(gone ? !a->out_of_reach : moved)) return false;
    os_sleep_ms(100);
    strbuf_reset(&a->why);
    return true;
}

void admin_close(struct admin *a)
{
    caller_close(&a->c);
    client_security_free(a->security);
    properties_free(&a->props);
    strbuf_fini(&a->why);
}

int16_t admin_failure_code(int rc)
{
    int16_t code = err_kafka(rc);
    bool is_final = rc == err_of_kafka(code) && !client_error_passes(rc);
    return is_final ? code : (int16_t)KERR_REQUEST_TIMED_OUT;
}

void admin_note_failure(struct admin *a, int rc)
{
    exception_of(admin_failure_code(rc), a->exception);
}

int admin_call(struct admin *a, int16_t key, int16_t version_max, const void *req, void *resp)
{
    strbuf_reset(&a->why);
    int rc = caller_call(&a->c, CALLER_ANY_NODE, key, version_max, req, resp, &a->why);
    if (rc) admin_note_failure(a, rc);
    return rc;
}

int admin_fail(struct admin *a, const char *exception, const char *fmt, ...)
{
    va_list ap;
    strbuf_reset(&a->why);
    va_start(ap, fmt);
    strbuf_vprintf(&a->why, fmt, ap);
    va_end(ap);
    snprintf(a->exception, sizeof a->exception, "%s", exception);
    return ERR_INVALID_REQUEST;
}

/* TOPIC_AUTHORIZATION_FAILED is TopicAuthorizationException; the few that do not follow the pattern are
 * listed. */
void exception_of(int16_t code, char out[128])
{
    static const struct {
        int16_t code;
        const char *name;
    } odd[] = {
        {KERR_TOPIC_ALREADY_EXISTS, "TopicExists"},     {KERR_INVALID_CONFIG, "InvalidConfiguration"},
        {KERR_INVALID_TOPIC_EXCEPTION, "InvalidTopic"}, {KERR_REQUEST_TIMED_OUT, "Timeout"},
        {KERR_UNKNOWN_SERVER_ERROR, "UnknownServer"},   {KERR_RECORD_LIST_TOO_LARGE, "RecordBatchTooLarge"},
        {KERR_MESSAGE_TOO_LARGE, "RecordTooLarge"},     {KERR_NON_EMPTY_GROUP, "GroupNotEmpty"}};
    char name[64];
    size_t at = 0;
    bool upper = true;
    for (size_t i = 0; i < NELEMS(odd); i++)
        if (odd[i].code == code) {
            snprintf(out, 128, "org.apache.kafka.common.errors.%sException", odd[i].name);
            return;
        }
    const char *s = kafka_error_name(code);
    size_t len = strlen(s);
    if (len > 7 && strcmp(s + len - 7, "_FAILED") == 0 && strstr(s, "AUTH")) len -= 7;
    for (size_t i = 0; i < len && at < sizeof name - 1; i++) {
        char c = s[i];
        if (c != '_') name[at++] = (char)(upper || c < 'A' || c > 'Z' ? c : c + 32);
        upper = c == '_';
    }
    name[at] = 0;
    snprintf(out, 128, "org.apache.kafka.common.errors.%.63sException", name);
}

int admin_fail_code(struct admin *a, int16_t code, struct slice message)
{
    strbuf_reset(&a->why);
    if (message.n) strbuf_add(&a->why, message.p, message.n);
    else strbuf_add_cstr(&a->why, kafka_error_text(code));
    exception_of(code, a->exception);
    return -1000 - code;
}

int admin_uncaught(const struct admin *a)
{
    fflush(stdout);
    fprintf(stderr, "%s: %s\njava.util.concurrent.ExecutionException: %s: %s\n\n", a->exception,
            strbuf_cstr(&a->why), a->exception, strbuf_cstr(&a->why));
    return 1;
}

void admin_log_error(const struct admin *a, const char *logger)
{
    int64_t ms = os_now_wall_ms();
    time_t t = (time_t)(ms / 1000);
    struct tm tm;
    char text[32];
    localtime_r(&t, &tm);
    strftime(text, sizeof text, "%Y-%m-%d %H:%M:%S", &tm);
    fprintf(stderr, "[%s,%03d] ERROR %s: %s\n (%s)\n", text, (int)(ms % 1000), a->exception,
            strbuf_cstr(&a->why), logger);
}

const char *config_source_name(int8_t source)
{
    static const char *const names[] = {"UNKNOWN",
                                        "DYNAMIC_TOPIC_CONFIG",
                                        "DYNAMIC_BROKER_CONFIG",
                                        "DYNAMIC_DEFAULT_BROKER_CONFIG",
                                        "STATIC_BROKER_CONFIG",
                                        "DEFAULT_CONFIG",
                                        "DYNAMIC_BROKER_LOGGER_CONFIG",
                                        "DYNAMIC_CLIENT_METRICS_CONFIG",
                                        "DYNAMIC_GROUP_CONFIG"};
    return source > 0 && (size_t)source < NELEMS(names) ? names[source] : names[0];
}
