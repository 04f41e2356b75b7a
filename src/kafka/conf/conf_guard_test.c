#include "conf/conf_guard.h"
#include "base/err.h"
#include "base/test.h"
#include "conf/conf_env.h"

TEST_MAIN

#define NODE                                                                                                 \
    "listeners=OUTER://localhost:1,A.B://localhost:2\n"                                                      \
    "listener.security.protocol.map=OUTER:SASL_SSL,A.B:SSL,ELSEWHERE:SSL\n"

#define UNITS                                                                                                \
    "convert its value to the unit of log.retention.ms or log.retention.minutes or log.retention.hours or "  \
    "log.retention.bytes"

/* Returns whether a node with this line starts. Its errors are appended to why. */
static bool starts(const char *line, struct strbuf *why)
{
    static struct conf c;
    struct strbuf text = {0}, warnings = {0};
    conf_init(&c);
    strbuf_printf(&text, NODE "%s\n", line);
    int rc = conf_load_file(&c, text.s, text.n, why, &warnings);
    if (rc == 0) rc = conf_finish(&c, why);
    conf_fini(&c);
    strbuf_fini(&text);
    strbuf_fini(&warnings);
    return rc == 0;
}

TEST(a_line_that_would_leave_a_guard_unset_is_refused_with_its_correction)
{
    static const char *const cases[][2] = {
        {"ssl.client.auht=required", "write ssl.client.auth,"},
        {"SSL_CLIENT_AUTH=required", "write ssl.client.auth,"},
        {"ssl.client.authentication=required", "write ssl.client.auth,"},
        {"outer.ssl.client.auth=required", "write ssl.client.auth,"},
        {"authorizer.class=x", "write authorizer.class.name,"},
        {"\xef\xbb\xbf"
         "authorizer.class.name=x",
         "write authorizer.class.name,"},
        {"super.user=User:a", "write super.users,"},
        {"allow.everyone.if.no.acls.found=false", "write allow.everyone.if.no.acl.found,"},
        {"create.topic.policy.class=x", "write create.topic.policy.class.name,"},
        {"sasl.oauthbearer.expected.issuers=x", "write sasl.oauthbearer.expected.issuer,"},
        {"log.retention.hour=-1", UNITS},
        {"log.retention.days=30", UNITS},
        {"log.retention.gb=30", UNITS},
        {"log.retention.size=30", UNITS},
        {"retention.ms=-1", UNITS},
        {"KAFKA_LOG_RETENTION_HOURS=-1", UNITS},
        {"kafka.log.retention.hours=-1", UNITS},
        {"offsets.retention.hours=48", "convert its value to the unit of offsets.retention.minutes and"},
        {"log.local.retention.hours=1", "unit of log.local.retention.ms or log.local.retention.bytes and"},
        {"log.min.insync.replicas=2", "write min.insync.replicas,"},
        {"default.min.insync.replicas=2", "write min.insync.replicas,"},
        {"transaction.state.log.min.insync.replicas=2", "write transaction.state.log.min.isr,"},
        {"authorization.class.name=x", "write authorizer.class.name,"},
        {"listener.name.outer.client.auth=required", "write listener.name.NAME.ssl.client.auth,"},
        {"listener.name.outer.plain.sasl.server.callback.handler=x",
         "write listener.name.NAME.MECHANISM.sasl.server.callback.handler.class,"},
        {"cleanup.policy=compact", "write log.cleanup.policy,"},
        {"min.in.sync.replicas=2", "write min.insync.replicas,"},
        {"default.replication.facter=3", "write default.replication.factor,"},
        {"moldau.protect.topics=a", "write moldau.protected.topics,"},
        {"moldau.nothing.like.it.at.all=1", "correct it, or remove it"},
        {"listener.name.OUTER.ssl.client.auth=required", "write it as listener.name.outer.ssl.client.auth"},
        {"listener.name.outter.ssl.client.auth=required", "has no listener of that name"},
        {"listener.name.outer.ssl.client.auht=required", "write listener.name.NAME.ssl.client.auth,"},
        {"listeners.name.outer.ssl.truststore.location=x",
         "write listener.name.NAME.ssl.truststore.location,"},
        {"listener.outer.ssl.client.auth=required", "write listener.name.NAME.ssl.client.auth,"},
        {"listener.name.outer.scram.sha.256.sasl.jaas.config=x", "NAME.MECHANISM.sasl.jaas.config,"},
        {"listener.name.outer.plane.sasl.jaas.config=x", "no mechanism has that name"},
        {"listener.name.outer.plain.ssl.client.auth=required", "takes no mechanism"},
        {"listener.name.outer.authorizer.class.name=x", "takes no prefix"},
        {"listener.name.outer.super.users=User:a", "write super.users,"},
        {"create.topic.policy.class.name=com.example.Policy", "cannot be honoured"},
        {"ssl.engine.factory.class=com.example.Factory", "cannot be honoured"},
        {"listener.name.outer.plain.sasl.server.callback.handler.class=com.example.Ldap",
         "cannot be honoured"},
        {"config.providers.vault.class=com.example.Vault", "cannot be honoured"},
        {"remote.log.storage.system.enable=true\nrsm.config.key.prefix.mask=true", "cannot be honoured"},
    };
    for (size_t i = 0; i < NELEMS(cases); i++) {
        struct strbuf why = {0};
        CHECK(!starts(cases[i][0], &why));
        if (!strstr(strbuf_cstr(&why), cases[i][1])) CHECK_STR(strbuf_cstr(&why), cases[i][1]);
        strbuf_fini(&why);
    }
}

TEST(harmless_lines_start)
{
    static const char *const lines[] = {
        /* Settings that protect nothing. */
        "metric.reporters=com.example.Reporter", "kafka.metrics.reporters=com.example.Reporter",
        "offsets.topic.compression.codec=2", "log.dir.failure.timeout.ms=1", "server.max.startup.time.ms=1",
        "replica.selector.class=com.example.Selector",
        "group.consumer.assignors=com.example.Assignor,uniform", "transaction.two.phase.commit.enable=true",
        "unstable.api.versions.enable=true", "moldau.strict.settings=true", "num.partition=3",
        "ssl.client.auht=", "remote.log.storage.manager.class.name=com.example.Store\nrsm.config.dir=/x",
        /* Kafka's own classes. */
        "ssl.engine.factory.class=org.apache.kafka.common.security.ssl.DefaultSslEngineFactory",
        "sasl.login.class=org.apache.kafka.common.security.kerberos.KerberosLogin",
        "sasl.client.callback.handler.class=org.apache.kafka.common.security.authenticator."
        "SaslClientCallbackHandler",
        "ssl.provider=SunJSSE",
        /* Prefixes. */
        "listener.name.elsewhere.ssl.client.auth=required", "listener.name.a.b.ssl.client.auth=required",
        "listener.name.outer.scram-sha-512.sasl.jaas.config=x", "listener.name.none.max.connections=1",
        /* Settings that Kafka has removed. */
        "authorizer.zookeeper.url=z", "zookeeper.ssl.client.auth=need", "zookeeper.connect=z",
        "zookeeper.set.acl=true", "zookeeper.ssl.client.enable=true", "zookeeper.ssl.keystore.location=x",
        "zookeeper.ssl.truststore.password=x", "port=1", "host.name=h", "advertised.host.name=h",
        "advertised.port=1", "inter.broker.protocol.version=3.0", "log.message.format.version=3.0",
        "offsets.commit.required.acks=-1", "password.encoder.secret=x", "control.plane.listener.name=C",
        "reserved.broker.max.id=1", "broker.id.generation.enable=false", "log.cleanup.interval.mins=1",
        "leader.imbalance.per.broker.percentage=1", "auto.include.jmx.reporter=true",
        /* Settings of clients and of other programs. */
        "security.protocol=SSL", "sasl.mechanism=PLAIN", "sasl.mechanisms=PLAIN", "sasl.username=a",
        "sasl.password=b", "ssl.ca.location=x", "ssl.key.location=x", "ssl.certificate.location=x",
        "ssl.enabled=false", "sasl.enabled=false", "bootstrap.servers=h:1", "replication.factor=1",
        "acks=all", "producer.ssl.truststore.location=x", "confluent.license.topic.replication.factor=1",
        "confluent.metrics.reporter.ssl.truststore.location=x",
        "confluent.http.server.ssl.client.authentication=NONE", "kafka.rest.ssl.client.auth=true",
        "cruise.control.metrics.topic.replication.factor=1",
        "cruise.control.metrics.topic.min.insync.replicas=1"};
    for (size_t i = 0; i < NELEMS(lines); i++) {
        struct strbuf why = {0};
        (void)starts(lines[i], &why);
        CHECK_STR(strbuf_cstr(&why), "");
        strbuf_fini(&why);
    }
}

TEST(a_variable_that_misses_a_guard_is_refused_with_its_correction)
{
    static char *const cases[][2] = {
        {"KAFKA_LOG_RETENTION_DAYS=30",
         "convert its value to the unit of KAFKA_LOG_RETENTION_MS or KAFKA_LOG_"},
        {"KAFKA_CGF_LOG_RETENTION_HOURS=-1", "or KAFKA_LOG_RETENTION_HOURS or"},
        {"KAFKA_TLS_ADMIN_CLIENT_AUHT=required", "write KAFKA_SSL_CLIENT_AUTH,"},
        {"KAFKA_TLS_CLIENTAUTH=required", "write KAFKA_SSL_CLIENT_AUTH,"},
        {"KAFKA_CFG_LISTENER_NAME_ADMIN_CLIENT_AUTH=required",
         "write KAFKA_CFG_LISTENER_NAME_NAME_SSL_CLIENT_AUTH ("},
        {"KAFKA_TLS_ADMIN_CLIENT_AUTH=required", ""},
        {"KAFKA_AUTHORIZER_LOG_LEVEL=DEBUG", ""},
    };
    for (size_t i = 0; i < NELEMS(cases); i++) {
        struct strbuf out = {0}, warnings = {0}, errors = {0};
        conf_print_env((char *[]){cases[i][0], NULL}, &out, &warnings, &errors);
        if (!*cases[i][1] || !strstr(strbuf_cstr(&errors), cases[i][1]))
            CHECK_STR(strbuf_cstr(&errors), cases[i][1]);
        strbuf_fini(&out);
        strbuf_fini(&warnings);
        strbuf_fini(&errors);
    }
}

TEST(no_slip_of_one_letter_hides_a_setting_for_security)
{
    static const char *const prefixes[] = {"", "listener.name.outer."};
    static const enum conf_id ids[] = {
#define X(id, ...) CONF_##id,
        CONF_TABLE_SECURITY(X)
#undef X
    };
    struct strbuf name = {0}, meant = {0};
    for (size_t i = 0; i < NELEMS(ids) * NELEMS(prefixes); i++) {
        const struct conf_def *d = conf_def(ids[i / NELEMS(prefixes)]);
        for (size_t at = 0; at < d->name_n; at++) {
            strbuf_reset(&name);
            strbuf_reset(&meant);
            strbuf_printf(&name, "%s%.*s%s", prefixes[i % NELEMS(prefixes)], (int)at, d->name,
                          d->name + at + 1);
            if (!conf_guard_is_missed(strbuf_slice(&name), NULL, &meant)) CHECK_STR(name.s, "refused");
        }
    }
    strbuf_fini(&name);
    strbuf_fini(&meant);
}
