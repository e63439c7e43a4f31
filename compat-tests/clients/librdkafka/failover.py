"""ADDRESSES: a producer and a group that go on while nodes fail, a command a line, as cluster/clients.test.ts says."""

import pathlib
import sys
import threading
import time

sys.path.insert(0, str(pathlib.Path(__file__).parents[2] / "harness" / "python"))

from confluent_kafka import Consumer, Producer

import compat

ADDRESSES = sys.argv[1]
over = threading.Event()
acknowledged, read, failures = set(), set(), []
threads = []


def write(topic):
    producer = Producer({"bootstrap.servers": ADDRESSES, "enable.idempotence": True})

    def delivered(error, message):
        if error:
            failures.append(str(error))
        else:
            acknowledged.add(message.value())

    number = 0
    while not over.is_set():
        producer.produce(topic, str(number), str(number), on_delivery=delivered)
        producer.poll(0.005)
        number += 1
    left = producer.flush(60)
    if left:
        failures.append(f"{left} records were not delivered")


def consume(topic):
    consumer = Consumer({"bootstrap.servers": ADDRESSES, "group.id": topic, "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    while True:
        message = consumer.poll(1)
        if message is None:
            continue
        if message.error():
            failures.append(str(message.error()))
        else:
            read.add(message.value())


def begin(topic):
    for work in (write, consume):
        threads.append(threading.Thread(target=work, args=(topic,), daemon=True))
        threads[-1].start()


def end():
    over.set()
    threads[0].join()
    compat.until("everything to be read", lambda: failures or acknowledged <= read)
    assert not failures, failures[:5]
    return len(acknowledged)


compat.serve({"begin": begin, "end": end})
