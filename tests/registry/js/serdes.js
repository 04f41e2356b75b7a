// Confluent's JavaScript serializers; tests/lib/serializers.py describes the input.
const fs = require("fs");
const sr = require("@confluentinc/schemaregistry");
const pb = require("@bufbuild/protobuf");
const { FileDescriptorSetSchema } = require("@bufbuild/protobuf/wkt");

const schemas = JSON.parse(fs.readFileSync(process.argv[3]));
const Order = pb.createFileRegistry(pb.fromJson(FileDescriptorSetSchema, schemas.protobuf)).getMessage("shop.Order");
const serdes = {
  avro: [sr.AvroSerializer, sr.AvroDeserializer],
  json: [sr.JsonSerializer, sr.JsonDeserializer],
  protobuf: [sr.ProtobufSerializer, sr.ProtobufDeserializer],
};

async function run(action, kind, topic, argument) {
  const client = new sr.SchemaRegistryClient({ baseURLs: [process.argv[2]] });
  const [Serializer, Deserializer] = serdes[kind];
  if (action === "read") {
    const value = await new Deserializer(client, sr.SerdeType.VALUE, {}).deserialize(topic, Buffer.from(argument, "hex"));
    return JSON.stringify(value, (key, v) => (key === "$typeName" ? undefined : v));
  }
  const serializer = new Serializer(client, sr.SerdeType.VALUE, { autoRegisterSchemas: action === "register", useLatestVersion: action === "latest" });
  let value = JSON.parse(argument);
  if (kind === "protobuf") {
    serializer.registry.add(Order);
    value = pb.fromJson(Order, value);
  }
  return (await serializer.serialize(topic, value)).toString("hex");
}

(async () => {
  for (const line of fs.readFileSync(0, "utf8").trim().split("\n")) console.log(await run(...line.split(" ")));
})();
