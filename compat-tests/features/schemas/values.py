"""
HTTP_URL COUNT SEED: Confluent's serializers encode COUNT random values per format, with a new random schema for each batch.
Samsa must show each as the JSON that is computed here, and encode what it has shown to the same bytes. It must also encode the
reference's own JSON to these bytes. Without their schema ID, it must read them alike with and without their format's framing, and write that framing.
"""
import base64
import datetime
import decimal
import io
import json
import math
import random
import struct
import sys
import urllib.error
import urllib.request
import uuid

from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from fastavro.schema import fingerprint, to_parsing_canonical_form
from google.protobuf import any_pb2, descriptor_pb2, descriptor_pool, json_format, message_factory, proto
from google.protobuf import duration_pb2, field_mask_pb2, struct_pb2, timestamp_pb2, wrappers_pb2
from google.protobuf.message import DecodeError

url, count, seed = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
rng = random.Random(seed)
decimal.getcontext().prec = 100
registry = SchemaRegistryClient({"url": url})
BATCH = 50
EPOCH = datetime.datetime(1970, 1, 1)
FIRST_SECOND, LAST_SECOND = -62135596800, 253402300799


def samsa(path, body=None, method=None):
    data = body.encode() if isinstance(body, str) else body and json.dumps(body).encode()
    try:
        with urllib.request.urlopen(urllib.request.Request(url + path, data, {"content-type": "application/json"}, method=method)) as response:
            return json.load(response)
    except urllib.error.HTTPError as error:
        raise AssertionError(f"{error.read().decode()} for {str(body)[:2000]}") from None


def b64(data):
    return base64.b64encode(data).decode()


def integer(bits, signed=True):
    low, high = (-(2 ** (bits - 1)), 2 ** (bits - 1) - 1) if signed else (0, 2**bits - 1)
    edges = [each for each in (low, high, 0, 1, -1, 2**53, 2**53 + 1, -(2**53) - 1, 2**24 + 1) if low <= each <= high]
    return rng.choice(edges) if rng.random() < 0.3 else rng.randint(low, high) >> rng.randrange(bits)


def floating(kind, finite=False):
    code, size = ("<f", 4) if kind == "float" else ("<d", 8)
    edges = [0.0, -0.0, 0.1, 5.0, 2.0 ** rng.randint(-149, 127), 3.4028234663852886e38] + ([] if finite else [math.inf, -math.inf, math.nan])
    value = rng.choice(edges) if rng.random() < 0.3 else struct.unpack(code, rng.randbytes(size))[0]
    if math.isnan(value):
        return 1.5 if finite else math.nan  # JSON has one NaN
    return struct.unpack(code, struct.pack(code, value))[0]


def text():
    """Often one that looks like a value of another type."""
    if rng.random() < 0.4:
        return rng.choice(["", "NaN", "A", "abcd", "7", "2", "null", "long", "map", "1.50", "2024-02-29", "9007199254740993", "__proto__", "@type"])
    ranges = [(0, 0x7F), (0x80, 0xD7FF), (0xE000, 0x10FFFF)]
    return "".join(chr(rng.randint(*rng.choice(ranges))) for _ in range(rng.randrange(8)))


def some(make):
    return [make() for _ in range(rng.randrange(4))]


class Avro:
    """A random schema. `value` returns a datum for the serializer, and its JSON with each union as {branch name: value}."""

    def __init__(self):
        self.names = 0
        self.schema = self.record(3)
        self.request = {"schema": json.dumps(self.schema)}
        self.serializer = AvroSerializer(registry, self.request["schema"])

    def name(self):
        self.names += 1
        return f"n.T{self.names}"

    def record(self, depth):
        names = rng.sample(["id", "long", "string", "map", "a", "b"], 6 if depth == 3 else rng.randrange(3))
        return {"type": "record", "name": self.name(), "fields": [{"name": name, "type": self.type(depth - 1)} for name in names]}

    def type(self, depth, in_union=False):
        if not in_union and rng.random() < 0.4:
            branches = [self.type(depth, True) for _ in range(rng.randint(1, 6))]
            return list({self.branch_name(each): each for each in branches}.values())
        if depth > 0 and rng.random() < 0.4:
            return rng.choice([
                lambda: self.record(depth),
                lambda: {"type": "record", "name": self.name(), "fields": [{"name": "id", "type": "string"}]},
                lambda: {"type": "array", "items": self.type(depth - 1)},
                lambda: {"type": "map", "values": self.type(depth - 1)},
            ])()
        number = {"logicalType": "decimal", "precision": rng.choice([9, 20, 38]), "scale": rng.choice([0, 2, 9])}
        return rng.choice([
            *["null", "boolean", "int", "long", "float", "double", "string", "bytes"],
            {"type": "enum", "name": self.name(), "symbols": ["A", "NaN", "abcd"]},
            {"type": "fixed", "name": self.name(), "size": 3},
            {"type": "bytes", **number},
            {"type": "fixed", "name": self.name(), "size": 16, **number},
            {"type": "int", "logicalType": "date"},
            {"type": "string", "logicalType": "uuid"},
            {"type": "long", "logicalType": rng.choice(["timestamp-millis", "timestamp-micros", "time-micros"])},
        ])

    @staticmethod
    def branch_name(schema):
        return schema if isinstance(schema, str) else schema.get("name", schema["type"])

    def value(self, schema):
        if isinstance(schema, list):
            branch = rng.choice(schema)
            datum, shown = self.value(branch)
            return (self.branch_name(branch), datum), Branch({self.branch_name(branch): shown})
        kind, logical = (schema, None) if isinstance(schema, str) else (schema["type"], schema.get("logicalType"))
        if kind in ("record", "map"):
            pairs = {f["name"]: self.value(f["type"]) for f in schema["fields"]} if kind == "record" else dict(some(lambda: (text(), self.value(schema["values"]))))
            return {key: each[0] for key, each in pairs.items()}, {key: each[1] for key, each in pairs.items()}
        if kind == "array":
            pairs = some(lambda: self.value(schema["items"]))
            return [each[0] for each in pairs], [each[1] for each in pairs]
        self.has_bytes |= kind in ("bytes", "fixed")
        if logical == "uuid":
            same = uuid.UUID(int=rng.getrandbits(128))
            return same, str(same)
        if logical == "time-micros":
            ticks = rng.randrange(86400 * 10**6)
            return ticks, ticks
        if logical == "decimal":
            limit = 10 ** rng.randint(1, schema["precision"]) - 1
            unscaled = rng.randint(-limit, limit)
            # fastavro writes -128, -32768 … with a redundant byte. Java and Samsa do not.
            unscaled += unscaled < 0 and unscaled.bit_length() % 8 == 0 and (-unscaled).bit_count() == 1
            number = decimal.Decimal(unscaled).scaleb(-schema["scale"])
            return number, format(number, "f")
        if logical == "date":
            day = datetime.date.fromordinal(rng.randint(1, datetime.date.max.toordinal()))
            return day, day.isoformat()
        if logical in ("timestamp-millis", "timestamp-micros"):
            unit, name = (1000, "milliseconds") if logical == "timestamp-millis" else (10**6, "microseconds")
            ticks = rng.randint(FIRST_SECOND * unit, LAST_SECOND * unit)
            return ticks, (EPOCH + datetime.timedelta(microseconds=ticks * (10**6 // unit))).isoformat(timespec=name) + "Z"
        if kind in ("int", "long"):
            number = integer(32 if kind == "int" else 64)
            return number, LargeInteger(number) if abs(number) >= 2**53 else number
        if kind in ("float", "double"):
            number = floating(kind)
            return number, (Float(number) if kind == "float" else number) if math.isfinite(number) else json.dumps(number)
        if kind in ("bytes", "fixed"):
            data = rng.randbytes(3 if kind == "fixed" else rng.randrange(7))
            return data, b64(data)
        same = {"null": lambda: None, "boolean": lambda: rng.random() < 0.5, "string": text, "enum": lambda: rng.choice(schema["symbols"])}[kind]()
        return same, same

    def sample(self, context):
        self.has_bytes = False
        datum, expected = self.value(self.schema)
        # With every branch named, a value that has bytes looks like Avro's own JSON encoding, which Samsa refuses.
        return self.serializer(datum, context), None if self.has_bytes else json.dumps(expected), lambda shown: self.matches(json.loads(shown), expected)

    def plain(self, data):
        """The name of the framing, and the data without its schema ID: with the framing, and without."""
        mark = bytes.fromhex(fingerprint(to_parsing_canonical_form(self.schema), "CRC-64-AVRO"))
        return "single-object", b"\xc3\x01" + mark + data[5:], data[5:]

    def matches(self, shown, expected):
        if isinstance(expected, Branch):
            # The name may be left out. The comparison of the bytes shows whether it was needed.
            return self.matches(shown, dict(expected)) or self.matches(shown, *expected.values())
        if isinstance(expected, dict):
            return isinstance(shown, dict) and list(shown) == list(expected) and all(self.matches(shown[key], expected[key]) for key in shown)
        if isinstance(expected, list):
            return isinstance(shown, list) and len(shown) == len(expected) and all(map(self.matches, shown, expected))
        if isinstance(expected, float):
            code = "<f" if isinstance(expected, Float) else "<d"
            return type(shown) in (int, float) and struct.pack(code, shown) == struct.pack(code, expected)
        return shown == str(int(expected)) if isinstance(expected, LargeInteger) else type(shown) is type(expected) and shown == expected


class Branch(dict):
    pass


class Float(float):
    """Of 32 bits."""


class LargeInteger(int):
    """Sent as a number, shown as a string."""


Field = descriptor_pb2.FieldDescriptorProto
KEYS = "int32 int64 uint32 uint64 sint32 sint64 fixed32 fixed64 sfixed32 sfixed64 bool string".split()
SCALARS = KEYS + ["float", "double", "bytes"]
WELL_KNOWN = "Timestamp Duration FieldMask Struct Value ListValue Any FloatValue DoubleValue Int64Value UInt32Value StringValue BytesValue".split()
IMPORTS = [each.DESCRIPTOR.name for each in (any_pb2, duration_pb2, field_mask_pb2, struct_pb2, timestamp_pb2, wrappers_pb2)]


class Protobuf:
    """A random schema in proto2 or proto3, as text for Samsa and as a descriptor for Google's library."""

    files = 0

    def __init__(self):
        Protobuf.files += 1
        package, syntax = f"p{Protobuf.files}", rng.choice(["proto2", "proto3", "proto3"])
        file = descriptor_pb2.FileDescriptorProto(name=f"{package}.proto", package=package, syntax=syntax, dependency=IMPORTS)
        enum = file.enum_type.add(name="E")
        for name, number in {"ZERO": 0, "ONE": 1, "MINUS": -1}.items():
            enum.value.add(name=name, number=number)
        message = file.message_type.add(name="M")
        message.oneof_decl.add(name="choice")

        def typed(field, name):
            if name in SCALARS:
                field.type = Field.Type.Value(f"TYPE_{name.upper()}")
            else:
                field.type = Field.TYPE_ENUM if name == "E" else Field.TYPE_MESSAGE
                field.type_name = f".{name}" if "." in name else f".{package}.{name}"

        lines, members = [], []
        for at, number in enumerate(rng.sample([*range(1, 40), 2048, 2**29 - 1], 16)):
            name = rng.choice(SCALARS * 2 + ["E", "M"] * 3 + [f"google.protobuf.{each}" for each in WELL_KNOWN])
            field = message.field.add(name=f"field_{at}", number=number, label=Field.LABEL_OPTIONAL)
            shape = "oneof" if at < 3 else rng.choice(["single", "single", "optional", "repeated", "map"])
            if shape == "map":
                key = rng.choice(KEYS)
                entry = message.nested_type.add(name=f"Field{at}Entry")
                entry.options.map_entry = True
                typed(entry.field.add(name="key", number=1, label=Field.LABEL_OPTIONAL), key)
                typed(entry.field.add(name="value", number=2, label=Field.LABEL_OPTIONAL), name)
                typed(field, f"{package}.M.{entry.name}")
                declaration = f"map<{key}, {name}>"
            else:
                typed(field, name)
                label = {"oneof": "", "single": "optional" if syntax == "proto2" else ""}.get(shape, shape)
                declaration = f"{label} {name}"
            if shape in ("map", "repeated"):
                field.label = Field.LABEL_REPEATED
            elif shape == "oneof":
                field.oneof_index = 0
            elif shape == "optional" and syntax == "proto3":
                field.proto3_optional, field.oneof_index = True, len(message.oneof_decl)
                message.oneof_decl.add(name=f"_{field.name}")
            (members if shape == "oneof" else lines).append(f"{declaration} {field.name} = {number};")
        pool = descriptor_pool.Default()
        pool.AddSerializedFile(file.SerializeToString())
        self.type = message_factory.GetMessageClass(pool.FindMessageTypeByName(f"{package}.M"))
        imports = "".join(f'import "{each}";' for each in IMPORTS)
        body = f"message M {{ oneof choice {{ {' '.join(members)} }} {' '.join(lines)} }} enum E {{ ZERO = 0; ONE = 1; MINUS = -1; }}"
        self.request = {"schemaType": "PROTOBUF", "schema": f'syntax = "{syntax}"; package {package}; {imports} {body}'}
        self.is_open = syntax == "proto3"
        self.serializer = ProtobufSerializer(self.type, registry, {"auto.register.schemas": False, "use.latest.version": True})

    def scalar(self, field):
        name = Field.Type.Name(field.type)[len("TYPE_"):].lower()
        if name in ("float", "double"):
            return floating(name)
        if name[-2:] in ("32", "64"):
            return integer(int(name[-2:]), name[0] in "is")
        numbers = [0, 1, -1] + [77] * self.is_open
        return {"bool": lambda: rng.random() < 0.5, "string": text, "bytes": lambda: rng.randbytes(rng.randrange(5)), "enum": lambda: rng.choice(numbers)}[name]()

    def fill(self, message, depth):
        message.SetInParent()
        name, nanos = message.DESCRIPTOR.name, rng.choice([0, 10**6 * rng.randrange(1000), rng.randrange(10**9)])
        if name == "Timestamp":
            message.seconds, message.nanos = rng.randint(FIRST_SECOND, LAST_SECOND), nanos
        elif name == "Duration":
            sign = rng.choice([1, -1])
            message.seconds, message.nanos = sign * rng.choice([0, rng.randrange(315576000000)]), sign * nanos
        elif name == "FieldMask":
            message.paths.extend(some(lambda: rng.choice(["a", "user.display_name"])))
        elif name == "Any":
            inner = rng.choice([self.type, duration_pb2.Duration, struct_pb2.Value])()
            self.fill(inner, 0)
            message.Pack(inner)
        elif name == "Value":
            kind = rng.choice(["null_value", "number_value", "string_value", "bool_value"] + ["struct_value", "list_value"] * (depth > 0))
            if kind in ("struct_value", "list_value"):
                self.fill(getattr(message, kind), depth - 1)
            else:
                setattr(message, kind, {"null_value": 0, "number_value": floating("double", True), "string_value": text(), "bool_value": nanos > 0}[kind])
        else:
            for field in message.DESCRIPTOR.fields:
                if name != "M" or (depth > 0 and rng.random() < 0.25 * depth):
                    self.set(message, field, depth)

    def set(self, message, field, depth):
        held = getattr(message, field.name)
        if field.message_type and field.message_type.GetOptions().map_entry:
            key, value = field.message_type.fields
            for each in some(lambda: self.scalar(key)):
                if not value.message_type:
                    held[each] = self.scalar(value)
                else:
                    self.fill(held[each], depth - 1)
        elif field.is_repeated:
            some(lambda: self.fill(held.add(), depth - 1) if field.message_type else held.append(self.scalar(field)))
        elif field.message_type:
            self.fill(held, depth - 1)
        else:
            setattr(message, field.name, self.scalar(field))

    def sample(self, context):
        message = self.type()
        self.fill(message, 2)
        matches = lambda shown: self.canonical(json_format.Parse(shown, self.type())) == self.canonical(message)
        return self.serializer(message, context), json_format.MessageToJson(message, indent=None), matches

    def plain(self, data):
        framed = io.BytesIO()
        proto.serialize_length_prefixed(self.type.FromString(data[6:]), framed)
        # The entries of a map may have changed their order, but not their length.
        return "length-prefix", framed.getvalue()[: framed.tell() - len(data[6:])] + data[6:], data[6:]

    def is_message(self, data):
        """Whether the library could have written these bytes without a prefix, so that no reader can tell that they have one."""
        try:
            message = self.type.FromString(data)
        except DecodeError:
            return False
        message.DiscardUnknownFields()
        return message.ByteSize() == len(data)

    @staticmethod
    def canonical(message):
        return message.SerializeToString(deterministic=True)

    def same(self, written, data):
        """Google's library prints the entries of a map in another order than it serializes them."""
        ours, theirs = [(len(each), each[:6], self.canonical(self.type.FromString(each[6:]))) for each in (written, data)]
        return ours == theirs


class Json:
    def __init__(self):
        self.schema = {"type": "object", "properties": {"id": {"type": "integer"}, "amount": {"type": "number"}}, "required": ["id"]}
        self.request = {"schemaType": "JSON", "schema": json.dumps(self.schema)}
        self.serializer = JSONSerializer(self.request["schema"], registry, json_encode=self.dumps)

    @staticmethod
    def dumps(value):
        return json.dumps(value, indent=rng.choice([None, 1]), ensure_ascii=rng.random() < 0.5).encode(errors="backslashreplace").decode()

    def value(self, depth):
        makers = [lambda: integer(128), lambda: floating("double", True), text, lambda: None, lambda: True, lambda: "\ud800"]
        containers = [lambda: some(lambda: self.value(depth - 1)), lambda: dict(some(lambda: (text(), self.value(depth - 1))))]
        return rng.choice(makers + containers * depth)()

    def sample(self, context):
        value = {"id": integer(64), "amount": floating("double", True), "9": self.value(3), "1": self.value(3)}
        data = self.serializer(value, context)
        return data, data[5:].decode(), lambda shown: repr(json.loads(shown)) == repr(value)


def consume(topic, offset, query):
    messages = samsa(f"/consume?topic={topic}&offset={offset}&max={BATCH}&{query}")["messages"]
    assert len(messages) == BATCH, len(messages)
    return messages


def check_framing(schema, subject, topic, samples, decoded):
    samsa("/topics", {"name": topic, "partitions": 1})
    names, framed, bare = zip(*[schema.plain(data) for data, _, _ in samples])
    samsa(f"/config/{topic}-value", {"plainSchema": {"subject": subject, "message": decoded[0]["valueSchema"].get("message", "")}}, "PUT")
    records = [{"value": each["value"]} for each in decoded]
    samsa("/produce", {"topic": topic, "records": records, "valueSchema": {"subject": subject, "framing": names[0]}})
    samsa("/produce", {"topic": topic, "records": [{"value": {"base64": b64(data)}} for data in bare]})

    written = [base64.b64decode(each["value"]["base64"]) for each in consume(topic, 0, "format=base64")]
    assert written == list(framed), f"another framing was written for {schema.request}"
    for start, stored, framing in [(0, framed, names[0]), (BATCH, bare, None)]:
        for data, message, expected in zip(stored, consume(topic, start, "decode=true"), decoded):
            found = message["value"], message.get("valueSchema", {}).get("framing")
            is_ambiguous = framing == "length-prefix" and schema.is_message(data)
            assert found == (expected["value"], framing) or is_ambiguous, f"{data.hex()} is shown as {found} for {schema.request}"


def check(make):
    topic, offset = f"values-{make.__name__}-{seed}", 0
    samsa("/topics", {"name": topic, "partitions": 1})
    for batch in range(count // BATCH):
        schema = make()
        schema_id = samsa(f"/subjects/{topic}-{batch}-value/versions", schema.request)["id"]
        context = SerializationContext(f"{topic}-{batch}", MessageField.VALUE)
        samples = [schema.sample(context) for _ in range(BATCH)]
        samsa("/produce", {"topic": topic, "records": [{"value": {"base64": b64(data)}} for data, _, _ in samples]})
        decoded = consume(topic, offset, "decode=true")
        samsa("/produce", {"topic": topic, "records": [{"value": each["value"]} for each in decoded], "valueSchema": {"id": schema_id}})
        # As {"json": …}, which is stored without white space.
        texts = [own or message["value"] for (_, own, _), message in zip(samples, decoded)]
        records = ",".join(f'{{"value":{{"json":{own}}}}}' if make is not Json else json.dumps({"value": own}) for own in texts)
        samsa("/produce", f'{{"topic":"{topic}","records":[{records}],"valueSchema":{{"id":{schema_id}}}}}')
        copies = [[base64.b64decode(each["value"]["base64"]) for each in consume(topic, offset + n * BATCH, "format=base64")] for n in (1, 2)]
        for (data, own, matches), message, again, of_own in zip(samples, decoded, *copies):
            about = f"\n{schema.request}\n{data.hex()}\nreference: {own}\nshown: {message['value']}"
            assert "valueSchema" in message and matches(message["value"]), f"shown as another value{about}"
            assert again == data, f"what was shown is encoded as {again.hex()}{about}"
            is_same = of_own == data or (make is Protobuf and schema.same(of_own, data))
            assert is_same, f"the reference's JSON is encoded as {of_own.hex()}{about}"
        if make is not Json:
            check_framing(schema, f"{topic}-{batch}-value", f"{topic}-plain-{batch}", samples, decoded)
        offset += 3 * BATCH
    print(f"# {make.__name__}: {offset // 3} values, seed {seed}")


for each in (Avro, Protobuf, Json):
    check(each)
