// Confluent's Go serializers; tests/lib/serializers.py describes the input.
package main

import (
	"bufio"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"strings"

	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/avrov2"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/jsonschema"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/protobuf"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

type Money struct {
	Cents int32 `json:"cents" avro:"cents"`
}

type Order struct {
	Item  string `json:"item" avro:"item"`
	Price Money  `json:"price" avro:"price"`
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func newMessage() *dynamicpb.Message {
	var schemas struct{ Protobuf json.RawMessage }
	var files descriptorpb.FileDescriptorSet
	check(json.Unmarshal(must(os.ReadFile(os.Args[2])), &schemas))
	check(protojson.Unmarshal(schemas.Protobuf, &files))
	order := must(must(protodesc.NewFiles(&files)).FindDescriptorByName("shop.Order"))
	return dynamicpb.NewMessage(order.(protoreflect.MessageDescriptor))
}

func write(client schemaregistry.Client, action, kind, topic string, text []byte) ([]byte, error) {
	var order Order
	check(json.Unmarshal(text, &order))
	conf := *serde.NewSerializerConfig()
	conf.AutoRegisterSchemas, conf.UseLatestVersion = action == "register", action == "latest"
	switch kind {
	case "avro":
		return must(avrov2.NewSerializer(client, serde.ValueSerde, &avrov2.SerializerConfig{SerializerConfig: conf})).Serialize(topic, &order)
	case "json":
		return must(jsonschema.NewSerializer(client, serde.ValueSerde, &jsonschema.SerializerConfig{SerializerConfig: conf})).Serialize(topic, &order)
	}
	message := newMessage()
	check(protojson.Unmarshal(text, message))
	return must(protobuf.NewSerializer(client, serde.ValueSerde, &protobuf.SerializerConfig{SerializerConfig: conf})).Serialize(topic, message)
}

func read(client schemaregistry.Client, kind, topic string, data []byte) ([]byte, error) {
	var order Order
	switch kind {
	case "avro":
		check(must(avrov2.NewDeserializer(client, serde.ValueSerde, avrov2.NewDeserializerConfig())).DeserializeInto(topic, data, &order))
	case "json":
		check(must(jsonschema.NewDeserializer(client, serde.ValueSerde, jsonschema.NewDeserializerConfig())).DeserializeInto(topic, data, &order))
	default:
		deserializer := must(protobuf.NewDeserializer(client, serde.ValueSerde, protobuf.NewDeserializerConfig()))
		check(deserializer.ProtoRegistry.RegisterMessage(newMessage().Type()))
		return protojson.Marshal(must(deserializer.Deserialize(topic, data)).(*dynamicpb.Message))
	}
	return json.Marshal(order)
}

func main() {
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		words := strings.Fields(lines.Text())
		client := must(schemaregistry.NewClient(schemaregistry.NewConfig(os.Args[1])))
		if words[0] == "read" {
			fmt.Printf("%s\n", must(read(client, words[1], words[2], must(hex.DecodeString(words[3])))))
		} else {
			fmt.Printf("%x\n", must(write(client, words[0], words[1], words[2], []byte(words[3]))))
		}
	}
}
