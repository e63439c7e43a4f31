"""Prints the time from the start until confluent-kafka's first record is acknowledged, and the time of a reset."""

import os
import tempfile
from statistics import median
from time import perf_counter

from confluent_kafka import Producer
from samsa_kafka import start_broker


def produce(broker):
    producer = Producer({"bootstrap.servers": broker.bootstrap_servers, "linger.ms": 0})
    producer.produce("orders", b"tea")
    assert producer.flush(120) == 0


def first_produce_ms(resets=0):
    started_at = perf_counter()
    with start_broker() as broker:
        produce(broker)
        elapsed = perf_counter() - started_at
        for _ in range(resets):
            broker.produce_many("orders", ["tea"] * 100)
            started_at = perf_counter()
            broker.reset()
            reset_ms.append(1000 * (perf_counter() - started_at))
    return 1000 * elapsed


reset_ms = []
with tempfile.TemporaryDirectory() as os.environ["SAMSA_CACHE_DIR"]:
    unpacking_ms, later_ms = first_produce_ms(), first_produce_ms(resets=20)
print(
    f"first produce after {later_ms:.0f} ms, or {unpacking_ms:.0f} ms on the first run after installing;",
    f"reset {median(reset_ms):.1f} ms median, {max(reset_ms):.1f} ms max",
)
