"""Records, and their JSON form in the control interface."""

import json
from base64 import b64decode, b64encode
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Literal

from ._process import Duration, milliseconds

Data = bytes | str | int | float | dict[str, Any] | list[Any] | None
"""A key, value or header value. Text is encoded as UTF-8, and a dict, list or number as JSON."""
Headers = Mapping[str, Data] | Sequence[tuple[str, Data]]
Compression = Literal["none", "gzip", "snappy", "lz4", "zstd"]
Partitioner = Literal["murmur2_random", "murmur2", "consistent_random", "consistent", "fnv1a_random", "fnv1a", "random"]
"""`murmur2_random` matches kafka-python, aiokafka and Java, and `consistent_random` matches confluent-kafka."""


@dataclass(frozen=True)
class Schema:
    """Encodes keys or values in Confluent's wire format.

    Give a `schema` to register it, or select one by `id`, or by `subject` and `version`. The subject defaults to
    `<topic>-key` or `<topic>-value`, and the version to the latest.
    """

    schema: str | dict[str, Any] | list[Any] | None = None
    schema_type: Literal["AVRO", "JSON", "PROTOBUF"] = "AVRO"
    subject: str | None = None
    version: int | None = None
    id: int | None = None
    message: str | None = None
    """The Protobuf message. Default: the first."""


@dataclass(frozen=True)
class NewRecord:
    """A record to produce. Without `partition`, the partitioner places it."""

    value: Data
    key: Data = None
    headers: Headers = ()
    partition: int | None = None
    timestamp: int | None = None
    """Milliseconds since the epoch. Default: the broker's time."""
    delay: Duration | None = None
    """Delivers the record after this time on the broker's clock. Its offset is reported as -1."""
    at: datetime | None = None
    """Delivers the record at this time."""


@dataclass(frozen=True)
class RecordMetadata:
    """Where a record was written."""

    partition: int
    offset: int
    timestamp: int


@dataclass(frozen=True)
class Record:
    """A record read from a topic."""

    topic: str
    partition: int
    offset: int
    timestamp: int
    """Milliseconds since the epoch."""
    key: bytes | None
    value: bytes | None
    headers: list[tuple[str, bytes | None]]
    """Key-value pairs, as in the Python Kafka clients. Use `dict(record.headers)` if no key is repeated."""

    def text(self) -> str:
        """The value decoded as UTF-8. Raises `ValueError` for a tombstone."""
        if self.value is None:
            raise ValueError(f"the record at offset {self.offset} of {self.topic}-{self.partition} is a tombstone")
        return self.value.decode()

    def json(self) -> Any:
        """The value parsed as JSON."""
        return json.loads(self.text())


def encode_record(
    record: NewRecord, key_schema: Schema | None = None, value_schema: Schema | None = None
) -> dict[str, Any]:
    headers = record.headers.items() if isinstance(record.headers, Mapping) else record.headers
    return {
        "key": _encode(record.key, key_schema),
        "value": _encode(record.value, value_schema),
        "headers": [{"key": key, "value": _encode(value)} for key, value in headers],
        "partition": record.partition,
        "timestamp": record.timestamp,
        "delayMs": None if record.delay is None else milliseconds(record.delay),
        "at": None if record.at is None else milliseconds(record.at.timestamp()),
    }


def encode_schema(schema: Schema | None) -> dict[str, Any] | None:
    if schema is None:
        return None
    if not isinstance(schema, Schema):
        raise TypeError(f"expected a samsa_kafka.Schema, not {type(schema).__qualname__}; pass Schema(definition)")
    return {"schemaType" if name == "schema_type" else name: value for name, value in vars(schema).items()}


def decode_metadata(response: Any) -> list[RecordMetadata]:
    return [RecordMetadata(each["partition"], each["offset"], each["timestamp"]) for each in response["records"]]


def decode_records(response: Any) -> list[Record]:
    """Decodes a response to a request with `format=base64`."""
    return [
        Record(
            topic=each["topic"],
            partition=each["partition"],
            offset=each["offset"],
            timestamp=each["timestamp"],
            key=_decode(each["key"]),
            value=_decode(each["value"]),
            headers=[
                (key, _decode(value))
                for key, values in each["headers"].items()
                for value in (values if isinstance(values, list) else [values])
            ],
        )
        for each in response["records"]
    ]


def _encode(data: Data, schema: Schema | None = None) -> Any:
    # With a schema, the control interface would parse a plain string as JSON.
    if data is None or (isinstance(data, str) and schema is None):
        return data
    return {"base64": b64encode(data).decode()} if isinstance(data, bytes | bytearray) else {"json": data}


def _decode(data: Any) -> bytes | None:
    return None if data is None else b64decode(data["base64"])
