// Serializes an order with each of Confluent's serializers, reads it back, and prints the bytes in Base64. All settings
// are the defaults.
//
//	confluent-go REGISTRY_URL TOPIC_PREFIX
package main

import (
	"encoding/base64"
	"fmt"
	"log"
	"os"

	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/avro"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/jsonschema"
)

type Order struct{ City string }

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func roundTrip(topic string, serializer serde.Serializer, deserializer serde.Deserializer) {
	bytes := must(serializer.Serialize(topic, &Order{"Graz"}))
	var order Order
	if err := deserializer.DeserializeInto(topic, bytes, &order); err != nil || order.City != "Graz" {
		log.Fatalf("%s: read %v, error: %v", topic, order, err)
	}
	fmt.Println(base64.StdEncoding.EncodeToString(bytes))
}

func main() {
	client := must(schemaregistry.NewClient(schemaregistry.NewConfig(os.Args[1])))
	roundTrip(os.Args[2]+"-json",
		must(jsonschema.NewSerializer(client, serde.ValueSerde, jsonschema.NewSerializerConfig())),
		must(jsonschema.NewDeserializer(client, serde.ValueSerde, jsonschema.NewDeserializerConfig())))
	roundTrip(os.Args[2]+"-avro",
		must(avro.NewGenericSerializer(client, serde.ValueSerde, avro.NewSerializerConfig())),
		must(avro.NewGenericDeserializer(client, serde.ValueSerde, avro.NewDeserializerConfig())))
}
