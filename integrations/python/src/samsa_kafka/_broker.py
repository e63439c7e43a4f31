"""Brokers and clusters. Each method is a request to the control interface (docs/guides/testing/test-mode.md)."""

import os
import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import Any, Literal, Self, TypedDict, Unpack

from ._diagnostics import Client, Finding, TracedRequest, decode, decode_finding
from ._errors import SamsaAssertionError, SamsaError, SamsaTimeoutError
from ._faults import Faults
from ._process import Duration, Process, milliseconds
from ._records import (
    Compression,
    Data,
    Headers,
    NewRecord,
    Partitioner,
    Record,
    RecordMetadata,
    Schema,
    decode_metadata,
    decode_records,
    encode_record,
    encode_schema,
)

Configs = Mapping[str, str | int | float | bool]
Offsets = dict[tuple[str, int], int]
"""Offsets by topic and partition."""

Library = Literal["confluent-kafka", "kafka-python", "aiokafka"]

DEFAULT_TIMEOUT_S = 10.0


class ProduceOptions(TypedDict, total=False):
    """The options of `Broker.produce_many`."""

    key_schema: Schema | None
    value_schema: Schema | None
    partitioner: Partitioner
    compression: Compression
    acks: Literal[-1, 1]
    allow_auto_topic_creation: bool
    timeout: Duration | None


def start_broker(
    *,
    configs: Configs | None = None,
    init: str | os.PathLike[str] | None = None,
    kafka_version: str | None = None,
    storage: Literal["memory", "temporary"] = "memory",
    timeout: Duration = DEFAULT_TIMEOUT_S,
) -> Broker:
    """Starts a broker on free ports. It stops at the end of a `with` block, on `close()`, or when this process exits.

    Args:
        configs: Broker configs, such as `{"num.partitions": 3}`.
        init: A YAML or JSON file that declares the topics, records and schemas to create at startup and on each reset.
        kafka_version: The Apache Kafka release to act as, such as `"3.7"`. Default: the newest.
        storage: `temporary` stores the data in a temporary directory.
        timeout: The default timeout of the methods that wait.
    """
    return Broker(Process([*_arguments(configs, init, kafka_version), "--storage", storage], timeout))


def start_cluster(
    brokers: int = 3,
    *,
    configs: Configs | None = None,
    init: str | os.PathLike[str] | None = None,
    kafka_version: str | None = None,
    loses_writes: bool = False,
    timeout: Duration = DEFAULT_TIMEOUT_S,
) -> Cluster:
    """Like `start_broker`, for a cluster. With `loses_writes`, a killed broker loses some of its unflushed writes."""
    arguments = [*_arguments(configs, init, kafka_version), "--brokers", str(brokers)]
    return Cluster(Process([*arguments, *(["--loses-writes"] if loses_writes else [])], timeout))


@dataclass(frozen=True)
class PartitionInfo:
    """A partition's metadata. Brokers are identified by node ID; `leader` is -1 if there is none."""

    partition: int
    leader: int
    leader_epoch: int
    replicas: list[int]
    isr: list[int]


@dataclass(frozen=True)
class QueueCounts:
    """The number of a queue's messages in each state."""

    waiting: int
    active: int
    delayed: int
    dead: int


@dataclass(frozen=True)
class Node:
    """One of the brokers. Its address stays the same across restarts."""

    node_id: int
    address: str
    _process: Process = field(repr=False)

    @property
    def faults(self) -> Faults:
        return Faults(self._process, self.node_id)

    @property
    def is_running(self) -> bool:
        return bool(self._status()["isRunning"])

    @property
    def http_url(self) -> str:
        return _url(self._status(), "httpUrl")

    @property
    def schema_registry_url(self) -> str:
        return _url(self._status(), "schemaRegistryUrl")

    def _status(self) -> Any:
        return next(each for each in self._process.call("GET")["brokers"] if each["nodeId"] == self.node_id)


class Clock:
    """The brokers' clock. A reset returns it to real time."""

    def __init__(self, process: Process) -> None:
        self._process = process

    def now(self) -> datetime:
        return datetime.fromtimestamp(self._process.call("GET", "clock")["now"] / 1000, UTC)

    def advance(self, duration: Duration) -> None:
        """Moves time forward, and fires the timers that become due. Running consumers stay in their groups."""
        self._process.call("POST", "clock", "advance", ms=milliseconds(duration))


class Transaction:
    """Collects the records and offsets of `Broker.transaction`."""

    def __init__(self) -> None:
        self._records: list[dict[str, Any]] = []
        self._offsets: list[dict[str, Any]] = []

    def produce(
        self,
        topic: str,
        value: Data,
        *,
        key: Data = None,
        headers: Headers = (),
        partition: int | None = None,
        timestamp: int | None = None,
        delay: Duration | None = None,
        at: datetime | None = None,
    ) -> None:
        record = NewRecord(value, key, headers, partition, timestamp, delay, at)
        self._records.append({"topic": topic, **encode_record(record)})

    def commit_offset(self, group: str, topic: str, partition: int, offset: int) -> None:
        """Adds a group offset to commit: the offset of the next record that the group should read."""
        self._offsets.append({"group": group, "topic": topic, "partition": partition, "offset": offset})


class Broker:
    """A running broker. Methods raise `SamsaError` on failure, and `SamsaTimeoutError` if a wait times out."""

    bootstrap_servers: str
    """The addresses of all brokers, separated by commas. They stay the same across resets."""
    brokers: list[Node]
    faults: Faults
    clock: Clock
    pid: int

    def __init__(self, process: Process) -> None:
        self._process = process
        self._call = process.call
        self.bootstrap_servers = process.ready["bootstrapServers"]
        self.brokers = [self._node(each) for each in process.ready["brokers"]]
        self.faults = Faults(process)
        self.clock = Clock(process)
        self.pid = process.ready["pid"]

    @property
    def http_url(self) -> str:
        """The URL of the HTTP API and the web console."""
        return _url(self._call("GET"), "httpUrl")

    @property
    def schema_registry_url(self) -> str:
        """The URL of the Confluent-compatible schema registry."""
        return _url(self._call("GET"), "schemaRegistryUrl")

    @property
    def log(self) -> str:
        """The latest lines that Samsa has logged since the last reset."""
        return "".join(self._process.log)

    def consumer_config(self, library: Library, own: Mapping[str, Any] | None = None, /, **more: Any) -> dict[str, Any]:
        """Your consumer config, with the address and short timers, so that tests wait for no heartbeat or commit.

        Your own settings win. Pass them as a dict for confluent-kafka, and as keyword arguments for the others.
        """
        return self._client_config(library, "consumer", {**(own or {}), **more})

    def producer_config(self, library: Library, own: Mapping[str, Any] | None = None, /, **more: Any) -> dict[str, Any]:
        """Like `consumer_config`, for a producer."""
        return self._client_config(library, "producer", {**(own or {}), **more})

    def _client_config(self, library: Library, role: str, own: dict[str, Any]) -> dict[str, Any]:
        return {**self._call("GET", "client-configs", library, role, groupProtocol=own.get("group.protocol")), **own}

    @property
    def timer_hint(self) -> str | None:
        """Names the client setting for which a reset or a wait has idled, if there is one."""
        hint: str | None = self._call("GET").get("timerHint")
        return hint

    def reset(self) -> None:
        """Removes all data and faults, restarts and reconnects all brokers, and applies the `init` file again.

        Connected consumers first give up their partitions, at their next heartbeat, and then start from offset 0.
        Afterwards, raises what `faults.verify()` would have raised.
        """
        try:
            self.faults.verify()
        finally:
            self._call("POST", "reset")
            self._process.log.clear()

    def close(self) -> None:
        """Shuts down gracefully, and removes all data. Idempotent. Afterwards, raises like `faults.verify()`."""
        try:
            self.faults.verify()
        finally:
            self._process.close()

    def create_topic(
        self,
        name: str,
        partitions: int | None = None,
        *,
        replication_factor: int | None = None,
        configs: Configs | None = None,
    ) -> None:
        """Creates a topic. Clients and `produce` also create topics automatically, with the broker's defaults."""
        fields = {"numPartitions": partitions, "replicationFactor": replication_factor, "configs": _texts(configs)}
        self._call("POST", "topics", name=name, **fields)

    def delete_topic(self, name: str) -> None:
        self._call("DELETE", "topics", name)

    def compact(self, topic: str, *, drop_tombstones: bool = False, timeout: Duration | None = None) -> None:
        """Compacts a topic on all replicas. With `drop_tombstones`, deleted keys disappear too.

        Waits up to `timeout` for the topic's open transactions to end.
        """
        timeout_ms = self._process.timeout_ms(timeout)
        self._call("POST", "topics", topic, "compact", dropTombstones=drop_tombstones, timeoutMs=timeout_ms)

    def topics(self) -> list[str]:
        """The sorted names of all topics except system topics."""
        return list(self._call("GET", "topics")["topics"])

    def partitions(self, topic: str) -> list[PartitionInfo]:
        return [
            PartitionInfo(each["partition"], each["leader"], each["leaderEpoch"], each["replicas"], each["isr"])
            for each in self._call("GET", "topics", topic)["partitions"]
        ]

    def produce(
        self,
        topic: str,
        value: Data,
        *,
        key: Data = None,
        headers: Headers = (),
        partition: int | None = None,
        timestamp: int | None = None,
        delay: Duration | None = None,
        at: datetime | None = None,
        **options: Unpack[ProduceOptions],
    ) -> RecordMetadata:
        """Writes a record. Text is encoded as UTF-8, a dict or list as JSON, and a value of None is a tombstone.

        Keys are placed as by kafka-python and Java. To match confluent-kafka, pass `partitioner="consistent_random"`.
        See `produce_many` for the options.
        """
        record = NewRecord(value, key, headers, partition, timestamp, delay, at)
        return self.produce_many(topic, [record], **options)[0]

    def produce_many(
        self,
        topic: str,
        records: Iterable[NewRecord | Data],
        *,
        key_schema: Schema | None = None,
        value_schema: Schema | None = None,
        partitioner: Partitioner = "murmur2_random",
        compression: Compression = "none",
        acks: Literal[-1, 1] = -1,
        allow_auto_topic_creation: bool = True,
        timeout: Duration | None = None,
    ) -> list[RecordMetadata]:
        """Writes several records, each given as a `NewRecord` or only as its value.

        Args:
            key_schema: Encodes each key, which is given as plain data, with this schema.
            value_schema: The same for each value.
            partitioner: The default places keys as kafka-python does, and `consistent_random` as confluent-kafka does.
            timeout: How long the leader waits for its followers.
        """
        given = (each if isinstance(each, NewRecord) else NewRecord(each) for each in records)
        fields = {
            "records": [encode_record(each, key_schema, value_schema) for each in given],
            "keySchema": encode_schema(key_schema),
            "valueSchema": encode_schema(value_schema),
            "partitioner": partitioner,
            "compression": compression,
            "acks": acks,
            "allowAutoTopicCreation": allow_auto_topic_creation,
            "timeoutMs": None if timeout is None else milliseconds(timeout),
        }
        return decode_metadata(self._call("POST", "topics", topic, "records", **fields))

    @contextmanager
    def transaction(self, *, abort: bool = False) -> Iterator[Transaction]:
        """Writes records and offsets atomically at the end of a `with` block, or nothing if the block raises.

        With `abort`, the records are written and then aborted, so only `read_uncommitted` consumers see them.
        """
        transaction = Transaction()
        yield transaction
        self._call("POST", "transactions", records=transaction._records, offsets=transaction._offsets, abort=abort)

    def records(self, topic: str, *, decode: bool = False) -> list[Record]:
        """All committed records, partition by partition. Empty if the topic does not exist.

        With `decode`, each Avro, Protobuf or JSON Schema key and value is replaced with its JSON, for `Record.json`.
        """
        return decode_records(self._call("GET", "topics", topic, "records", format="base64", decode=_flag(decode)))

    def consume(
        self,
        topic: str,
        partition: int = 0,
        offset: int | Literal["earliest", "latest"] = "earliest",
        *,
        max_records: int = 500,
        max_wait: Duration = 0,
        isolation: Literal["read_committed", "read_uncommitted"] = "read_committed",
        decode: bool = False,
    ) -> list[Record]:
        """Reads one partition from an offset. Waits up to `max_wait` for the first record."""
        limits = {"maxMessages": max_records, "maxWaitMs": milliseconds(max_wait)}
        fields = {"partition": partition, "offset": offset, "isolation": isolation, "decode": decode, **limits}
        return decode_records(self._call("POST", "topics", topic, "consume", format="base64", **fields))

    def wait_for(
        self,
        topic: str,
        where: Callable[[Record], object] | None = None,
        *,
        timeout: Duration | None = None,
        decode: bool = False,
    ) -> Record:
        """Waits for a record, and returns the first in `records(topic)`, or the first for which `where` is true."""
        __tracebackhide__ = True
        deadline = time.monotonic() + self._process.timeout_ms(timeout) / 1000
        records = self.wait_for_records(topic, timeout=timeout, decode=decode)
        while (found := next(filter(where, records), None)) is None:
            try:
                left = max(0, deadline - time.monotonic())
                records = self.wait_for_records(topic, len(records) + 1, timeout=left, decode=decode)
            except SamsaTimeoutError as late:
                message = f"none of the {len(records)} records in {topic} matches; the last is {records[-1]}"
                # The lines after the count are the findings.
                raise SamsaTimeoutError("\n".join([message, *str(late).splitlines()[1:]]), late.error) from None
        return found

    def wait_for_records(
        self, topic: str, count: int = 1, *, timeout: Duration | None = None, decode: bool = False
    ) -> list[Record]:
        """Waits until the topic has at least `count` committed records, and returns all of them."""
        __tracebackhide__ = True
        return decode_records(self._wait("topics", topic, count=count, format="base64", decode=decode, timeout=timeout))

    def committed_offsets(self, group: str) -> Offsets:
        """The group's committed offsets by `(topic, partition)`. Empty if the group does not exist."""
        return _offsets(self._call("GET", "groups", group, "offsets"))

    def wait_for_group(self, group: str, *, timeout: Duration | None = None) -> Offsets:
        """Waits until a consumer group has committed everything, and returns its offsets.

        With auto-commit, confluent-kafka and aiokafka may commit a record while its handler is still running. To check
        that a record had no effect, produce a second record to the same partition, and wait for its effect instead.
        """
        __tracebackhide__ = True
        return _offsets(self._wait("groups", group, timeout=timeout))

    def wait_for_queue(self, queue: str, *, timeout: Duration | None = None) -> QueueCounts:
        """Waits until a queue (a share group) has no waiting, active or delayed messages."""
        __tracebackhide__ = True
        counts = self._wait("queues", queue, timeout=timeout)
        return QueueCounts(counts["waiting"], counts["active"], counts["delayed"], counts["dead"])

    def findings(self, *, cleared: bool = False) -> list[Finding]:
        """The application's likely mistakes. With `cleared`, includes findings cleared since the last reset."""
        return [decode_finding(each) for each in self._call("GET", "findings", cleared=_flag(cleared))["findings"]]

    def assert_no_findings(self, *, ignore: Iterable[str] = (), strict: bool = False) -> None:
        """Raises `SamsaAssertionError` if there was a warning since the last reset, unless `ignore` has its code.

        So does a consumer that is left without its records by a misspelled topic, a start at the latest offset, a
        poison pill or an abandoned transaction. With `strict`, notes count too.
        """
        __tracebackhide__ = True
        codes = [ignore] if isinstance(ignore, str) else list(ignore)
        try:
            self._call("POST", "findings", "verify", ignore=codes, strict=strict)
        except SamsaError as failure:
            if failure.error is None:
                raise
            raise SamsaAssertionError(str(failure), failure.error) from None

    def clients(self) -> list[Client]:
        """The clients that are connected, or were within the last minute."""
        return [decode(Client, each) for each in self._call("GET", "clients")["clients"]]

    def trace(
        self,
        *,
        api: str | None = None,
        client_id: str | None = None,
        topic: str | None = None,
        group: str | None = None,
        after: int | None = None,
        skip_idle: bool = False,
    ) -> list[TracedRequest]:
        """The requests of clients since the last reset, oldest first. The broker keeps the latest 10,000.

        Args:
            api: Kafka's name for the API, such as `Produce`.
            client_id: The client's `client.id`.
            topic: A topic that the request names.
            group: The group that the request names. Fetch and Produce name none.
            after: Selects requests with a higher `sequence`.
            skip_idle: Omits successful heartbeats, and fetches that return nothing.
        """
        selectors = {"api": api, "clientId": client_id, "topic": topic, "groupId": group, "after": after}
        requests = self._call("GET", "trace", skipsIdle=_flag(skip_idle), **selectors)["requests"]
        return [decode(TracedRequest, {**each, **each["client"]}) for each in requests]

    def redeliver(
        self,
        group: str,
        topic: str | None = None,
        partition: int | None = None,
        offset: int | None = None,
        *,
        timeout: Duration | None = None,
        wait: bool | None = None,
    ) -> None:
        """Rewinds a group, by default to the beginning of all its topics, and waits until its members have noticed.

        Raises if there is no record to deliver. See `rebalance` for `wait`.
        """
        self._control(group, "redeliver", timeout, wait, topic=topic, partition=partition, offset=offset)

    def rebalance(self, group: str, *, timeout: Duration | None = None, wait: bool | None = None) -> None:
        """Has another member join and leave, and waits until the members have revoked partitions and rejoined.

        Raises if the group's assignor moves no partition.

        Args:
            group: The group ID.
            timeout: How long the members may take.
            wait: Pass False if this thread polls the consumer. Default: True, unless a barrier or a callback is holding
                a request.
        """
        self._control(group, "rebalance", timeout, wait)

    def expire_members(self, group: str, *, timeout: Duration | None = None, wait: bool | None = None) -> None:
        """Ends the sessions of a group's members, and waits until they have noticed that they lost their partitions.

        Raises if the group has no members. See `rebalance` for `wait`.
        """
        self._control(group, "expire", timeout, wait)

    def fence_producer(self, transactional_id: str) -> None:
        """Takes over a transactional ID, which aborts its open transaction and fences its producer."""
        self._call("POST", "producers", transactional_id, "fence")

    def leader_of(self, topic: str, partition: int = 0, *, timeout: Duration | None = None) -> Node:
        """The partition leader. Waits for an election if there is no reachable leader."""
        path = ("topics", topic, "partitions", partition, "leader")
        return self._node(self._call("GET", *path, timeoutMs=self._process.timeout_ms(timeout)))

    def active_controller(self, *, timeout: Duration | None = None) -> Node:
        """The node whose controller is active. Waits for an election if there is none."""
        return self._node(self._call("GET", "controller", timeoutMs=self._process.timeout_ms(timeout)))

    def request(
        self, api: str, version: int, body: dict[str, Any] | None = None, *, node: Node | int | None = None
    ) -> Any:
        """Sends any Kafka request. Field names are in camel case, 64-bit integers are strings, and bytes are base64."""
        node_id = None if node is None else _node_id(node)
        return self._call("POST", "requests", api=api, version=version, body=body, nodeId=node_id)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: object, *exception: object) -> None:
        # If the block has raised, that is why its faults never fired.
        with suppress(*([] if kind is None else [SamsaAssertionError])):
            self.close()

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self.bootstrap_servers}>"

    def _wait(self, kind: str, name: str, *, timeout: Duration | None, **fields: Any) -> Any:
        __tracebackhide__ = True
        return self._call("POST", kind, name, "wait", timeoutMs=self._process.timeout_ms(timeout), **fields)

    def _control(self, group: str, action: str, timeout: Duration | None, wait: bool | None, **fields: Any) -> None:
        self._call("POST", "groups", group, action, timeoutMs=self._process.timeout_ms(timeout), wait=wait, **fields)

    def _node(self, status: Any) -> Node:
        return Node(status["nodeId"], status["address"], self._process)


class Cluster(Broker):
    """Several brokers that can be killed, restarted and isolated. Methods take a `Node` or a node ID."""

    def kill(self, node: Node | int, *, wait: bool = True) -> None:
        """Like `kill -9`. The broker keeps its disk. Waits until the others have taken over, if they have a quorum."""
        self._call("POST", "brokers", _node_id(node), "kill", wait=wait)

    def stop(self, node: Node | int) -> None:
        """Shuts the broker down gracefully."""
        self._call("POST", "brokers", _node_id(node), "stop")

    def start(self, node: Node | int) -> None:
        """Starts a stopped or killed broker with the same disk and ports, and waits until it is ready."""
        self._call("POST", "brokers", _node_id(node), "start")

    def restart(self, node: Node | int) -> None:
        self._call("POST", "brokers", _node_id(node), "restart")

    def isolate(self, node: Node | int, *, from_clients: bool = False, wait: bool = True) -> None:
        """Cuts the broker off from the other brokers, and optionally from clients. Waits like `kill`."""
        self._call("POST", "brokers", _node_id(node), "isolate", fromClients=from_clients, wait=wait)

    def heal(self, node: Node | int | None = None) -> None:
        """Reconnects an isolated broker, or all of them, and waits until their replicas are in sync."""
        self._call("POST", *(() if node is None else ("brokers", _node_id(node))), "heal")


def _arguments(configs: Configs | None, init: str | os.PathLike[str] | None, kafka_version: str | None) -> list[str]:
    settings = [f"--set={key}={value}" for key, value in _texts(configs).items()]
    if kafka_version is not None:
        settings.append(f"--kafka-version={kafka_version}")
    return settings if init is None else [*settings, f"--init={os.fspath(init)}"]


def _texts(configs: Configs | None) -> dict[str, str]:
    return {key: str(each).lower() if isinstance(each, bool) else str(each) for key, each in (configs or {}).items()}


def _flag(is_set: bool) -> str | None:
    return "true" if is_set else None


def _node_id(node: Node | int) -> int:
    return node.node_id if isinstance(node, Node) else node


def _offsets(response: Any) -> Offsets:
    return {(each["topic"], each["partition"]): each["offset"] for each in response["offsets"]}


def _url(status: Any, name: str) -> str:
    if status[name] is None:
        raise SamsaError(f"there is no {name}: the broker is down, or its configs disable the service")
    return str(status[name])
