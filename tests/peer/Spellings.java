// Prints what Apache Kafka's KafkaConfig makes of many spellings of every setting, for
// src/broker/node/server/spellings_test.c. The first line has the settings that each spelling is added to.
// Each other line has a name, a meaning, and the texts that Kafka accepts with that meaning. Every field ends
// with a bar. NAME>OTHER stands for the effect on a topic's setting OTHER.
import java.util.*;
import java.util.function.*;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.types.Password;

public class Spellings {
    static final Map<String, String> BASE = new TreeMap<>(Map.of("process.roles", "broker,controller", "node.id", "1",
        "listeners", "PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093", "controller.listener.names", "CONTROLLER",
        "controller.quorum.voters", "1@localhost:9093", "listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT"));
    static final Map<String, String> SAMPLES = Map.of("advertised.listeners", "PLAINTEXT://localhost:9092", "broker.id", "1",
        "controller.quorum.bootstrap.servers", "localhost:9093", "early.start.listeners", "CONTROLLER", "inter.broker.listener.name", "PLAINTEXT",
        "max.connections.per.ip.overrides", "127.0.0.1:5,localhost:6", "ssl.client.auth", "required", "log.cleanup.policy", "compact,delete");
    static final String PREFIX = "listener.name.plaintext.";

    static String text(Object value) {
        return value instanceof Password p ? p.value() : value instanceof Class<?> c ? c.getName()
            : value instanceof List<?> l ? String.join(",", l.stream().map(Spellings::text).distinct().toList()) : String.valueOf(value);
    }

    static Set<String> spellings(ConfigDef.ConfigKey key) {
        boolean number = Set.of("INT", "LONG", "SHORT", "DOUBLE").contains(key.type.name());
        String usual = key.hasDefault() && key.defaultValue != null ? text(key.defaultValue) : "";
        String s = BASE.getOrDefault(key.name, SAMPLES.getOrDefault(key.name, !usual.isEmpty() ? usual : number ? "7" : "a,b"));
        Set<String> all = new LinkedHashSet<>(List.of(" " + s + "\t", s.toUpperCase(), s.toLowerCase(), ""));
        all.addAll(number ? List.of("+0" + s, s + "d", s + "e0", "0", "-1", "-2")
                          : List.of(s + ",", "," + s, s.replace(",", " , "), s.replace(",", ",,"), s.replace(":", " : "), s + "," + s));
        return all;
    }

    static void record(String name, Set<String> texts, Function<KafkaConfig, Map<String, Object>> meanings) {
        Map<String, String> lines = new LinkedHashMap<>();
        for (String spelling : texts) {
            Map<String, String> settings = new HashMap<>(BASE);
            settings.put(name, spelling);
            try {
                meanings.apply(new KafkaConfig(settings, false)).forEach((of, value) -> lines.merge(of + "|" + text(value) + "|", spelling + "|", String::concat));
            } catch (RuntimeException refused) {
                // moldau may accept more than Kafka.
            }
        }
        lines.forEach((head, rest) -> System.out.println(head + rest));
    }

    public static void main(String[] args) {
        Map<String, Object> ofTopics = new KafkaConfig(BASE, false).extractLogConfigMap();
        BASE.forEach((name, value) -> System.out.print(name + "=" + value + "|"));
        System.out.println();
        new TreeMap<>(KafkaConfig.configDef().configKeys()).forEach((name, key) -> {
            if (key.internalConfig) return;
            record(name, spellings(key), c -> {
                Map<String, Object> meanings = new TreeMap<>(Map.of(name, c.values().get(name)));
                c.extractLogConfigMap().forEach((other, value) -> {
                    if (!Objects.equals(value, ofTopics.get(other))) meanings.put(name + ">" + other, value);
                });
                return meanings;
            });
            if (name.matches("ssl\\..*|sasl\\..*|max.connections|max.connection.creation.rate|connections.max.reauth.ms"))
                record(PREFIX + name, spellings(key), c -> Map.of(PREFIX + name, c.valuesWithPrefixOverride(PREFIX).get(name)));
        });
    }
}
