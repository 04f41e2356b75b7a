// Apicurio's Java serializers; tests/lib/serializers.py describes the input. System properties are passed on as settings.
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.google.protobuf.DescriptorProtos.FileDescriptorSet;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FileDescriptor;
import com.google.protobuf.DynamicMessage;
import com.google.protobuf.Message;
import com.google.protobuf.util.JsonFormat;
import io.apicurio.registry.rest.client.models.ProblemDetails;
import io.apicurio.registry.rest.client.models.RuleViolationProblemDetails;
import java.io.File;
import java.io.InputStream;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Map;
import java.util.Scanner;
import org.apache.avro.Schema;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.io.DecoderFactory;
import org.apache.kafka.common.serialization.Deserializer;
import org.apache.kafka.common.serialization.Serializer;
import org.apache.kafka.common.utils.Utils;

@SuppressWarnings("unchecked")
public class Serdes {
    static final ObjectMapper JSON = new ObjectMapper();
    static final Map<String, String> CLASSES = Map.of("avro", "avro.Avro", "json", "jsonschema.JsonSchema", "protobuf", "protobuf.Protobuf");

    /** Takes the place of a generated class, which the deserializer needs for records that begin with message indexes. */
    public static class Order {
        static Descriptor type;

        static void define(JsonNode schema) throws Exception {
            var files = FileDescriptorSet.newBuilder();
            JsonFormat.parser().merge(schema.toString(), files);
            FileDescriptor[] imports = {FileDescriptor.buildFrom(files.getFile(0), new FileDescriptor[0])};
            type = FileDescriptor.buildFrom(files.getFile(1), imports).findMessageTypeByName("Order");
        }

        public static Message parseFrom(InputStream in) throws Exception {
            return DynamicMessage.parseFrom(type, in);
        }
    }

    static Object value(String kind, JsonNode schema, String text) throws Exception {
        if (kind.equals("json")) return JSON.readTree(text);
        if (kind.equals("avro")) {
            Schema avro = new Schema.Parser().parse(schema.toString());
            return new GenericDatumReader<>(avro).read(null, DecoderFactory.get().jsonDecoder(avro, text));
        }
        var order = DynamicMessage.newBuilder(Order.type);
        JsonFormat.parser().merge(text, order);
        return order.build();
    }

    static Object answer(String action, String kind, String topic, String argument, JsonNode schemas, Map<String, Object> conf) throws Exception {
        String prefix = "io.apicurio.registry.serde." + CLASSES.get(kind) + "Kafka";
        if (action.equals("read")) {
            Deserializer<Object> deserializer = Utils.newInstance(prefix + "Deserializer", Deserializer.class);
            deserializer.configure(conf, false);
            Object value = deserializer.deserialize(topic, HexFormat.of().parseHex(argument));
            return value instanceof Message m ? JsonFormat.printer().omittingInsignificantWhitespace().print(m) : value;
        }
        Serializer<Object> serializer = Utils.newInstance(prefix + "Serializer", Serializer.class);
        serializer.configure(conf, false);
        return HexFormat.of().formatHex(serializer.serialize(topic, value(kind, schemas.get(kind), argument)));
    }

    static String reason(Throwable t) {
        if (t instanceof ProblemDetails p) return p.getStatus() + " " + p.getTitle();
        if (t instanceof RuleViolationProblemDetails p) return p.getStatus() + " " + p.getTitle();
        return t.getCause() == null ? t.toString() : reason(t.getCause());
    }

    public static void main(String[] args) throws Exception {
        JsonNode schemas = JSON.readTree(new File(args[1]));
        Order.define(schemas.get("protobuf"));
        // The serializer for JSON reads its schema from the class path.
        Path folder = Files.createTempDirectory("serdes");
        folder.toFile().deleteOnExit();
        Files.writeString(folder.resolve("order.json"), schemas.get("json").toString()).toFile().deleteOnExit();
        Thread.currentThread().setContextClassLoader(new URLClassLoader(new URL[] {folder.toUri().toURL()}));
        for (Scanner in = new Scanner(System.in); in.hasNext(); ) {
            String action = in.next(), kind = in.next(), topic = in.next(), argument = in.next();
            var conf = new HashMap<String, Object>(Utils.propsToMap(System.getProperties()));
            conf.put("apicurio.registry.url", args[0] + "/apis/registry/v3");
            conf.put("apicurio.registry.auto-register", action.equals("register"));
            conf.put("apicurio.registry.find-latest", action.equals("latest"));
            conf.put("apicurio.registry.artifact.schema.location", "order.json");
            if (kind.equals("protobuf") && Boolean.getBoolean("apicurio.registry.serde.read-indexes"))
                conf.put("apicurio.registry.deserializer.value.return-class", Order.class);
            try {
                System.out.println(answer(action, kind, topic, argument, schemas, conf));
            } catch (RuntimeException e) {
                System.out.println("failed: " + reason(e).replace('\n', ' '));
            }
        }
        System.exit(0); // Vert.x keeps its threads
    }
}
