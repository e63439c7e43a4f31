"""
ADDRESS URL HTTP_URL: Confluent's serializers write a value of each format. Samsa must show it as the expected JSON, and encode that
JSON so that Confluent's deserializers read the same value.
"""
import datetime
import decimal
import json
import sys
import urllib.request

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient, header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory, text_format, timestamp_pb2  # noqa: F401

address, url, http_url = sys.argv[1:]
producer = Producer({"bootstrap.servers": address})
consumer = Consumer({"bootstrap.servers": address, "group.id": "python", "enable.auto.commit": False, "fetch.wait.max.ms": 10})


def registry():
    """A client with an empty cache."""
    return SchemaRegistryClient({"url": url})


def samsa(path, body=None):
    data = body and json.dumps(body).encode()
    with urllib.request.urlopen(urllib.request.Request(http_url + path, data, {"content-type": "application/json"})) as answer:
        return json.load(answer)


def there_and_back(topic, serializer, deserializer, value, shown, **choice):
    headers = []
    data = serializer(value, SerializationContext(topic, MessageField.VALUE, headers))
    producer.produce(topic, data, headers=headers)
    assert producer.flush(30) == 0
    [message] = samsa(f"/consume?topic={topic}&decode=true&format=json")["messages"]
    assert message["value"] == {"json": shown}, message
    samsa("/produce", {"topic": topic, "value": {"json": shown}, "valueSchema": {"subject": f"{topic}-value", **choice}})
    consumer.assign([TopicPartition(topic, 0, 0)])
    for _ in range(2):
        read = consumer.poll(30)
        found = deserializer(read.value(), SerializationContext(topic, MessageField.VALUE, read.headers()))
        assert found == value, found


def avro():
    item = {"type": "record", "name": "Item", "namespace": "shop", "fields": [{"name": "sku", "type": "string"}]}
    registry().register_schema("python-item", Schema(json.dumps(item), "AVRO"))
    types = {
        "id": "long",
        "items": {"type": "array", "items": "shop.Item"},
        "note": ["null", "string"],
        "price": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2},
        "at": {"type": "long", "logicalType": "timestamp-millis"},
        "sizes": {"type": "map", "values": "double"},
        "raw": "bytes",
    }
    order = {"type": "record", "name": "Order", "fields": [{"name": name, "type": each} for name, each in types.items()]}
    schema = Schema(json.dumps(order), "AVRO", [SchemaReference("shop.Item", "python-item", 1)])
    same = {"items": [{"sku": "ä"}], "note": "fragile", "sizes": {"width": 1.5}}
    at = datetime.datetime(2024, 2, 29, 12, tzinfo=datetime.timezone.utc)
    value = {**same, "id": 2**63 - 1, "price": decimal.Decimal("-19.90"), "at": at, "raw": b"\xff"}
    shown = {**same, "id": "9223372036854775807", "price": "-19.90", "at": "2024-02-29T12:00:00.000Z", "raw": "/w=="}
    there_and_back("python-avro", AvroSerializer(registry(), schema), AvroDeserializer(registry()), value, shown)
    in_header = AvroSerializer(registry(), schema, conf={"schema.id.serializer": header_schema_id_serializer})
    there_and_back("python-header", in_header, AvroDeserializer(registry()), value, shown)
    for conf in [{}, {"use.latest.version": True}]:
        known = AvroSerializer(registry(), schema, conf={"auto.register.schemas": False, **conf})
        assert known(value, SerializationContext("python-avro", MessageField.VALUE))[0] == 0


def json_schema():
    schema = json.dumps({"title": "User", "type": "object", "properties": {"name": {"type": "string"}}, "required": ["name"]})
    value = {"name": "Ada"}
    deserializer = JSONDeserializer(None, schema_registry_client=registry())
    there_and_back("python-json", JSONSerializer(schema, registry()), deserializer, value, value)


ITEM = """name: "item.proto" package: "shop" syntax: "proto3"
    message_type { name: "Item" field { name: "sku" number: 1 label: LABEL_OPTIONAL type: TYPE_STRING } }"""
ORDER = """name: "order.proto" package: "shop" syntax: "proto3" dependency: ["item.proto", "google/protobuf/timestamp.proto"]
    options { java_package: "com.shop" }
    message_type { name: "Other" }
    message_type { name: "Order"
      field { name: "order_id" number: 1 label: LABEL_OPTIONAL type: TYPE_INT64 }
      field { name: "items" number: 2 label: LABEL_REPEATED type: TYPE_MESSAGE type_name: ".shop.Order.ItemsEntry" }
      field { name: "at" number: 3 label: LABEL_OPTIONAL type: TYPE_MESSAGE type_name: ".google.protobuf.Timestamp" }
      field { name: "note" number: 4 label: LABEL_OPTIONAL type: TYPE_STRING oneof_index: 1 proto3_optional: true }
      field { name: "state" number: 5 label: LABEL_OPTIONAL type: TYPE_ENUM type_name: ".shop.Order.State" oneof_index: 0 }
      oneof_decl { name: "progress" } oneof_decl { name: "_note" }
      enum_type { name: "State" value { name: "NEW" number: 0 } value { name: "PAID" number: 1 } }
      nested_type { name: "ItemsEntry" options { map_entry: true }
        field { name: "key" number: 1 label: LABEL_OPTIONAL type: TYPE_STRING }
        field { name: "value" number: 2 label: LABEL_OPTIONAL type: TYPE_MESSAGE type_name: ".shop.Item" } } }"""
ORDER_TEXT = """syntax = "proto3"; package shop; import "item.proto"; import "google/protobuf/timestamp.proto";
    option java_package = "com.shop";
    message Other {}
    // As a person would write it.
    message Order {
      enum State { NEW = 0; PAID = 1; }
      int64 order_id = 1; map<string, Item> items = 2; google.protobuf.Timestamp at = 3; optional string note = 4;
      oneof progress { State state = 5; }
    }"""


def protobuf():
    pool = descriptor_pool.Default()
    for file in [ITEM, ORDER]:
        pool.AddSerializedFile(text_format.Parse(file, descriptor_pb2.FileDescriptorProto()).SerializeToString())
    order = message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.Order"))
    shown = {"orderId": "7", "items": {"a": {"sku": "ä"}}, "at": "2024-02-29T12:00:00Z", "note": "", "state": "PAID"}
    value = json_format.ParseDict(shown, order())
    there_and_back("python-proto", ProtobufSerializer(order, registry()), ProtobufDeserializer(order, {}, registry()), value, shown, message="Order")
    registry().register_schema("python-text-value", Schema(ORDER_TEXT, "PROTOBUF", [SchemaReference("item.proto", "item.proto", 1)]))
    known = ProtobufSerializer(order, registry(), {"auto.register.schemas": False})
    there_and_back("python-text", known, ProtobufDeserializer(order, {}, registry()), value, shown, message="Order")
    latest = ProtobufSerializer(order, registry(), {"auto.register.schemas": False, "use.latest.version": True})
    assert latest(value, SerializationContext("python-text", MessageField.VALUE))[0] == 0


EDITION = """name: "edition.proto" package: "edition" syntax: "editions" edition: EDITION_2023
    message_type { name: "Stock" reserved_name: "old"
      field { name: "count" number: 1 label: LABEL_OPTIONAL type: TYPE_INT32 options { features { field_presence: IMPLICIT } } }
      field { name: "limit" number: 2 label: LABEL_OPTIONAL type: TYPE_INT32 } }
    enum_type { name: "State" reserved_name: "GONE" value { name: "NEW" number: 0 } }"""


def protobuf_edition():
    pool = descriptor_pool.Default()
    pool.AddSerializedFile(text_format.Parse(EDITION, descriptor_pb2.FileDescriptorProto()).SerializeToString())
    stock = message_factory.GetMessageClass(pool.FindMessageTypeByName("edition.Stock"))
    shown = json_format.MessageToDict(stock(), always_print_fields_with_no_presence=True)
    there_and_back("python-edition", ProtobufSerializer(stock, registry()), ProtobufDeserializer(stock, {}, registry()), stock(), shown)


avro()
json_schema()
protobuf()
protobuf_edition()
consumer.close()
