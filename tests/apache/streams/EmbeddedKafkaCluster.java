package org.apache.kafka.streams.integration.utils;

import exam.Main;
import java.nio.file.*;
import java.util.*;
import java.util.stream.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.server.util.MockTime;
import org.apache.kafka.test.TestUtils;

/** moldau processes in the place of the fixture of Streams 3.9, which needs ZooKeeper. */
public class EmbeddedKafkaCluster {
    static final long WAIT_MS = 60000;
    static int nextPort = 20000;
    public final MockTime time;
    final Properties settings = new Properties();
    final List<Process> processes = new ArrayList<>();
    final int size, firstPort = nextPort;
    Main.Case owner;
    Admin admin;

    public EmbeddedKafkaCluster(int size) {
        this(size, new Properties());
    }

    public EmbeddedKafkaCluster(int size, Properties given) {
        this(size, given, System.currentTimeMillis());
    }

    public EmbeddedKafkaCluster(int size, Properties given, long nowMs) {
        this.size = size;
        nextPort += 2 * size;
        time = new MockTime(nowMs, System.nanoTime());
        settings.putAll(Map.of("process.roles", "broker,controller", "controller.listener.names", "CONTROLLER",
            "group.min.session.timeout.ms", "0", "group.initial.rebalance.delay.ms", "0", "offsets.topic.replication.factor", "1",
            "offsets.topic.num.partitions", "5", "transaction.state.log.num.partitions", "5",
            "log.message.timestamp.after.max.ms", "" + Long.MAX_VALUE));
        settings.put("log.retention.ms", "-1"); // the tests write timestamps of 1970
        settings.put("moldau.delete.internal.topics.enable", "true");
        settings.put("controller.quorum.voters",
            IntStream.range(0, size).mapToObj(id -> id + "@" + address(size + id)).collect(Collectors.joining(",")));
        given.forEach((name, value) -> settings.put(name, value.toString()));
    }

    private String address(int n) {
        return "localhost:" + (firstPort + n);
    }

    public String bootstrapServers() {
        return address(0);
    }

    public void start() throws Exception {
        owner = Main.current;
        owner.nodes.add(this::stop);
        for (int id = 0; id < size; id++) {
            Path file = Files.createDirectories(owner.folder).resolve(id + ".properties");
            settings.putAll(Map.of("node.id", "" + id, "log.dirs", TestUtils.tempDirectory().toString(), "listeners",
                "PLAINTEXT://" + address(id) + ",CONTROLLER://" + address(size + id)));
            try (var out = Files.newOutputStream(file)) {
                settings.store(out, null);
            }
            var log = owner.folder.resolve(id + "-" + owner.starts.incrementAndGet() + ".log").toFile();
            var builder = new ProcessBuilder().redirectErrorStream(true).redirectOutput(ProcessBuilder.Redirect.appendTo(log));
            builder.command(Main.SERVER, "storage", "format", "-t", "AAAAAAAAAAAAAAAAAAAAAg", "-c", "" + file).start().waitFor();
            processes.add(builder.command(Main.SERVER, "server", "" + file).start());
        }
        admin = Admin.create(Map.of("bootstrap.servers", bootstrapServers()));
        TestUtils.waitForCondition(() -> admin.describeCluster().nodes().get().size() == size, WAIT_MS, "all brokers");
    }

    public void stop() {
        if (admin != null) admin.close(java.time.Duration.ZERO);
        for (Process p : processes) {
            if (!p.isAlive()) owner.notes.add("CRASH " + p.exitValue());
            p.destroyForcibly().onExit().join();
        }
        processes.clear();
    }

    public Set<String> getAllTopicsInCluster() throws Exception {
        return admin.listTopics(new ListTopicsOptions().listInternal(true)).names().get();
    }

    public Properties getLogConfig(String topic) throws Exception {
        var resource = new ConfigResource(ConfigResource.Type.TOPIC, topic);
        Properties own = new Properties();
        for (ConfigEntry e : admin.describeConfigs(List.of(resource)).all().get().get(resource).entries())
            if (e.source() == ConfigEntry.ConfigSource.DYNAMIC_TOPIC_CONFIG) own.put(e.name(), e.value());
        return own;
    }

    public void createTopic(String name, int partitions, int replicas, Map<String, String> own) throws Exception {
        admin.createTopics(List.of(new NewTopic(name, partitions, (short) replicas).configs(own))).all().get();
        TestUtils.waitForCondition(() -> getAllTopicsInCluster().contains(name), WAIT_MS, name);
    }

    public void createTopic(String name, int partitions, int replicas) throws Exception {
        createTopic(name, partitions, replicas, Map.of());
    }

    public void createTopic(String name) throws Exception {
        createTopic(name, 1, 1);
    }

    public void createTopics(String... names) throws Exception {
        for (String name : names) createTopic(name);
    }

    public void deleteTopicsAndWait(long ms, String... names) throws Exception {
        admin.deleteTopics(Stream.of(names).filter(getAllTopicsInCluster()::contains).toList()).all().get();
        TestUtils.waitForCondition(() -> Collections.disjoint(getAllTopicsInCluster(), List.of(names)), ms, "the deletion");
    }

    public void deleteTopicsAndWait(String... names) throws Exception {
        deleteTopicsAndWait(WAIT_MS, names);
    }

    public void deleteTopicAndWait(String name) throws Exception {
        deleteTopicsAndWait(name);
    }

    public void deleteTopics(String... names) throws Exception {
        deleteTopicsAndWait(names);
    }

    public void deleteTopic(String name) throws Exception {
        deleteTopicsAndWait(name);
    }

    public void deleteAllTopicsAndWait(long ms) throws Exception {
        deleteTopicsAndWait(ms, getAllTopicsInCluster().toArray(String[]::new));
    }
}
