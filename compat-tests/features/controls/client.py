"""The librdkafka side of controls.test.ts, which describes the commands."""

import sys
import threading
from pathlib import Path

from confluent_kafka import Consumer, Producer

sys.path.insert(0, str(Path(__file__).parents[2] / "harness" / "python"))
from compat import serve

PROTOCOLS = {
    "eager": {"partition.assignment.strategy": "range", "heartbeat.interval.ms": 300},
    "cooperative": {"partition.assignment.strategy": "cooperative-sticky", "heartbeat.interval.ms": 300},
    "consumer": {"group.protocol": "consumer"},
}

consumers = {}
producer = None


def consume(servers, name, group, topic, protocol):
    config = {"bootstrap.servers": servers, "client.id": name, "group.id": group, "auto.offset.reset": "earliest"}
    consumer = Consumer({**config, **PROTOCOLS[protocol], "log_level": 0})
    events = []
    closed = threading.Event()

    def report(kind):
        return lambda _, partitions: events.extend(f"{kind}:{each.partition}" for each in partitions)

    def run():
        consumer.subscribe([topic], on_assign=report("assigned"), on_revoke=report("revoked"), on_lost=report("lost"))
        while not closed.is_set():
            message = consumer.poll(0.1)
            if message is not None and message.error() is None:
                events.append(f"record:{message.value().decode()}")
        consumer.close()

    thread = threading.Thread(target=run)
    consumers[name] = (events, closed, thread)
    thread.start()


def close(name):
    _, closed, thread = consumers[name]
    closed.set()
    thread.join()


def begin(servers, transactional_id, topic):
    global producer
    producer = Producer({"bootstrap.servers": servers, "transactional.id": transactional_id, "log_level": 0})
    producer.init_transactions()
    producer.begin_transaction()
    producer.produce(topic, "uncommitted", partition=0)
    producer.flush()


serve(
    {
        "consume": consume,
        "events": lambda name: " ".join(consumers[name][0]),
        "close": close,
        "begin": begin,
        "commit": lambda: producer.commit_transaction(),
    }
)
