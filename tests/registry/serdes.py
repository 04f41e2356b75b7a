"""Confluent's Python serializers; tests/lib/serializers.py describes the input."""
import json
import sys

from confluent_kafka.schema_registry import SchemaRegistryClient, header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, json_format, message_factory

with open(sys.argv[2]) as f:
    SCHEMAS = json.load(f)
Order = message_factory.GetMessages(json_format.ParseDict(SCHEMAS["protobuf"], descriptor_pb2.FileDescriptorSet()).file)["shop.Order"]


def client():
    return SchemaRegistryClient({"url": sys.argv[1]})


def write(kind, context, value, conf):
    if kind == "protobuf":
        return ProtobufSerializer(Order, client(), conf)(Order(**value), context)
    serializer = AvroSerializer if kind == "avro" else JSONSerializer
    return serializer(schema_registry_client=client(), schema_str=json.dumps(SCHEMAS[kind]), conf=conf)(value, context)


def read(kind, context, data):
    if kind == "protobuf":
        return json_format.MessageToDict(ProtobufDeserializer(Order, schema_registry_client=client())(data, context))
    deserializer = AvroDeserializer if kind == "avro" else JSONDeserializer
    return deserializer(schema_registry_client=client(), schema_str=None)(data, context)


for line in sys.stdin:
    action, kind, topic, argument = line.split()
    context = SerializationContext(topic, MessageField.VALUE, [])
    if action == "read":
        print(json.dumps(read(kind, context, bytes.fromhex(argument))))
        continue
    value, conf = json.loads(argument), {"auto.register.schemas": action == "register", "use.latest.version": action == "latest"}
    print(write(kind, context, value, conf).hex())
    # The same with the schema's GUID in a header.
    assert read(kind, context, write(kind, context, value, {**conf, "schema.id.serializer": header_schema_id_serializer})) == value
    assert context.headers
