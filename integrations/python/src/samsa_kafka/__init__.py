"""A Kafka broker for tests. Use the `samsa` fixture of pytest, or `start_broker` and `start_cluster`."""

from ._broker import Broker, Clock, Cluster, Node, PartitionInfo, QueueCounts, Transaction, start_broker, start_cluster
from ._diagnostics import Client, Finding, FindingAction, SuggestedCommand, TracedRequest
from ._errors import SamsaAssertionError, SamsaError, SamsaTimeoutError
from ._faults import Fault, Faults
from ._process import find_executable
from ._records import NewRecord, Record, RecordMetadata, Schema

__all__ = [
    "Broker",
    "Client",
    "Clock",
    "Cluster",
    "Fault",
    "Faults",
    "Finding",
    "FindingAction",
    "NewRecord",
    "Node",
    "PartitionInfo",
    "QueueCounts",
    "Record",
    "RecordMetadata",
    "SamsaAssertionError",
    "SamsaError",
    "SamsaTimeoutError",
    "Schema",
    "SuggestedCommand",
    "TracedRequest",
    "Transaction",
    "find_executable",
    "start_broker",
    "start_cluster",
]
