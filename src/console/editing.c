/* The arguments of the commands that change ACLs, SCRAM users, quotas and settings. A secret goes to a
 * command's standard input, never into its arguments. */
#include "console/editing.h"
#include "auth/acl_words.h"
#include "base/props.h"
#include "base/text.h"
#include "schema/decimal.h"

#include <math.h>
#include <stdlib.h>
#include <strings.h>

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

/* choices has a space before and after each word. */
static const char *choice(struct ask *a, const char *name, const char *choices)
{
    const char *text = ask_required(a, name);
    if (!strchr(text, ' ') && strstr(choices, arena_printf(&a->arena, " %s ", text))) return text;
    ask_fail(a, 400, "%s must be one of:%.*s", name, (int)strlen(choices) - 1, choices);
    return "";
}

/* ---- settings ---- */
const char *setting_value(struct ask *a, const char *name, const char *value)
{
    static const struct {
        const char *kind, *unit;
        int64_t worth;
    } units[] = {{".ms", "ms", 1},          {".ms", "s", 1000},
                 {".ms", "min", 60000},     {".ms", "h", 3600000},
                 {".ms", "d", 86400000},    {".bytes", "B", 1},
                 {".bytes", "KB", 1 << 10}, {".bytes", "MB", 1 << 20},
                 {".bytes", "GB", 1 << 30}, {".bytes", "TB", INT64_C(1) << 40}};
    const char *kind = strstr(name, "_byte_rate") ? ".bytes" : strrchr(name, '.'),
               *unit = value + strspn(value, "0123456789.");
    char *end;
    long double n = strtold(value, &end);
    if (!kind || end == value || end != unit) return value;
    unit += strspn(unit, " ");
    for (size_t i = 0; i < NELEMS(units); i++)
        if (strcmp(kind, units[i].kind) == 0 && strcasecmp(unit, units[i].unit) == 0 &&
            n * units[i].worth <= INT64_MAX &&
            (n == truncl(n) || (units[i].worth > 1 && n * units[i].worth >= 1)))
            return arena_printf(&a->arena, "%lld", llroundl(n * units[i].worth));
    return value;
}

void setting_check(struct ask *a, const struct conf_def *d, const char *value)
{
    if (!d || !value || strstr(value, "${")) return; /* only the broker can resolve a placeholder */
    struct slice plain = java_trim(slice_cstr(setting_value(a, d->name, value)));
    const char *kind = strrchr(d->name, '.'),
               *units = !kind                         ? ""
                        : strcmp(kind, ".ms") == 0    ? ", or a time in ms, s, min, h or d"
                        : strcmp(kind, ".bytes") == 0 ? ", or a size in B, KB, MB, GB or TB"
                                                      : "";
    struct strbuf why = {0};
    int64_t n;

    if (d->type == CONF_TYPE_INT || d->type == CONF_TYPE_SHORT || d->type == CONF_TYPE_LONG) {
        if (!text_i64(plain, &n))
            ask_fail(a, 422, "Invalid value %s for %s: it takes a whole number%s", value, d->name, units);
    } else if (d == conf_def_topic(slice_cstr(d->name)) &&
               conf_topic_validate(slice_cstr(d->name), plain, &why))
        ask_fail(a, 422, "%s", strbuf_cstr(&why));
    strbuf_fini(&why);
}

void with_setting_value(struct command_line *c, const char *name, const char *value)
{
    if (value)
        ask_put(c->ask, "{s:o}", "value", json_of_text(slice_cstr(setting_value(c->ask, name, value))));
    if (!value) command_line_option(c, "--delete-config", name);
    else
        command_line_option(c, "--add-config",
                            arena_printf(&c->ask->arena, strchr(value, ',') ? "%s=[%s]" : "%s=%s", name,
                                         setting_value(c->ask, name, value)));
}

void settings_describe(struct ask *a)
{
    bool topic = ask_flag(a, "topic");
    json_t *all = json_object();
    for (int id = topic ? CONF_BROKER_COUNT : 0; id < (topic ? CONF_TOPIC_END : CONF_BROKER_COUNT); id++) {
        const struct conf_def *d = conf_def((enum conf_id)id);
        json_object_set_new(all, d->name,
                            json_pack("{s:s, s:b, s:b}", "doc", d->doc, "fixed",
                                      d->scope == CONF_SCOPE_READ_ONLY, "shared",
                                      d->scope == CONF_SCOPE_CLUSTER));
    }
    static const char *const authorizers[][2] = {
        {"allow.everyone.if.no.acl.found",
         "Whether everybody may use a resource that has no ACL. Read at startup."},
        {"super.users", "The principals that ACLs do not restrict. Read at startup."}};
    for (size_t i = 0; !topic && i < NELEMS(authorizers); i++)
        json_object_set_new(all, authorizers[i][0],
                            json_pack("{s:s, s:b}", "doc", authorizers[i][1], "fixed", true));
    ask_put(a, "{s:o}", "settings", all);
}

/* The line is `prefix` and the secret, in a properties file, where a backslash is special. */
static void secret_add(struct command_line *c, const char *prefix, const char *secret)
{
    struct strbuf line = {0};
    size_t n = strlen(secret);
    strbuf_add_cstr(&line, prefix);
    for (size_t i = 0; i < n; i++) {
        if ((uint8_t)secret[i] < ' ' || (secret[i] == ' ' && (i == 0 || i == n - 1)))
            ask_fail(c->ask, 400, "a secret cannot have control characters, or begin or end with a space");
        if (secret[i] == '\\') strbuf_add_char(&line, '\\');
        strbuf_add_char(&line, secret[i]);
    }
    c->secret = secret;
    c->secret_prefix = prefix;
    c->input = arena_strndup(&c->ask->arena, line.s, line.n);
    command_line_option(c, "--add-config-file", "/dev/stdin");
    explicit_bzero(line.s, line.n);
    strbuf_fini(&line);
}

/* A setting that moldau does not know may be another broker's secret. */
void with_broker_setting(struct command_line *c, const char *unused)
{
    struct ask *a = c->ask;
    const char *name = ask_required(a, "name"), *value = ask_text(a, "value", NULL);
    const struct conf_def *d = conf_def_broker(slice_cstr(name));
    (void)unused;
    if (!d) d = conf_def_prefixed(slice_cstr(name));
    if (name[strspn(name, NAME_CHARACTERS)]) ask_fail(a, 400, "this is not the name of a setting");
    if (value && conf_authorizer_has(slice_cstr(name)))
        ask_fail(a, 400, "this setting is read at startup; change it in the broker's file");
    setting_check(a, d, value);
    if (ask_flag(a, "all")) command_line_words(c, "--broker-defaults");
    else command_line_number(c, "--broker", 0);
    if (value && (!d || d->type == CONF_TYPE_PASSWORD))
        secret_add(c, arena_printf(&a->arena, "%s=", name), value);
    else with_setting_value(c, name, value);
}

/* ---- who may do what ---- */
void with_acl(struct command_line *c, const char *unused)
{
    struct ask *a = c->ask;
    const char *permission = choice(a, "permission", " allow deny "),
               *type = choice(a, "type",
                              " topic group cluster transactional-id delegation-token user-principal ");
    (void)unused;
    command_line_option(c, arena_printf(&a->arena, "--%s-principal", permission),
                        ask_required(a, "principal"));
    command_line_option(c, arena_printf(&a->arena, "--%s-host", permission), ask_text(a, "host", "*"));
    command_line_option(c, "--operation", ask_required(a, "operation"));
    if (strcmp(type, "cluster") == 0) command_line_words(c, "--cluster");
    else command_line_option(c, arena_printf(&a->arena, "--%s", type), ask_required(a, "resource"));
    if (strcmp(type, "cluster") != 0 || strcmp(ask_text(a, "pattern", ""), "prefixed") == 0)
        command_line_option(c, "--resource-pattern-type", choice(a, "pattern", " literal prefixed "));
}

/* Only a new ACL is checked: one that is stored must stay removable. The command trims the names. */
void with_new_acl(struct command_line *c, const char *unused)
{
    struct ask *a = c->ask;
    const char *word = ask_text(a, "type", "");
    int type = strcmp(word, "transactional-id") == 0   ? ACL_TRANSACTIONAL_ID
               : strcmp(word, "delegation-token") == 0 ? ACL_DELEGATION_TOKEN
               : strcmp(word, "user-principal") == 0
                   ? ACL_USER
                   : acl_number_of(word, acl_resource_name, ACL_RESOURCES_END);
    bool is_prefix = strcmp(ask_text(a, "pattern", ""), "prefixed") == 0;
    const struct acl e = {
        .resource = (int8_t)type,
        .pattern = is_prefix ? ACL_PREFIXED : ACL_LITERAL,
        .operation =
            (int8_t)acl_number_of(ask_text(a, "operation", ""), acl_operation_name, ACL_OPERATIONS_END),
        .name = java_trim(slice_cstr(type == ACL_CLUSTER ? "" : ask_text(a, "resource", ""))),
        .principal = java_trim(slice_cstr(ask_text(a, "principal", ""))),
        .host = java_trim(slice_cstr(ask_text(a, "host", "*")))};
    with_acl(c, unused);
    if (!strchr(ask_text(a, "principal", ""), ':'))
        ask_fail(a, 400, "a principal has a type, as in User:alice");
    if (acl_flaw(&e)) ask_fail(a, 400, "this ACL would never apply: %s", acl_flaw(&e));
}

static const char *user_name(struct ask *a, const char *name)
{
    if (ask_flag(a, "new") && strncasecmp(name, "User:", 5) == 0)
        ask_fail(a, 400, "write the user's name without \"User:\", which belongs only in ACLs");
    return ask_new_name(a, name);
}

static const char *user_add(struct command_line *c)
{
    command_line_option(c, "--user", user_name(c->ask, ask_required(c->ask, "user")));
    return choice(c->ask, "mechanism", " SCRAM-SHA-256 SCRAM-SHA-512 ");
}

void with_password(struct command_line *c, const char *unused)
{
    (void)unused;
    const char *prefix = arena_printf(&c->ask->arena, "%s=password=", user_add(c));
    secret_add(c, prefix, ask_required(c->ask, "password"));
}

void without_password(struct command_line *c, const char *unused)
{
    (void)unused;
    command_line_option(c, "--delete-config", user_add(c));
}

static void limit_check(struct ask *a, const char *name, const char *value)
{
    struct decimal number;
    bool bytes = strstr(name, "_byte_rate"), whole = bytes || strcmp(name, "connection_creation_rate") == 0;
    const char *plain = setting_value(a, name, value);
    double limit = strtod(plain, NULL);
    if (!decimal_parse(slice_cstr(plain), &number) || limit <= 0 || !isfinite(limit) ||
        (whole && limit != trunc(limit)))
        ask_fail(a, 400, "a limit is a number without separators and above 0, such as %s",
                 bytes   ? "1000000 or 1.5 MB"
                 : whole ? "10"
                         : "12.5");
}

void with_throttle(struct command_line *c)
{
    const char *throttle = ask_text(c->ask, "throttle", NULL);
    if (!throttle) return;
    limit_check(c->ask, "throttle_byte_rate", throttle);
    command_line_option(c, "--throttle", setting_value(c->ask, "throttle_byte_rate", throttle));
}

/* "entity" maps the kinds to names, with null for the default, as moldau configs describes a quota. */
void with_quota(struct command_line *c, const char *unused)
{
    static const char *const kinds[][2] = {{"user", "--user"}, {"client-id", "--client"}, {"ip", "--ip"}};
    struct ask *a = c->ask;
    const json_t *entity = json_object_get(a->body, "entity");
    size_t found = 0;
    (void)unused;
    for (size_t i = 0; i < NELEMS(kinds); i++) {
        const json_t *name = json_object_get(entity, kinds[i][0]);
        if (json_is_null(name)) command_line_words(c, arena_printf(&a->arena, "%s-defaults", kinds[i][1]));
        else if (json_string_length(name))
            command_line_option(c, kinds[i][1], (i ? ask_new_name : user_name)(a, json_string_value(name)));
        else continue;
        found++;
    }
    if (!found || found != json_object_size(entity))
        ask_fail(a, 400, "a quota applies to a user, a client-id, both, or an ip");
    const char *value = ask_text(a, "value", NULL);
    const char *name = choice(a, "name",
                              " producer_byte_rate consumer_byte_rate request_percentage "
                              "controller_mutation_rate connection_creation_rate ");
    if (value) limit_check(a, name, value);
    with_setting_value(c, name, value);
}
