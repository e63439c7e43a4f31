"""librdkafka's part of the workloads. Each command fails unless every record arrives once, unchanged and in order."""

import random
import sys
import threading
import time

from confluent_kafka import Consumer, Producer, TopicPartition

LARGEST = 100_000_000
IDLE_LIMIT_S = 120


class Writer:
    def __init__(self, address, topic, settings):
        self.topic, self.errors = topic, []
        self.producer = Producer({"bootstrap.servers": address, "delivery.report.only.error": True, **settings})
        self.producer.list_topics(topic, timeout=IDLE_LIMIT_S)

    def send(self, partition, value):
        while True:
            try:
                return self.producer.produce(self.topic, value, partition=partition, on_delivery=self.delivered)
            except BufferError:
                self.producer.poll(0.05)

    def delivered(self, error, _message):
        if error is not None:
            self.errors.append(error)

    def flush(self):
        assert self.producer.flush(600) == 0, "some records were not sent"
        assert not self.errors, f"{len(self.errors)} records were refused: {self.errors[0]}"


def verify(address, topic, partitions, count, value_at):
    """Reads `count` records from each partition."""
    reader = Consumer({"bootstrap.servers": address, "group.id": topic, "receive.message.max.bytes": 2 * LARGEST})
    reader.assign([TopicPartition(topic, partition, 0) for partition in range(partitions)])
    seen, left, last_s = [0] * partitions, partitions * count, time.monotonic()
    while left > 0:
        assert time.monotonic() - last_s < IDLE_LIMIT_S, f"{left} of {partitions * count} records are missing"
        for message in reader.consume(min(left, 5000), 0.2):
            assert message.error() is None, message.error()
            at = seen[message.partition()]
            assert message.value() == value_at(at), f"record {at} of partition {message.partition()} is another one"
            seen[message.partition()] += 1
            left, last_s = left - 1, time.monotonic()
    reader.close()
    print(partitions * count)


def large(address, topic, codec, count, size):
    """Records of `size` bytes that compress like text, in batches of up to 50 MB."""
    words = random.Random(1).randbytes(min(int(size) // 2, 5000)).hex().encode()

    def value_at(at):
        return b"%9d" % at + words * (int(size) // len(words))

    sizes = {"message.max.bytes": LARGEST, "batch.size": 50_000_000, "batch.num.messages": 1_000_000}
    waits = {"linger.ms": 5000, "queue.buffering.max.messages": 1_000_000, "request.timeout.ms": 120_000}
    writer = Writer(address, topic, {"compression.type": codec, "retries": 0, **sizes, **waits})
    for at in range(int(count)):
        writer.send(0, value_at(at))
    writer.flush()
    verify(address, topic, 1, int(count), value_at)


def numbered(at):
    return b"%9d" % at * 20


def wide(address, topic, partitions):
    """Ten records in each partition."""
    writer = Writer(address, topic, {"enable.idempotence": True, "compression.type": "lz4"})
    for at in range(10):
        for partition in range(int(partitions)):
            writer.send(partition, numbered(at))
    writer.flush()
    verify(address, topic, int(partitions), 10, numbered)


def steady(address, topic, partitions, *settings):
    """Prints a line once it is producing, and continues until its input ends."""
    writer = Writer(address, topic, dict(setting.split("=") for setting in settings))
    waiting = threading.Thread(target=sys.stdin.read, daemon=True)
    waiting.start()
    count = 0
    while waiting.is_alive():
        # Each burst fills several batches, so that some are always waiting in the broker.
        for _ in range(5000):
            for partition in range(int(partitions)):
                writer.send(partition, numbered(count))
            count += 1
        if count == 5000:
            # A leader change can lose the first batch, because a log accepts any first sequence number (ADR 0112).
            writer.flush()
            print("producing", flush=True)
        waiting.join(0.1)
    writer.flush()
    verify(address, topic, int(partitions), count, numbered)


if __name__ == "__main__":
    {"large": large, "wide": wide, "steady": steady}[sys.argv[1]](*sys.argv[2:])
