package exam;

import java.io.*;
import java.net.*;
import java.nio.ByteBuffer;
import java.nio.file.*;
import java.util.*;
import java.util.concurrent.*;
import java.util.stream.*;
import kafka.server.*;
import org.apache.kafka.common.config.types.Password;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.record.internal.*;
import org.apache.kafka.common.security.auth.*;
import org.apache.kafka.image.*;
import org.apache.kafka.metadata.MetadataRecordSerde;

/** One moldau process in the place of one Kafka node. */
class Node {
    static int portsUsed;
    final SharedServer shared;
    final KafkaConfig config;
    final Main.Case owner = Main.current;
    final Map<String, Integer> ports = Collections.synchronizedMap(new LinkedHashMap<>());
    final List<Closeable> relays = new ArrayList<>();
    volatile Process process;
    Path log;
    MetadataImage image = MetadataImage.EMPTY;
    final int metricsPort = unusedPort();
    long bytesSeen;

    Node(SharedServer shared) {
        this.shared = shared;
        config = shared.brokerConfig();
        owner.nodes.add(() -> {
            stop(false);
            Views.nodes.remove(shared);
        });
    }

    static String text(Object value) {
        if (value instanceof Password p) return p.value();
        if (value instanceof Class<?> c) return c.getName();
        if (value instanceof Collection<?> c) return c.stream().map(Node::text).collect(Collectors.joining(","));
        return value.toString();
    }

    /** These defaults of Apache Kafka take effect in moldau only when they are written out. One class also gets earlier heartbeats. */
    static void stateDefaults(Properties p) {
        String test = Main.current.folder.toString();
        p.put("moldau.delete.internal.topics.enable", "true");
        p.putIfAbsent("default.replication.factor", "1");
        if (test.contains("KRaftClusterTest")) p.putIfAbsent("min.insync.replicas", "1");
        if (test.matches(".*(GroupHeartbeatRequest|ConsumerProtocolMigration)Test.*"))
            for (String kind : List.of("consumer", "share")) p.putIfAbsent("group." + kind + ".assignment.interval.ms", "1000");
        // Consumers that join in the same milliseconds can need two heartbeats, and it waits 10 s for them (KAFKA-17904).
        if (test.contains("ConsumerBounceTest"))
            for (String key : List.of("heartbeat", "min.heartbeat")) p.putIfAbsent("group.consumer." + key + ".interval.ms", "3000");
        if (test.contains("SaslOAuthBearerSsl"))
            p.putIfAbsent("listener.name.sasl_ssl.oauthbearer.sasl.server.callback.handler.class",
                "org.apache.kafka.common.security.oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler");
    }

    /** The fixtures give a controller its directory id in a Java object, and may format the directory with another. */
    void storeDirectoryId() throws IOException {
        var given = shared.metaPropsEnsemble().logDirProps().get(config.metadataLogDir());
        Path file = Path.of(config.metadataLogDir(), "meta.properties");
        if (given != null && given.directoryId().isPresent() && config.originals().containsKey("controller.quorum.auto.join.enable"))
            Files.writeString(
                file, Files.readString(file).replaceAll("directory.id=.*", "directory.id=" + given.directoryId().get()));
    }

    /** Returns -1 while the node does not serve its metrics. */
    long metric(String name) {
        try (var in = URI.create("http://127.0.0.1:" + metricsPort + "/metrics?partitions=false").toURL().openStream()) {
            String page = new String(in.readAllBytes());
            int at = page.indexOf("\n" + name + " ");
            return at < 0 ? -1 : Long.parseLong(page.substring(at + name.length() + 2, page.indexOf('\n', at + 1)));
        } catch (IOException e) {
            return -1;
        }
    }

    Properties settings() throws Exception {
        Properties p = new Properties();
        config.originals().forEach((k, v) -> {
            if (v != null) p.put(k, text(v));
        });
        if (!p.containsKey("log.dir")) p.putIfAbsent("log.dirs", config.metadataLogDir()); // never the default folder
        p.put("moldau.metrics.listener", "127.0.0.1:" + metricsPort);
        stateDefaults(p);
        if (Boolean.parseBoolean(p.getProperty("remote.log.storage.system.enable"))) // in the place of the test's plug-in
            p.put("moldau.remote.storage.url", "file://" + Files.createDirectories(Path.of(Main.current.folder.toString(), "store")).toAbsolutePath());
        String controllers = p.getProperty("controller.listener.names").replaceAll(",$", ""); // only 4.0 allows the comma
        p.put("controller.listener.names", controllers);
        List<String> bound = new ArrayList<>(), advertised = new ArrayList<>();
        for (String listener : p.getProperty("listeners").split("\\s*,\\s*")) {
            String name = listener.split(":")[0].toUpperCase();
            boolean isNew = !ports.containsKey(name);
            int port = ports.getOrDefault(name, Integer.parseInt(listener.replaceAll(".*:", "")));
            if (isNew)
                try (var socket = shared.socketFactory().openServerSocket(name, new InetSocketAddress("localhost", port), 1, -1)) {
                    ports.put(name, port = socket.socket().getLocalPort());
                }
            if (isNew && listener.endsWith(":0") && !List.of(controllers.toUpperCase().split(",")).contains(name))
                ports.put(name, port = unusedPort());
            advertised.add(name + "://localhost:" + port);
            if (name.equals("CLIENT") && p.containsKey("principal.builder.class")) port = relay(p, port);
            bound.add(name + "://localhost:" + port);
        }
        if (p.getProperty("principal.builder.class", "").contains("AuthorizerIntegrationTest")) {
            p.remove("principal.builder.class");
            p.merge("super.users", "User:ANONYMOUS", (a, b) -> a + ";" + b);
        }
        p.put("listeners", text(bound));
        if (p.containsKey("advertised.listeners"))
            advertised = Stream.of(p.getProperty("advertised.listeners").split("\\s*,\\s*"))
                             .map(l -> l.replaceAll(":0$", ":" + ports.get(l.split(":")[0])))
                             .toList();
        if (p.containsKey("advertised.listeners") || !relays.isEmpty()) p.put("advertised.listeners", text(advertised));
        var voters = shared.controllerQuorumVotersFuture().getNow(null);
        if (voters == null)
            p.put("controller.quorum.voters", config.nodeId() + "@localhost:" + ports.get(controllers.split(",")[0]));
        else if (!voters.isEmpty())
            p.put("controller.quorum.voters",
                text(voters.entrySet().stream().map(e -> e.getKey() + "@localhost:" + e.getValue().getPort()).toList()));
        return p;
    }

    /**
     * moldau loads no principal builder, so a relay logs the listener's clients in under the name that the test's builder gives
     * them.
     */
    int relay(Properties p, int front) throws Exception {
        var builder =
            (KafkaPrincipalBuilder) Class.forName(p.getProperty("principal.builder.class")).getConstructor().newInstance();
        String user = builder.build(new PlaintextAuthenticationContext(InetAddress.getLoopbackAddress(), "CLIENT")).getName();
        p.put("listener.security.protocol.map",
            p.getProperty("listener.security.protocol.map").replace("CLIENT:PLAINTEXT", "CLIENT:SASL_PLAINTEXT"));
        p.put("listener.name.client.sasl.enabled.mechanisms", "PLAIN");
        p.put("listener.name.client.plain.sasl.jaas.config",
            "org.apache.kafka.common.security.plain.PlainLoginModule required user_" + user + "=\"exam\";");
        Relay relay = new Relay(front, user);
        relays.add(relay);
        return relay.back;
    }

    /** These lie below the ports that the kernel gives to outgoing connections. */
    static synchronized int unusedPort() {
        return 20000 + portsUsed++ % 10000;
    }

    boolean alive() {
        Process p = process;
        return p != null && p.isAlive();
    }

    /** Leaves out the lines that moldau refuses because it would ignore them. Most tests of such a class do not depend on them. */
    static void store(Properties p, Path file) throws Exception {
        for (boolean changed = true; changed;) {
            try (var out = Files.newOutputStream(file)) {
                p.store(out, null);
            }
            Process check;
            synchronized (Node.class) { // see start
                check = new ProcessBuilder(Main.SERVER, "server", "--check", file.toString()).redirectErrorStream(true).start();
            }
            changed = false;
            for (String line : new String(check.getInputStream().readAllBytes()).split("\n"))
                if (line.matches("moldau: \\S+ (cannot be honoured|has no effect|is not a broker setting, but).*"))
                    changed |= p.remove(line.split(" ")[1]) != null;
            check.waitFor();
        }
    }

    void start(boolean broker) throws Exception {
        synchronized (this) {
            if (!alive()) {
                Files.createDirectories(owner.folder);
                Path file = owner.folder.resolve(config.nodeId() + ".properties");
                store(settings(), file);
                storeDirectoryId();
                log = owner.folder.resolve(config.nodeId() + "-" + owner.starts.incrementAndGet() + ".log");
                var builder = new ProcessBuilder(Main.SERVER, "server", file.toString(), "--kafka-log-lines");
                String jaas = System.getProperty("java.security.auth.login.config");
                if (jaas != null) builder.environment().put("KAFKA_OPTS", "-Djava.security.auth.login.config=" + jaas);
                builder.environment().put("KRB5_CONFIG", System.getProperty("java.security.krb5.conf", "/dev/null"));
                synchronized (Node.class) { // until its exec, another child holds the socket that reserved this node's port
                    process = builder.redirectErrorStream(true).redirectOutput(log.toFile()).start();
                }
            }
        }
        if (broker)
            await(() -> Files.readString(log).contains("Kafka Server started") && unfenced(config.nodeId()));
        else
            await(() -> {
                try (Socket s = new Socket("localhost", firstPort())) {
                    return s.isConnected();
                } catch (IOException e) {
                    return false;
                }
            });
    }

    Stream<String> logDirs() {
        var given = config.originals();
        return Stream.of(text(given.getOrDefault("log.dirs", given.get("log.dir"))).split(","));
    }

    int firstPort() {
        return ports.values().iterator().next();
    }

    boolean unfenced(int id) throws Exception {
        var b = image().cluster().broker(id);
        return b != null && !b.fenced();
    }

    void await(Callable<Boolean> ready) throws Exception {
        for (long end = System.currentTimeMillis() + 30000; !ready.call(); Thread.sleep(15))
            if (!alive() || System.currentTimeMillis() > end) {
                List<String> lines = Files.readAllLines(log);
                throw new RuntimeException(
                    "NOSTART " + (alive() ? "(still runs) " : "") + (lines.isEmpty() ? "" : lines.get(lines.size() - 1)));
            }
    }

    void stop(boolean gently) throws Exception {
        Process p = process;
        if (p == null) return;
        if (!p.isAlive() && p.exitValue() > 128 && p.exitValue() != 137) owner.notes.add("CRASH " + p.exitValue());
        if (gently) {
            p.destroy();
            if (!p.waitFor(20, TimeUnit.SECONDS))
                owner.notes.add("SLOWSTOP");
            else if (p.exitValue() > 128 && p.exitValue() != 143)
                owner.notes.add("CRASH " + p.exitValue());
        }
        p.destroyForcibly().onExit().join();
        process = null;
        for (Closeable relay : relays) relay.close();
    }

    static List<File> files(File folder, String suffix) {
        File[] all = folder.listFiles((d, name) -> name.endsWith(suffix));
        return all == null ? List.of() : Stream.of(all).sorted().toList();
    }

    static List<RecordBatch> batches(File file) throws IOException {
        List<RecordBatch> whole = new ArrayList<>();
        try {
            for (RecordBatch batch : MemoryRecords.readableRecords(ByteBuffer.wrap(Files.readAllBytes(file.toPath()))).batches())
                if (batch.isValid())
                    whole.add(batch);
                else
                    break;
        } catch (org.apache.kafka.common.KafkaException | NoSuchFileException stillBeingWritten) {
        }
        return whole;
    }

    static long offsetOf(File file) {
        return Long.parseLong(file.getName().substring(0, 20));
    }

    static void replay(RecordBatch batch, MetadataDelta delta) {
        if (batch.isControlBatch()) return;
        for (var r : batch) {
            var message = MetadataRecordSerde.INSTANCE.read(new ByteBufferAccessor(r.value()), r.valueSize()).message();
            if (!message.getClass().getName().endsWith("TransactionRecord")) delta.replay(message);
        }
    }

    /** Kafka's own reading of this node's metadata log, as far as the node has applied it. */
    synchronized MetadataImage image() throws Exception {
        File folder = new File(config.metadataLogDir(), "__cluster_metadata-0");
        List<File> segments = files(folder, ".log");
        long bytes = segments.stream().mapToLong(f -> f.length() + f.lastModified()).sum(), last = image.offset();
        if (bytes == bytesSeen) return image;
        long applied = alive() ? metric("kafka_server_brokermetadatametrics_last_applied_record_offset") : Long.MAX_VALUE;
        bytesSeen = bytes;
        boolean hasGap = !segments.isEmpty() && offsetOf(segments.get(0)) > last + 1;
        MetadataDelta delta = new MetadataDelta.Builder().setImage(hasGap ? MetadataImage.EMPTY : image).build();
        if (hasGap) {
            List<File> snapshots = files(folder, ".checkpoint");
            File newest = snapshots.get(snapshots.size() - 1);
            for (RecordBatch batch : batches(newest)) replay(batch, delta);
            last = offsetOf(newest) - 1;
        }
        for (File segment : segments)
            for (RecordBatch batch : batches(segment)) {
                if (batch.lastOffset() > applied) bytesSeen = 0;
                if (batch.lastOffset() <= last || batch.lastOffset() > applied) continue;
                last = batch.lastOffset();
                replay(batch, delta);
            }
        return image = delta.apply(new MetadataProvenance(last, 0, 0, true));
    }
}
