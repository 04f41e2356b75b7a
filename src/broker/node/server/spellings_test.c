/* Every spelling that Apache Kafka accepts means the same here. tests/peer/Spellings.java records them. */
#include "conf/conf.h"
#include "base/test.h"
#include "base/text.h"
#include "os/os.h"

TEST_MAIN

struct lookup {
    struct slice name;
    struct strbuf *out;
};

static void entry_match(void *arg, const struct conf_entry *e)
{
    struct lookup *x = arg;
    if (slice_eq_cstr(x->name, e->name)) strbuf_add_slice(x->out, e->value);
}

/* A guard that would be ignored stops the start on purpose. Its value must still be read as in Kafka. */
static bool finishes(struct conf *c, struct strbuf *why)
{
    if (conf_finish(c, why) == 0) return true;
    bool is_guard = strchr(why->s, '\n') == why->s + why->n - 1 &&
                    (strstr(why->s, " cannot be honoured: ") || strstr(why->s, "takes no prefix"));
    if (is_guard) strbuf_reset(why);
    return is_guard;
}

/* Appends the effective value, or the reason for a refusal. */
static void meaning_of(const struct conf *base, struct slice of, struct slice text, struct strbuf *out)
{
    struct conf c;
    struct slice name = text_take_until(&of, '>');
    const struct conf_def *plain = conf_def_broker(name), *d = plain ? plain : conf_def_prefixed(name);
    conf_copy(&c, base);
    if (!d) strbuf_add_cstr(out, "(an unknown setting)");
    else if (conf_set(&c, name, text, CONF_LAYER_STATIC, out) == 0 && finishes(&c, out)) {
        if (of.n) conf_describe_topic(&c, NULL, 0, &(struct lookup){of, out}, entry_match);
        else strbuf_add_cstr(out, conf_listener_str(&c, "PLAINTEXT", "PLAIN", d->id));
    }
    conf_fini(&c);
}

TEST(what_kafka_accepts_means_the_same)
{
    struct strbuf file = {0}, got = {0};
    struct conf base;
    int tried = 0, different = 0;
    conf_init(&base);
    CHECK_INT(os_read_file(NULL, "tests/peer/spellings.txt", 1 << 20, &file), 0);
    struct slice rest = strbuf_slice(&file);
    for (struct slice line = text_take_until(&rest, '\n'); line.n;) {
        struct slice value = text_take_until(&line, '|'), name = text_take_until(&value, '=');
        CHECK_INT(conf_set(&base, name, value, CONF_LAYER_STATIC, &got), 0);
    }
    while (rest.n) {
        struct slice line = text_take_until(&rest, '\n'), of = text_take_until(&line, '|'),
                     wanted = text_take_until(&line, '|');
        for (; line.n; tried++) {
            struct slice text = text_take_until(&line, '|');
            strbuf_reset(&got);
            meaning_of(&base, of, text, &got);
            if (slice_eq_cstr(wanted, strbuf_cstr(&got))) continue;
            printf("  %.*s=\"%.*s\" means \"%s\", but in Kafka \"%.*s\"\n", (int)of.n, (const char *)of.p,
                   (int)text.n, (const char *)text.p, strbuf_cstr(&got), (int)wanted.n,
                   (const char *)wanted.p);
            different++;
        }
    }
    conf_fini(&base);
    strbuf_fini(&file);
    strbuf_fini(&got);
    CHECK(tried > 2000);
    CHECK_INT(different, 0);
}
