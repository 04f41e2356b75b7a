#include "spring/spring.h"
#include "base/err.h"
#include "base/test.h"
#include "spring/setting.h"
#include "spring/spring_value.h"

TEST_MAIN

static void keep(void *arg, const char *text)
{
    struct strbuf *b = arg;
    strbuf_printf(b, "%s\n", text);
}

struct read {
    struct spring_settings s;
    struct strbuf why, said;
    int rc;
};

static int read_other(void *arg, const char *file, struct strbuf *text)
{
    static const char *const files[][2] = {
        {"conf/app-prod.yml", "spring.kafka.consumer.group-id: prod\n"},
        {"conf/app-eu.properties", "spring.kafka.consumer.group-id=eu\n"},
        {"conf/app-default.yml", "spring.kafka.consumer.group-id: default\n"},
        {"conf/app-broken.yml", "\nspring.kafka.listener.concurrency: many\n"},
        {"conf/more/kafka.yml", "spring.kafka.client-id: imported\nspring.config.import: kafka.yml\n"},
        {"conf/more/kafka-prod.yml", "spring.kafka.client-id: imported-prod\n"},
        {".env", "spring.kafka.client-id=env\n"},
        {".env-prod", "spring.kafka.client-id=env-prod\n"},
        {"bare", "spring:\n  kafka.client-id: bare\n"},
        {"tree/", ""},
        {"here.properties", "spring.profiles.active=eu\n"},
    };
    (void)arg;
    for (size_t i = 0; i < NELEMS(files); i++)
        if (strcmp(files[i][0], file) == 0) {
            strbuf_add_cstr(text, files[i][1]);
            return 0;
        }
    return ERR_NOENT;
}

static void read_env(struct read *r, const char *file, const char *text, char *const *env)
{
    *r = (struct read){0};
    struct spring_source from = {file, slice_cstr(text), env, keep, &r->said, read_other};
    r->rc = spring_settings_read(&r->s, &from, &r->why);
}

static void read_text(struct read *r, const char *file, const char *text)
{
    read_env(r, file, text, NULL);
}

static void read_fini(struct read *r)
{
    if (r->rc == 0) spring_settings_free(&r->s);
    strbuf_fini(&r->why);
    strbuf_fini(&r->said);
}

static const char *consumer(const struct read *r, const char *name)
{
    const char *v = properties_get(&r->s.consumer, name);
    return v ? v : "(none)";
}

static const char *producer(const struct read *r, const char *name)
{
    const char *v = properties_get(&r->s.producer, name);
    return v ? v : "(none)";
}

static const char tutorial[] =
    "server:\n"
    "  port: 8081\n"
    "spring:\n"
    "  application:\n"
    "    name: demo\n"
    "  kafka:\n"
    "    bootstrap-servers: localhost:9092\n"
    "    consumer:\n"
    "      group-id: group_id\n"
    "      auto-offset-reset: earliest\n"
    "      enable-auto-commit: false\n"
    "      max-poll-records: 500\n"
    "      key-deserializer: org.apache.kafka.common.serialization.StringDeserializer\n"
    "      value-deserializer: org.apache.kafka.common.serialization.LongDeserializer\n"
    "      properties:\n"
    "        max.poll.interval.ms: 300000\n"
    "    producer:\n"
    "      key-serializer: org.apache.kafka.common.serialization.StringSerializer\n"
    "      value-serializer: org.springframework.kafka.support.serializer.JsonSerializer\n"
    "      acks: all\n"
    "      retries: 3\n"
    "    listener:\n"
    "      ack-mode: batch\n"
    "      concurrency: 3\n"
    "    properties:\n"
    "      session.timeout.ms: 10000\n"
    "logging:\n"
    "  level:\n"
    "    root: ${LEVEL}\n";

TEST(a_tutorials_yaml_as_it_stands)
{
    struct read r;
    read_text(&r, "application.yml", tutorial);
    CHECK_STR(strbuf_cstr(&r.why), "");
    CHECK_INT(r.rc, 0);
    CHECK_STR(strbuf_cstr(&r.said), "");
    CHECK_INT(r.s.server_port, 8081);
    CHECK_STR(consumer(&r, "bootstrap.servers"), "localhost:9092");
    CHECK_STR(producer(&r, "bootstrap.servers"), "localhost:9092");
    CHECK_STR(consumer(&r, "group.id"), "group_id");
    CHECK_STR(producer(&r, "group.id"), "(none)");
    CHECK_STR(consumer(&r, "auto.offset.reset"), "earliest");
    CHECK_STR(consumer(&r, "enable.auto.commit"), "false");
    CHECK_STR(consumer(&r, "max.poll.interval.ms"), "300000");
    CHECK_STR(consumer(&r, "session.timeout.ms"), "10000");
    CHECK_STR(producer(&r, "acks"), "all");
    CHECK_STR(producer(&r, "retries"), "3");
    CHECK_STR(producer(&r, "session.timeout.ms"), "(none)");
    CHECK_INT(r.s.ack_mode, SPRING_ACK_BATCH);
    CHECK_INT(r.s.concurrency, 3);
    CHECK_INT(r.s.consumer_key, SPRING_STRING);
    CHECK_INT(r.s.consumer_value, SPRING_LONG);
    CHECK_INT(r.s.producer_key, SPRING_STRING);
    CHECK_INT(r.s.producer_value, SPRING_JSON);
    read_fini(&r);
}

TEST(spring_s_own_setting_for_the_servers_wins_over_the_client_s)
{
    struct read r;
    read_text(&r, "application.properties",
              "spring.kafka.bootstrap-servers=own:1\n"
              "spring.kafka.producer.bootstrap-servers=producer:1\n"
              "spring.kafka.properties.bootstrap.servers=common:1\n"
              "spring.kafka.producer.properties.bootstrap.servers=other:1\n");
    CHECK_STR(consumer(&r, "bootstrap.servers"), "own:1");
    CHECK_STR(producer(&r, "bootstrap.servers"), "producer:1");
    read_fini(&r);
}

TEST(the_same_by_properties_and_in_camel_case)
{
    struct read r;
    read_text(&r, "application.properties",
              "# a comment\n"
              "server.port = 0\n"
              "spring.kafka.bootstrapServers[0]=a:1\n"
              "spring.kafka.bootstrapServers[1]=b:2\n"
              "spring.kafka.consumer.GROUP_ID: g\\u00e9\n"
              "spring.kafka.listener.ackMode=manual-immediate\n"
              "spring.kafka.listener.ack-time=5s\n"
              "spring.kafka.listener.type=batch\n"
              "spring.kafka.consumer.fetch-min-size=1KB\n"
              "spring.kafka.consumer.isolation-level=read-committed\n"
              "spring.kafka.consumer.fetch-max-wait=PT0.25S\n"
              "spring.kafka.producer.batch-size=64KB\n"
              "spring.kafka.properties[max.poll.interval.ms]=77\n"
              "spring.kafka.consumer.properties.linger.ms=1\n"
              "spring.kafka.template.default-topic=a\\\n   b\n");
    CHECK_STR(strbuf_cstr(&r.why), "");
    CHECK_STR(consumer(&r, "bootstrap.servers"), "a:1,b:2");
    CHECK_STR(consumer(&r, "group.id"), "g\xc3\xa9");
    CHECK_INT(r.s.ack_mode, SPRING_ACK_MANUAL_IMMEDIATE);
    CHECK_INT(r.s.ack_time_ms, 5000);
    CHECK_INT(r.s.server_port, 0);
    CHECK_STR(consumer(&r, "fetch.min.bytes"), "1024");
    CHECK_STR(consumer(&r, "isolation.level"), "read_committed");
    CHECK_STR(consumer(&r, "fetch.max.wait.ms"), "250");
    CHECK_STR(producer(&r, "batch.size"), "65536");
    CHECK_STR(consumer(&r, "max.poll.interval.ms"), "77");
    CHECK_STR(r.s.default_topic, "ab");
    read_fini(&r);
}

TEST(javas_names_alone)
{
    struct read r;
    read_text(&r, "client.properties",
              "bootstrap.servers=a:1\ngroup.id=g\nacks=1\nqueued.min.messages=7\nmax.pol.records=1\n");
    CHECK_INT(r.rc, 0);
    CHECK_STR(consumer(&r, "bootstrap.servers"), "a:1");
    CHECK_STR(consumer(&r, "group.id"), "g");
    CHECK_STR(consumer(&r, "acks"), "(none)");
    CHECK_STR(producer(&r, "acks"), "1");
    CHECK_STR(consumer(&r, "queued.min.messages"), "7");
    CHECK_STR(strbuf_cstr(&r.said), "client.properties:5: max.pol.records is not a known setting; the "
                                    "closest match is max.poll.records\n");
    read_fini(&r);
}

TEST(the_environment_goes_before_the_file)
{
    static char *const env[] = {"SPRING_KAFKA_BOOTSTRAPSERVERS=e:1",
                                "SPRING_KAFKA_CONSUMER_GROUP_ID=",
                                "SPRING_KAFKA_PROPERTIES_SESSION_TIMEOUT_MS=9",
                                "SERVER_PORT=99",
                                "SPRING_KAFKA_LISTENER_ACKMODE=RECORD",
                                "spring.kafka.client-id=me",
                                "SPRING_KAFKA_CONSUMER_GROUPS=x",
                                "SPRING_KAFKA=1",
                                "OTHER=1",
                                "odd",
                                NULL};
    struct read r;
    read_env(&r, "application.yaml", tutorial, env);
    CHECK_STR(strbuf_cstr(&r.why), "");
    CHECK_STR(consumer(&r, "bootstrap.servers"), "e:1");
    CHECK_STR(consumer(&r, "group.id"), "(none)");
    CHECK_STR(consumer(&r, "session.timeout.ms"), "9");
    CHECK_STR(consumer(&r, "client.id"), "me");
    CHECK_INT(r.s.server_port, 99);
    CHECK_INT(r.s.ack_mode, SPRING_ACK_RECORD);
    CHECK_STR(strbuf_cstr(&r.said), "the environment: SPRING_KAFKA_CONSUMER_GROUPS is not a known setting; "
                                    "the closest match is spring.kafka.consumer.group-id\n");
    read_fini(&r);
    read_env(&r, NULL, "", env);
    CHECK_INT(r.s.server_port, 99);
    read_fini(&r);
}

TEST(what_is_more_special_goes_before_what_is_general)
{
    struct read r;
    read_text(&r, "f.yml",
              "spring.kafka:\n"
              "  client-id: a\n"
              "  consumer.properties: {client.id: d, session.timeout.ms: 4}\n"
              "  consumer: {client-id: c, max-poll-records: 1}\n"
              "  properties: {client.id: b, max.poll.records: 2, session.timeout.ms: 3}\n");
    CHECK_STR(strbuf_cstr(&r.why), "");
    CHECK_STR(consumer(&r, "client.id"), "d");
    CHECK_STR(producer(&r, "client.id"), "b");
    CHECK_STR(consumer(&r, "max.poll.records"), "1");
    CHECK_STR(consumer(&r, "session.timeout.ms"), "4");
    read_fini(&r);
}

TEST(profiles_and_imports_add_files)
{
    static const char *const cases[][3] = {
        {"", "default", "base"},
        {"spring.profiles.active: prod", "prod", "base"},
        {"spring.profiles.active: prod,eu", "eu", "base"},
        {"spring.profiles.active: ${STAGE:prod}", "prod", "base"},
        {"spring.profiles.default: prod", "prod", "base"},
        {"spring.profiles.include: eu\nspring.profiles.active: other", "eu", "base"},
        {"spring.profiles.active: prod\nspring.profiles.group.prod: [eu, prod]", "eu", "base"},
        {"spring.config.import: more/kafka.yml", "default", "imported"},
        {"spring.config.import: classpath:/more/kafka.yml\nspring.profiles.active: prod", "prod",
         "imported-prod"},
        {"spring.config.import: 'optional:file:.env[.properties]'", "default", "env"},
        {"spring.config.import: 'file:.env[.properties]'\nspring.profiles.active: prod", "prod", "env-prod"},
        {"spring.config.import: 'optional:absent.yml;file:bare[.yaml]'", "default", "bare"},
        {"spring.config.import: 'file:.env[.properties];file:bare[.yml]'\nspring.profiles.active: prod",
         "prod", "env-prod"},
        {"spring.config.import: 'optional:absent/,optional:configtree:absent/*/'", "default", "base"},
        {"spring.config.import: [optional:absent.yml, file:here.properties]", "eu", "base"},
    };
    struct read r;
    char text[300];
    for (size_t i = 0; i < NELEMS(cases); i++) {
        snprintf(text, sizeof text,
                 "%s\nspring.kafka.consumer.group-id: base\nspring.kafka.client-id: base\n", cases[i][0]);
        read_text(&r, "conf/app.yml", text);
        CHECK_STR(strbuf_cstr(&r.why), "");
        CHECK_STR(strbuf_cstr(&r.said), "");
        CHECK_STR(consumer(&r, "group.id"), cases[i][1]);
        CHECK_STR(consumer(&r, "client.id"), cases[i][2]);
        read_fini(&r);
    }
    read_text(&r, "conf/app.properties",
              "spring.profiles.include[0]=other\nspring.profiles.group.other[0]=prod\nspring.profiles.group."
              "other[1]=eu\n"
              "#---\nspring.config.activate.on-profile[0]=a\nspring.config.activate.on-profile[1]=b\nspring."
              "kafka.client-id=wrong\n");
    CHECK_STR(consumer(&r, "group.id"), "eu");
    CHECK(!consumer(&r, "client.id") || strcmp(consumer(&r, "client.id"), "wrong") != 0);
    read_fini(&r);
    read_text(&r, "conf/app.yml", "spring.profiles.active: broken\n");
    CHECK(r.rc && strstr(r.why.s, "conf/app-broken.yml:2: "));
    read_fini(&r);
}

TEST(a_required_source_that_is_not_read_is_refused)
{
    static char *const json[] = {"SPRING_APPLICATION_JSON={\"a\": \"secret\"}", NULL};
    static char *const location[] = {"SPRING_CONFIG_LOCATION=other.yml", NULL};
    static const struct {
        const char *text;
        char *const *env;
        const char *why;
    } cases[] = {
        {"spring.config.import: absent.yml", NULL,
         "conf/app.yml:1: spring.config.import: conf/absent.yml does not exist"},
        {"spring.config.import: [optional:a.yml, absent.yml]", NULL, "conf/absent.yml does not exist"},
        {"spring.config.import: 'configserver:http://u:secret@h'", NULL, "configserver: is not read"},
        {"spring.config.import: 'optional:configserver:http://u:secret@h'", NULL,
         "configserver: is not read"},
        {"spring.config.import: 'optional:file:tree/'", NULL, "tree/ is not read"},
        {"spring.config.import: 'optional:configtree:tree/'", NULL, "tree/ is not read"},
        {"spring.config.import: 'optional:file:tree/*/a.yml'", NULL, "a.yml is not read"},
        {"spring.config.import: 'optional:file:bare[.xml]'", NULL, "bare[.xml] is not read"},
        {"spring.config.import: more/", NULL, "more/ is not read"},
        {"spring.config.import: ${STAGE}.yml", NULL, "${STAGE} has no value"},
        {"", json, "SPRING_APPLICATION_JSON is not read"},
        {"", location, "SPRING_CONFIG_LOCATION is not read"},
    };
    for (size_t i = 0; i < NELEMS(cases); i++) {
        struct read r;
        read_env(&r, "conf/app.yml", cases[i].text, cases[i].env);
        CHECK(r.rc && strstr(r.why.s, cases[i].why) && !strstr(r.why.s, "secret"));
        read_fini(&r);
    }
}

TEST(an_optional_source_that_is_not_read_is_named)
{
    static char *const lenient[] = {"SPRING_CONFIG_ON_NOT_FOUND=ignore", "SPRING_CONFIG_IMPORT=", NULL};
    struct read r;
    read_text(&r, "conf/app.yml", "spring.config.import: ['optional:${STAGE}.yml']\n");
    CHECK_INT(r.rc, 0);
    CHECK(strstr(r.said.s, "${STAGE} has no value"));
    read_fini(&r);
    read_env(&r, "conf/app.yml", "spring.config.import: absent.yml\n", lenient);
    CHECK_INT(r.rc, 0);
    read_fini(&r);
}

TEST(random_values_are_drawn_for_each_placeholder)
{
    struct read r;
    read_env(
        &r, "f.properties",
        "spring.kafka.consumer.group-id=${random.uuid}${random.uuid}${random.value}\n"
        "spring.kafka.client-id=${random.int(1)} ${random.int[-7,-6]} ${random.long[5000000000,5000000001]}\n"
        "spring.kafka.template.default-topic=${random.int}\n",
        NULL);
    CHECK_STR(strbuf_cstr(&r.why), "");
    const char *group = consumer(&r, "group.id");
    CHECK_INT(strlen(group), 36 + 36 + 32);
    CHECK(memcmp(group + 13, "-4", 2) == 0 && memcmp(group, group + 36, 36) != 0);
    CHECK_STR(consumer(&r, "client.id"), "0 -7 5000000000");
    CHECK(llabs(strtoll(r.s.default_topic, NULL, 10)) <= 1LL << 31);
    read_fini(&r);

    read_env(&r, "f.properties", "spring.kafka.client-id=${random.int[5,5]}\n", NULL);
    CHECK(r.rc && strstr(r.why.s, "needs a range"));
    read_fini(&r);
}

TEST(placeholders_profiles_and_documents)
{
    static char *const env[] = {"HOST=h", "SPRING_PROFILES_ACTIVE=dev,eu", "MY_TOPIC=t1", NULL};
    struct read r;
    read_env(&r, "f.yml",
             "port: 77\n"
             "spring:\n"
             "  kafka:\n"
             "    bootstrap-servers: ${HOST}:${port:1},${OTHER:${HOST}2:9}\n"
             "    template:\n      default-topic: ${my.topic}\n"
             "---\n"
             "spring.config.activate.on-profile: prod\n"
             "spring.kafka.consumer.group-id: prod\n"
             "---\n"
             "spring.config.activate.on-profile: [dev, test]\n"
             "spring.kafka.consumer.group-id: dev\n"
             "---\n",
             env);
    CHECK_STR(strbuf_cstr(&r.why), "");
    CHECK_STR(consumer(&r, "bootstrap.servers"), "h:77,h2:9");
    CHECK_STR(r.s.default_topic, "t1");
    CHECK_STR(consumer(&r, "group.id"), "dev");
    read_fini(&r);
    read_env(&r, "f.YML",
             "spring.kafka.consumer.group-id: a\n---\n"
             "spring.config.activate.on-profile: prod & eu\nspring.kafka.consumer.group-id: b\n---\n"
             "spring.config.activate.on-profile: dev & (us | eu)\nspring.kafka.client-id: c\n",
             env);
    CHECK_STR(consumer(&r, "group.id"), "a");
    CHECK_STR(consumer(&r, "client.id"), "c");
    read_fini(&r);
    read_text(&r, "f.yml", "a: b\n---\nspring.config.activate.on-profile: a & b | c\n");
    CHECK_STR(r.why.s,
              "f.yml:3: spring.config.activate.on-profile: 'a & b | c' is not a valid profile expression");
    read_fini(&r);
    read_text(&r, "f.properties",
              "spring.kafka.consumer.group-id=a\n#---\nspring.config.activate.on-profile=x\n"
              "spring.kafka.consumer.group-id=b\n#---\nspring.config.activate.on-profile=!x\n"
              "spring.kafka.client-id=c\n");
    CHECK_STR(consumer(&r, "group.id"), "a");
    CHECK_STR(consumer(&r, "client.id"), "c");
    read_fini(&r);
}

TEST(a_banner_does_not_end_a_profile_s_settings)
{
    static const char *const banners[] = {"#------ Kafka ------\n", "#----\n", " #---\n",
                                          "#---\n# Kafka\n#---\n", "#---\n\n! Kafka\n"};
    for (size_t i = 0; i < 2 * NELEMS(banners); i++) {
        struct read r;
        char text[300];
        snprintf(text, sizeof text,
                 "spring.kafka.consumer.group-id=a\n%sspring.config.activate.on-profile=prod\n"
                 "%sspring.kafka.consumer.group-id=b\n",
                 i % 2 ? banners[i / 2] : "#--- \r\n", banners[i / 2]);
        read_text(&r, "f.properties", text);
        CHECK_STR(consumer(&r, "group.id"), "a");
        read_fini(&r);
    }
}

TEST(a_file_is_read_as_spring_boot_reads_it)
{
#define GROUP "spring.kafka.consumer.group-id: "
#define CLOUD GROUP "dev\n---\nspring.config.activate.on-cloud-platform: kubernetes\n" GROUP "prod\n"
#define STORE "spring.kafka.ssl.trust-store-location: classpath:ca.pem\n"
    static const char *const cases[][4] = {
        {GROUP "g\ndebug: false\n", "A=b", "debug", "(none)"},
        {GROUP "g\nserver.ssl.key-store-password: ${WEB}\n", "A=b", "group.id", "g"},
        {GROUP "${UNSET}\n---\n" GROUP "later\n", "A=b", "group.id", "later"},
        {GROUP "${app.group-id}\napp.group-id: file\n", "APP_GROUPID=env", "group.id", "env"},
        {CLOUD, "A=b", "group.id", "dev"},
        {CLOUD, "KUBERNETES_SERVICE_HOST=h", "group.id", "prod"},
        {CLOUD, "SPRING_MAIN_CLOUDPLATFORM=KUBERNETES", "group.id", "prod"},
        {STORE, "SPRING_KAFKA_SSL_TRUST_STORE_LOCATION=file:/ca", "ssl.truststore.location", "/ca"},
        {"spring.kafka.properties.ssl.endpoint.identification.algorithm: ''\n", "A=b",
         "ssl.endpoint.identification.algorithm", ""}};
    for (size_t i = 0; i < NELEMS(cases); i++) {
        struct read r;
        char *env[] = {xstrdup(cases[i][1]), NULL};
        read_env(&r, "a.yml", cases[i][0], env);
        CHECK_STR(strbuf_cstr(&r.why), "");
        CHECK_STR(consumer(&r, cases[i][2]), cases[i][3]);
        read_fini(&r);
        free(env[0]);
    }
}

TEST(scalars_without_quotes_are_numbers_and_words)
{
    struct read r;
    read_text(&r, "f.yml",
              "spring.kafka:\n"
              "  consumer:\n    group-id: 1.10\n    client-id: \"007\"\n    enable-auto-commit: no\n"
              "    properties:\n      max.poll.interval.ms: 300_000\n      session.timeout.ms: 0x2710\n"
              "  producer:\n    client-id: 0123\n");
    CHECK_STR(strbuf_cstr(&r.why), "");
    CHECK_STR(consumer(&r, "group.id"), "1.1");
    CHECK_STR(spring_group_written(&r.s, "1.1"), "1.10");
    CHECK(!spring_group_written(&r.s, "other"));
    CHECK_STR(consumer(&r, "client.id"), "007");
    CHECK_STR(consumer(&r, "enable.auto.commit"), "false");
    CHECK_STR(consumer(&r, "max.poll.interval.ms"), "300000");
    CHECK_STR(consumer(&r, "session.timeout.ms"), "10000");
    CHECK_STR(producer(&r, "client.id"), "83");
    read_fini(&r);
    read_text(&r, "f.yml", "a: b\nc: \xfc\n");
    CHECK(strstr(r.why.s, "f.yml:2: invalid YAML"));
    read_fini(&r);
}

TEST(anchors_and_merges)
{
    struct read r;
    read_text(&r, "f.yml",
              "base: &base {group-id: a, max-poll-records: 3}\n"
              "spring:\n  kafka:\n    consumer:\n      <<: *base\n      group-id: b\n");
    CHECK_STR(strbuf_cstr(&r.why), "");
    CHECK_STR(consumer(&r, "group.id"), "b");
    CHECK_STR(consumer(&r, "max.poll.records"), "3");
    read_fini(&r);
}

TEST(tls_and_logins_are_javas_properties)
{
    struct read r;
    read_text(
        &r, "f.yml",
        "spring.kafka:\n  security.protocol: SASL_SSL\n  ssl: {trust-store-location: 'file:/x/trust.jks', "
        "trust-store-password: p}\n"
        "  consumer.ssl.key-store-location: /x/key.p12\n"
        "  properties: {sasl.mechanism: PLAIN, sasl.jaas.config: 'module required username=\"a\";'}\n");
    CHECK_STR(strbuf_cstr(&r.why), "");
    CHECK_STR(strbuf_cstr(&r.said), "");
    CHECK_STR(consumer(&r, "security.protocol"), "SASL_SSL");
    CHECK_STR(consumer(&r, "ssl.truststore.location"), "/x/trust.jks");
    CHECK_STR(consumer(&r, "ssl.keystore.location"), "/x/key.p12");
    CHECK_STR(producer(&r, "ssl.truststore.password"), "p");
    CHECK_STR(producer(&r, "sasl.mechanism"), "PLAIN");
    CHECK_STR(producer(&r, "sasl.jaas.config"), "module required username=\"a\";");
    read_fini(&r);
}

TEST(an_empty_value_is_unset)
{
    struct read r;
    read_text(&r, "f.yml",
              "spring.kafka:\n  client-id: ''\n  security.protocol:\n  ssl: {key-password: ''}\n"
              "  consumer:\n    group-id: ~\n    isolation-level: null\n  listener: {ack-mode: '', "
              "concurrency: ' '}\n"
              "  properties: {sasl.mechanism: '', max.poll.records: ''}\n");
    CHECK_STR(strbuf_cstr(&r.why), "");
    CHECK_INT(r.s.consumer.n, 0);
    CHECK_INT(r.s.ack_mode, SPRING_ACK_NOT_SAID);
    CHECK_INT(r.s.concurrency, -1);
    read_fini(&r);
}

TEST(what_is_wrong_is_told_with_its_line)
{
    static const struct {
        const char *file, *text, *why;
    } cases[] = {
        {"f.yml", "spring:\n  kafka:\n    listener:\n      ack-mode: all\n",
         "f.yml:4: spring.kafka.listener.ack-mode: 'all' is not one of RECORD, BATCH, TIME, COUNT, "
         "COUNT_TIME, MANUAL, MANUAL_IMMEDIATE"},
        {"f.properties", "\n\nspring.kafka.producer.acks=2\n",
         "f.properties:3: spring.kafka.producer.acks: '2' is not one of all, -1, 0, 1"},
        {"f.properties", "auto.offset.reset=newest",
         "f.properties:1: auto.offset.reset: 'newest' is not one of latest, earliest, none"},
        {"f.properties", "spring.kafka.producer.acks=1\\\n1",
         "f.properties:1: spring.kafka.producer.acks: '11' is not one of all, -1, 0, 1"},
        {"f.yml", "spring.kafka.listener.concurrency: many",
         "f.yml:1: spring.kafka.listener.concurrency: a whole number was expected, not 'many'"},
        {"f.yml", "spring.kafka.listener.concurrency: 0",
         "f.yml:1: spring.kafka.listener.concurrency: a whole number from 1 to 1000 was expected, not 0"},
        {"f.yml", "server:\n  port: 65536",
         "f.yml:2: server.port: a whole number from 0 to 65535 was expected, not 65536"},
        {"f.yml", "spring.kafka.consumer.enable-auto-commit: maybe",
         "f.yml:1: spring.kafka.consumer.enable-auto-commit: true or false was expected, not 'maybe'"},
        {"f.yml", "spring.kafka.listener.ack-time: 5 parsecs",
         "f.yml:1: spring.kafka.listener.ack-time: a duration such as 500ms, 5s or PT5S was expected, not '5 "
         "parsecs'"},
        {"f.yml", "spring.kafka.retry.topic.multiplier: nan",
         "f.yml:1: spring.kafka.retry.topic.multiplier: a non-negative number was expected, not 'nan'"},
        {"f.yml", "spring.kafka.retry.topic.backoff.multiplier: -1",
         "f.yml:1: spring.kafka.retry.topic.backoff.multiplier: a non-negative number was expected, not "
         "'-1'"},
        {"f.yml", "spring.kafka.producer.batch-size: 1XB",
         "f.yml:1: spring.kafka.producer.batch-size: a size such as 16384, 64KB or 1MB was expected, not "
         "'1XB'"},
        {"f.yml", "spring.kafka.client-id: ${NOBODY}",
         "f.yml:1: spring.kafka.client-id: ${NOBODY} has no value: neither the environment nor the file "
         "defines it, and it has no default"},
        {"f.yml", "spring.kafka.client-id: ${a}\na: ${b}\nb: ${a}\n",
         "f.yml:1: spring.kafka.client-id: placeholders are nested too deeply"},
        {"f.yml",
         "spring:\n  kafka:\n    consumer:\n      key-deserializer: "
         "org.apache.kafka.common.serialization.StringSerializer\n",
         "f.yml:4: spring.kafka.consumer.key-deserializer: a deserializer was expected, but "
         "org.apache.kafka.common.serialization.StringSerializer is not one"},
        {"f.yml", "spring.kafka:\n  security:\n    protocol: TLS\n",
         "f.yml:3: spring.kafka.security.protocol: 'TLS' is not one of PLAINTEXT, SSL, SASL_PLAINTEXT, "
         "SASL_SSL"},
        {"f.yml", "spring.kafka.ssl.trust-store-location: classpath:x.jks\n",
         "f.yml:1: spring.kafka.ssl.trust-store-location: 'classpath:x.jks' is a classpath resource; specify "
         "a file"},
        {"f.yml", "spring.kafka.jaas.enabled: true\n",
         "f.yml:1: spring.kafka.jaas.enabled is not supported; use spring.kafka.properties.sasl.jaas.config"},
        {"f.yml", "a: 1\na: 2\n", "f.yml:2: a is also defined at line 1"},
        {"f.yml", "a: [1\n",
         "f.yml:2: invalid YAML: while parsing a flow sequence, did not find expected ',' or ']'"},
        {"f.yml", "- a\n", "f.yml:1: a map of names and values was expected"},
        {"f.yml", "a: &a [*a]\n", "f.yml:1: maps are nested too deeply"},
        {"f.properties", "a=\\u12x", "f.properties:1: four hexadecimal digits were expected after \\u"},
    };
    for (size_t i = 0; i < NELEMS(cases); i++) {
        struct read r;
        read_text(&r, cases[i].file, cases[i].text);
        CHECK_STR(strbuf_cstr(&r.why), cases[i].why);
        CHECK(r.rc < 0);
        read_fini(&r);
    }
}

TEST(what_has_no_effect_is_told)
{
    static const struct {
        const char *file, *text, *said;
    } cases[] = {
        {"f.yml", "spring:\n  kafka:\n    consumer:\n      groupid: g\n", ""},
        {"f.yml", "spring:\n  kafka:\n    consumer:\n      group: g\n",
         "f.yml:4: spring.kafka.consumer.group is not a known setting; the closest match is "
         "spring.kafka.consumer.group-id\n"},
        {"f.yml", "spring:\n  kafak:\n    client-id: g\n",
         "f.yml:3: spring.kafak.client-id is not a known setting; the closest match is "
         "spring.kafka.client-id\n"},
        {"f.yml", "spring.kafka.properties.max.poll.intervall.ms: 1\n",
         "f.yml:1: spring.kafka.properties.max.poll.intervall.ms is not a known setting; the closest match "
         "is spring.kafka.properties.max.poll.interval.ms\n"},
        {"f.yml", "spring.datasource.url: x\nmanagement.port: 1\nserver.servlet.context-path: /\n", ""},
        {"f.yml", "spring.kafka.consumer.properties.spring.json.trusted.packages: '*'\n", ""},
        {"f.yml", "spring.kafka.consumer.value-deserializer: com.example.OrderDeserializer\n",
         "f.yml:1: spring.kafka.consumer.value-deserializer: the class com.example.OrderDeserializer is "
         "unknown; using the raw bytes\n"},
        {"f.properties", "what.is.this=1\ngroup.id=g\n",
         "f.properties:1: what.is.this is not a known setting; the closest match is "},
    };
    for (size_t i = 0; i < NELEMS(cases); i++) {
        struct read r;
        read_text(&r, cases[i].file, cases[i].text);
        CHECK_STR(strbuf_cstr(&r.why), "");
        if (cases[i].said[0] && r.said.s) r.said.s[min_size(r.said.n, strlen(cases[i].said))] = 0;
        CHECK_STR(strbuf_cstr(&r.said), cases[i].said);
        read_fini(&r);
    }
}

TEST(files_that_unfold_without_end_are_refused)
{
    struct strbuf b;
    struct read r;
    strbuf_init(&b);
    strbuf_add_cstr(&b, "a0: &a0 [x, x, x, x, x, x, x, x]\n");
    for (int i = 1; i < 12; i++)
        strbuf_printf(&b, "a%d: &a%d {a: *a%d, b: *a%d, c: *a%d, d: *a%d}\n", i, i, i - 1, i - 1, i - 1,
                      i - 1);
    read_text(&r, "f.yml", b.s);
    CHECK(r.rc < 0);
    CHECK(strstr(r.why.s, "too m"));
    read_fini(&r);
    strbuf_reset(&b);
    strbuf_add_cstr(&b, "spring.kafka.client-id: ${a0}\n");
    for (int i = 0; i < 7; i++)
        strbuf_printf(&b, "a%d: ${a%d}${a%d}${a%d}${a%d}${a%d}${a%d}\n", i, i + 1, i + 1, i + 1, i + 1, i + 1,
                      i + 1);
    strbuf_add_cstr(&b, "a7: ''\n");
    read_text(&r, "f.yml", b.s);
    CHECK(r.rc < 0);
    CHECK(strstr(r.why.s, "too many placeholders"));
    read_fini(&r);
    strbuf_fini(&b);
}

/* Each of Spring Boot 4's, with a value of its form: known, and of no effect on others. */
TEST(every_name_of_spring_boot_is_known)
{
    struct read r;
    read_text(
        &r, "f.yml",
        "spring.kafka:\n"
        "  bootstrap-servers: [a:1]\n  client-id: c\n  properties: {}\n  security: {protocol: PLAINTEXT}\n"
        "  consumer: {auto-commit-interval: 5s, auto-offset-reset: latest, bootstrap-servers: a, client-id: "
        "c, "
        "enable-auto-commit: true, fetch-max-wait: 1, fetch-min-size: 1B, group-id: g, heartbeat-interval: "
        "3s, "
        "isolation-level: READ_COMMITTED, max-poll-records: 1, max-poll-interval: 5m, properties: {}, "
        "security.protocol: plaintext}\n"
        "  producer: {acks: -1, batch-size: 1KB, bootstrap-servers: a, buffer-memory: 32MB, client-id: c, "
        "compression-type: lz4, retries: 1, transaction-id-prefix: tx-, properties: {}}\n"
        "  listener: {type: single, ack-mode: COUNT_TIME, async-acks: true, client-id: l, concurrency: 2, "
        "poll-timeout: 1s, no-poll-threshold: 3.5, ack-count: 1, ack-time: 1s, idle-between-polls: 1s, "
        "idle-event-interval: 1m, idle-partition-event-interval: 1m, monitor-interval: 30, "
        "log-container-config: "
        "true, missing-topics-fatal: false, immediate-stop: false, auto-startup: true, "
        "change-consumer-thread-name: true, observation-enabled: true, auth-exception-retry-interval: 10s}\n"
        "  admin: {auto-create: true, client-id: a, close-timeout: 1s, fail-fast: true, "
        "modify-topic-configs: true, "
        "operation-timeout: 1s, properties: {a: b}, ssl: {bundle: x}}\n"
        "  streams: {application-id: a, auto-startup: false, bootstrap-servers: a, client-id: c, "
        "cleanup: {on-startup: true}, replication-factor: 1, state-dir: /x, state-store-cache-max-size: 1MB, "
        "properties: {a: b}}\n"
        "  template: {default-topic: t, transaction-id-prefix: tx-, close-timeout: 5s, "
        "allow-non-transactional: "
        "true, observation-enabled: true}\n"
        "  jaas: {enabled: false, login-module: x, control-flag: required, options: {a: b}}\n"
        "  retry.topic: {enabled: true, attempts: 4, backoff: {delay: 2s, multiplier: 1.5, max-delay: 1m, "
        "random: "
        "true, jitter: 1s}}\n");
    CHECK_STR(strbuf_cstr(&r.why), "");
    CHECK_STR(strbuf_cstr(&r.said), "");
    CHECK_STR(consumer(&r, "auto.commit.interval.ms"), "5000");
    CHECK_STR(consumer(&r, "client.id"), "l");
    CHECK_STR(consumer(&r, "max.poll.interval.ms"), "300000");
    CHECK_STR(consumer(&r, "security.protocol"), "PLAINTEXT");
    CHECK_STR(producer(&r, "buffer.memory"), "33554432");
    CHECK_STR(producer(&r, "compression.type"), "lz4");
    CHECK_STR(r.s.transaction_id_prefix, "tx-");
    CHECK_INT(r.s.ack_mode, SPRING_ACK_COUNT_TIME);
    CHECK_INT(r.s.retry_topic, 1);
    CHECK_INT(r.s.retry_attempts, 4);
    CHECK_INT(r.s.retry_delay_ms, 2000);
    CHECK_INT(r.s.retry_random, 1);
    CHECK_INT(r.s.retry_jitter_ms, 1000);
    CHECK(r.s.retry_multiplier == 1.5);
    read_fini(&r);
}

TEST(what_a_program_does_not_use_is_named)
{
    static const char *const reads[] = {"max.poll.records", NULL}, *const leaves[] = {
                                                                       "enable.auto.commit=false", "retries",
                                                                       NULL};
    static const struct {
        const char *text;
        struct spring_program program;
        const char *unused;
    } cases[] = {
        {"spring.kafka.listener.concurrency: 2\nspring.kafka.listener.ack-mode: batch\n",
         {.sides = SPRING_CONSUMER},
         "spring.kafka.listener.ack-mode"}, /* concurrency is used below */
        {"spring.kafka.listener.ack-mode: batch\n", {.sides = SPRING_PRODUCER}, ""},
        {"spring.kafka.listener.type: batch\nspring.kafka.admin.fail-fast: true\n",
         {.sides = SPRING_CONSUMER},
         "spring.kafka.listener.type, spring.kafka.admin.fail-fast"},
        {"spring.kafka.listener.type: ''\n", {.sides = SPRING_CONSUMER}, ""},
        {"spring.kafka.streams.properties.a: b\n",
         {.sides = SPRING_CONSUMER},
         "spring.kafka.streams.properties.a"},
        {"spring.kafka.consumer.max-poll-records: 5\n", {.sides = SPRING_CONSUMER, .reads = reads}, ""},
        {"spring.kafka.consumer.max-poll-records: 5\n",
         {.sides = SPRING_CONSUMER},
         "spring.kafka.consumer.max-poll-records"},
        {"max.poll.records: 5\nmax.poll.interval.ms: 9\nmetric.reporters: x\n",
         {.sides = SPRING_CONSUMER},
         "max.poll.records, metric.reporters"},
        {"spring.kafka.consumer.enable-auto-commit: false\n",
         {.sides = SPRING_CONSUMER, .leaves = leaves},
         ""},
        {"spring.kafka.consumer.enable-auto-commit: true\n",
         {.sides = SPRING_CONSUMER, .leaves = leaves},
         "spring.kafka.consumer.enable-auto-commit"},
        {"spring.kafka.producer.retries: 3\n", {.sides = SPRING_CONSUMER, .leaves = leaves}, ""},
        {"spring.kafka.producer.retries: 3\n",
         {.sides = 3, .leaves = leaves},
         "spring.kafka.producer.retries"},
        {"spring.kafka.consumer.properties.linger.ms: 3\n", {.sides = 3}, "linger.ms"},
        {"spring.kafka.consumer.value-deserializer: "
         "org.apache.kafka.common.serialization.StringDeserializer\n",
         {.sides = 3},
         ""},
        {"spring.kafka.consumer.value-deserializer: org.apache.kafka.common.serialization.LongDeserializer\n",
         {.sides = 3},
         "spring.kafka.consumer.value-deserializer"},
    };
    for (size_t i = 0; i < NELEMS(cases); i++) {
        struct read r;
        struct strbuf unused = {0};
        read_text(&r, "f.yml", cases[i].text);
        CHECK_STR(strbuf_cstr(&r.why), "");
        if (i == 0) CHECK_INT(spring_use(&r.s, concurrency), 2);
        spring_unused(&r.s, &cases[i].program, &unused);
        CHECK_STR(strbuf_cstr(&unused), cases[i].unused);
        strbuf_fini(&unused);
        read_fini(&r);
    }
}

TEST(durations_and_sizes)
{
    static const struct {
        const char *text;
        int64_t ms;
    } durations[] = {{"5", 5},
                     {"5s", 5000},
                     {"500ms", 500},
                     {"2m", 120000},
                     {"1h", 3600000},
                     {"1D", 86400000},
                     {"2500us", 2},
                     {"5000000ns", 5},
                     {"PT1M30S", 90000},
                     {"PT0.5S", 500},
                     {"P1DT1H", 90000000},
                     {"pt2s", 2000},
                     {"", -1},
                     {"s", -1},
                     {"-5s", -1},
                     {"5 s", -1},
                     {"PT", -1},
                     {"P", -1},
                     {"PT1S1M", -1},
                     {"P1D1D", -1},
                     {"PT1.5M", -1},
                     {"99999999999999999999", -1},
                     {"9223372036854775807h", -1}};
    int64_t n;
    for (size_t i = 0; i < NELEMS(durations); i++) {
        n = -1;
        if (!spring_duration(durations[i].text, 1, &n)) n = -1;
        CHECK_INT(n, durations[i].ms);
    }
    CHECK(spring_data_size("1MB", &n));
    CHECK_INT(n, 1048576);
    CHECK(spring_data_size("12", &n));
    CHECK_INT(n, 12);
    CHECK(!spring_data_size("1M", &n));
}

TEST(distances)
{
    CHECK_INT(setting_distance("kitten", "sitting", 9), 3);
    CHECK_INT(setting_distance("kitten", "sitting", 2), 3);
    CHECK_INT(setting_distance("", "abc", 9), 3);
    CHECK_INT(setting_distance("abc", "abc", 0), 0);
}
