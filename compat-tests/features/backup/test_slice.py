"""Run by slice.test.ts, which passes the init file and the expected records."""

import os
from queue import Queue
from threading import Event, Thread

import pytest
from confluent_kafka import Consumer

EXPECTED = os.environ["SLICE_EXPECTED"].split()


@pytest.fixture(scope="session")
def received(samsa_session):
    """The messages of a consumer that keeps polling through all resets."""
    messages, stop = Queue(), Event()
    config = {"group.id": "billing", "auto.offset.reset": "earliest", "heartbeat.interval.ms": 100}
    consumer = Consumer({"bootstrap.servers": samsa_session.bootstrap_servers, **config})
    consumer.subscribe(["orders", "prices"])

    def poll():
        while not stop.is_set():
            if (message := consumer.poll(0.05)) and not message.error():
                messages.put(message)

    thread = Thread(target=poll)
    thread.start()
    # Take what the consumer reads before the first test's reset.
    for _ in EXPECTED:
        messages.get(timeout=60)
    yield messages
    stop.set()
    thread.join()
    consumer.close()


@pytest.mark.parametrize("number", range(10))
def test_the_consumer_reads_the_slice(samsa, received, number):
    shown = []
    for _ in EXPECTED:
        message = received.get(timeout=60)
        topic, offset = message.topic(), message.offset()
        [decoded] = [record for record in samsa.records(topic, decode=True) if record.offset == offset]
        [(field, value)] = decoded.json().items()
        shown.append(f"{topic}:{offset}:{field}={value}")

    assert sorted(shown, key=lambda each: each.split(":")[0]) == EXPECTED
