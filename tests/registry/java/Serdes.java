// Confluent's Java serializers; tests/lib/serializers.py describes the input.
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.google.protobuf.DescriptorProtos.FileDescriptorSet;
import com.google.protobuf.Descriptors.FileDescriptor;
import com.google.protobuf.DynamicMessage;
import com.google.protobuf.Message;
import com.google.protobuf.util.JsonFormat;
import io.confluent.kafka.schemaregistry.avro.AvroSchema;
import io.confluent.kafka.schemaregistry.avro.AvroSchemaUtils;
import io.confluent.kafka.schemaregistry.json.JsonSchemaUtils;
import java.io.File;
import java.util.HexFormat;
import java.util.Map;
import java.util.Scanner;
import org.apache.kafka.common.serialization.Deserializer;
import org.apache.kafka.common.serialization.Serializer;
import org.apache.kafka.common.utils.Utils;

@SuppressWarnings("unchecked")
public class Serdes {
    static final ObjectMapper JSON = new ObjectMapper();
    static final Map<String, String> CLASSES = Map.of("avro", "KafkaAvro", "json", "json.KafkaJsonSchema", "protobuf", "protobuf.KafkaProtobuf");

    static Object value(String kind, JsonNode schema, String text) throws Exception {
        if (kind.equals("avro")) return AvroSchemaUtils.toObject(text, new AvroSchema(schema.toString()));
        if (kind.equals("json")) return JsonSchemaUtils.envelope(schema, JSON.readTree(text));
        var files = FileDescriptorSet.newBuilder();
        JsonFormat.parser().merge(schema.toString(), files);
        FileDescriptor[] imports = {FileDescriptor.buildFrom(files.getFile(0), new FileDescriptor[0])};
        var order = DynamicMessage.newBuilder(FileDescriptor.buildFrom(files.getFile(1), imports).findMessageTypeByName("Order"));
        JsonFormat.parser().merge(text, order);
        return order.build();
    }

    public static void main(String[] args) throws Exception {
        JsonNode schemas = JSON.readTree(new File(args[1]));
        for (Scanner in = new Scanner(System.in); in.hasNext(); ) {
            String action = in.next(), kind = in.next(), topic = in.next(), argument = in.next();
            String prefix = "io.confluent.kafka.serializers." + CLASSES.get(kind);
            var conf = Map.of("schema.registry.url", args[0], "auto.register.schemas", action.equals("register"), "use.latest.version", action.equals("latest"));
            if (action.equals("read")) {
                Deserializer<Object> deserializer = Utils.newInstance(prefix + "Deserializer", Deserializer.class);
                deserializer.configure(conf, false);
                Object value = deserializer.deserialize(topic, HexFormat.of().parseHex(argument));
                if (value instanceof Map) value = JSON.valueToTree(value);
                System.out.println(value instanceof Message m ? JsonFormat.printer().omittingInsignificantWhitespace().print(m) : value);
            } else {
                Serializer<Object> serializer = Utils.newInstance(prefix + "Serializer", Serializer.class);
                serializer.configure(conf, false);
                System.out.println(HexFormat.of().formatHex(serializer.serialize(topic, value(kind, schemas.get(kind), argument))));
            }
        }
    }
}
