"""Records, and their JSON form in the control interface."""

import json
from base64 import b64decode, b64encode
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

Data = bytes | str | dict[str, Any] | list[Any] | None
"""A key, value or header value. Text is encoded as UTF-8, and a dict or list as JSON."""
Headers = Mapping[str, Data] | Sequence[tuple[str, Data]]


@dataclass(frozen=True)
class NewRecord:
    """A record to produce. Without `partition`, the Java client's default partitioning applies."""

    value: Data
    key: Data = None
    headers: Headers = ()
    partition: int | None = None
    timestamp: int | None = None
    """Milliseconds since the epoch. Default: the broker's time."""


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


def encode_record(record: NewRecord) -> dict[str, Any]:
    headers = record.headers.items() if isinstance(record.headers, Mapping) else record.headers
    return {
        "key": _encode(record.key),
        "value": _encode(record.value),
        "headers": [{"key": key, "value": _encode(value)} for key, value in headers],
        "partition": record.partition,
        "timestamp": record.timestamp,
    }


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


def _encode(data: Data) -> Any:
    if data is None or isinstance(data, str):
        return data
    return {"base64": b64encode(data).decode()} if isinstance(data, bytes | bytearray) else {"json": data}


def _decode(data: Any) -> bytes | None:
    return None if data is None else b64decode(data["base64"])
