"""Measures the waits of the Python clients for `waits.ts`."""

import asyncio
import os
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

import aiokafka
import confluent_kafka
import kafka

from samsa_kafka import Broker, start_broker

ROUNDS = int(os.environ["ROUNDS"])
TIMEOUT_S = 30
POLL_MS = 10


class Member(threading.Thread):
    """A consumer that polls until it is closed."""

    def __init__(self, broker: Broker, consume: Callable[[Broker, Member], None]) -> None:
        super().__init__(target=consume, args=(broker, self), daemon=True)
        self.partitions = 0
        self.is_closing = False
        self.start()

    def close(self) -> None:
        self.is_closing = True
        self.join()


def with_confluent_kafka(broker: Broker, member: Member) -> None:
    own = {"group.id": "billing", "auto.offset.reset": "earliest"}
    consumer = confluent_kafka.Consumer(broker.consumer_config("confluent-kafka", own))
    consumer.subscribe(["orders"])
    while not member.is_closing:
        consumer.poll(POLL_MS / 1000)
        member.partitions = len(consumer.assignment())
    consumer.close()


def with_kafka_python(broker: Broker, member: Member) -> None:
    config = broker.consumer_config("kafka-python", group_id="billing", auto_offset_reset="earliest")
    consumer = kafka.KafkaConsumer("orders", **config)
    while not member.is_closing:
        consumer.poll(POLL_MS)
        member.partitions = len(consumer.assignment())
    consumer.close()


def with_aiokafka(broker: Broker, member: Member) -> None:
    config = broker.consumer_config("aiokafka", group_id="billing", auto_offset_reset="earliest")

    async def consume() -> None:
        async with aiokafka.AIOKafkaConsumer("orders", **config) as consumer:
            while not member.is_closing:
                await consumer.getmany(timeout_ms=POLL_MS)
                member.partitions = len(consumer.assignment())

    asyncio.run(consume())


@contextmanager
def measured(client: str, wait: str) -> Iterator[None]:
    started_at = time.perf_counter()
    yield
    print(f"wait;{client};{wait};{(time.perf_counter() - started_at) * 1000}", flush=True)


def wait_for_partitions(count: int, *members: Member) -> None:
    deadline = time.monotonic() + TIMEOUT_S
    while any(member.partitions != count for member in members):
        assert time.monotonic() < deadline, f"the members did not get {count} partitions each"
        time.sleep(0.001)


def measure(client: str, consume: Callable[[Broker, Member], None]) -> None:
    with start_broker(configs={"num.partitions": 2}, timeout=TIMEOUT_S) as broker:
        broker.create_topic("orders")
        first = Member(broker, consume)
        wait_for_partitions(2, first)
        for _ in range(ROUNDS):
            broker.produce("orders", "tea")
            with measured(client, "commit"):
                broker.wait_for_group("billing")

            with measured(client, "join"):
                second = Member(broker, consume)
                wait_for_partitions(1, first, second)
            second.close()
            with measured(client, "takeover"):
                wait_for_partitions(2, first)

            broker.assert_no_findings()
            with measured(client, "reset"):
                broker.reset()
            broker.produce("orders", "milk")
            broker.wait_for_group("billing")
        first.close()


measure("confluent-kafka", with_confluent_kafka)
measure("kafka-python", with_kafka_python)
measure("aiokafka", with_aiokafka)
