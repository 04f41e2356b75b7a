// Java's producer and consumer from end to end, in the shape of the OpenMessaging benchmark: records with keys, at a fixed rate.
// Arguments: HOST:PORT TOPIC VALUE_BYTES [PROPERTY=VALUE...]. For each line "RATE SECONDS" on its standard input it prints
// the 99th percentile in ms, from a record's planned time to its arrival at the consumer.
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public class Messaging {
    static void produce(KafkaProducer<byte[], byte[]> producer, String topic, int bytes, long rate, int records) {
        var random = new Random(1);
        long start = System.nanoTime();
        for (int i = 0; i < records; i++) {
            long planned = start + i * 1_000_000_000L / rate;
            while (System.nanoTime() < planned) LockSupport.parkNanos(planned - System.nanoTime());
            var value = ByteBuffer.allocate(bytes).putLong(planned);
            while (value.position() < bytes / 2) value.putInt(random.nextInt()); // half of it compresses
            producer.send(new ProducerRecord<>(topic, ("key-" + random.nextInt(100_000)).getBytes(), value.array()));
        }
    }

    static double consume(KafkaConsumer<byte[], byte[]> consumer, int records) {
        long[] latencies = new long[records];
        for (int n = 0; n < records; ) {
            var polled = consumer.poll(Duration.ofMinutes(2));
            if (polled.isEmpty()) throw new IllegalStateException("the consumer got no more records");
            for (var r : polled) latencies[n++] = System.nanoTime() - ByteBuffer.wrap(r.value()).getLong();
        }
        Arrays.sort(latencies);
        return latencies[(int) (records * 0.99)] / 1e6;
    }

    public static void main(String[] args) throws Exception {
        String topic = args[1];
        var properties = new HashMap<String, Object>(Map.of("bootstrap.servers", args[0], "group.id", "messaging", "auto.offset.reset", "earliest"));
        for (int i = 3; i < args.length; i++) properties.put(args[i].split("=", 2)[0], args[i].split("=", 2)[1]);
        try (var producer = new KafkaProducer<>(properties, new ByteArraySerializer(), new ByteArraySerializer());
            var consumer = new KafkaConsumer<>(properties, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.assign(consumer.partitionsFor(topic).stream().map(p -> new TopicPartition(topic, p.partition())).toList());
            var rates = new BufferedReader(new InputStreamReader(System.in));
            for (String line; (line = rates.readLine()) != null; ) {
                long rate = Long.parseLong(line.split(" ")[0]);
                int records = (int) (rate * Long.parseLong(line.split(" ")[1]));
                var sender = new Thread(() -> produce(producer, topic, Integer.parseInt(args[2]), rate, records));
                sender.start();
                System.out.println("p99 " + consume(consumer, records));
                sender.join();
            }
        }
    }
}
