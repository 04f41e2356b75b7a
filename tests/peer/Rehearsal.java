import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;

/** Does once what tests do most, so that share-classes learns which classes and lambdas they need: Rehearsal FOLDER. */
public class Rehearsal {
    public static void main(String[] a) {
        try {
            rehearse(a[0]);
        } catch (Throwable e) {
            e.printStackTrace();
            Runtime.getRuntime().halt(1);
        }
    }

    static void rehearse(String folder) throws Exception {
        String broker, controller, file = folder + "/server.properties";
        var here = java.net.InetAddress.getLoopbackAddress();
        try (var one = new java.net.ServerSocket(0, 1, here); var two = new java.net.ServerSocket(0, 1, here)) {
            broker = "127.0.0.1:" + one.getLocalPort();
            controller = "127.0.0.1:" + two.getLocalPort();
        }
        Files.write(Path.of(file), List.of("node.id=1", "process.roles=broker,controller", "controller.listener.names=CONTROLLER",
                "controller.quorum.voters=1@" + controller, "listeners=PLAINTEXT://" + broker + ",CONTROLLER://" + controller,
                "log.dirs=" + folder + "/data", "group.initial.rebalance.delay.ms=0", "offsets.topic.replication.factor=1",
                "offsets.topic.num.partitions=1", "transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1",
                "transaction.state.log.num.partitions=1"));
        kafka.tools.StorageTool.execute(new String[] {"format", "-t", "AAAAAAAAAAAAAAAAAAAAAg", "-c", file}, System.out);
        new Thread(() -> kafka.Kafka.main(new String[] {file})).start();
        Map<String, Object> settings = Map.of("bootstrap.servers", broker, "transactional.id", "t", "group.id", "g", "auto.offset.reset", "earliest");
        try (var p = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
             var c = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            p.initTransactions();
            p.beginTransaction();
            p.send(new ProducerRecord<>("t", "v"));
            p.commitTransaction();
            c.subscribe(List.of("t"));
            c.poll(Duration.ofSeconds(60));
        }
        javax.net.ssl.SSLContext.getDefault().createSSLEngine();
        org.apache.kafka.tools.TopicCommand.main(new String[] {"--bootstrap-server", broker, "--describe"}); // exits
    }
}
