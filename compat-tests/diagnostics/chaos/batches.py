"""Services that commit a record which they have not finished, each with its fix: `batches.py DESIGN buggy|fixed`."""
import json
import os
import signal
import socket
import sys
import threading
import time
from urllib.request import Request, urlopen

from confluent_kafka import Consumer, Producer

design = sys.argv[1]
is_buggy = sys.argv[2] == "buggy"
address = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
producer = Producer(address)
stopping = threading.Event()


def call(order):
    url = f"http://127.0.0.1:{os.environ['PORT']}/shipments"
    urlopen(Request(url, order.value(), {"Idempotency-Key": json.loads(order.value())["id"]}), timeout=30).close()


def append(order):
    with open("rows", "a") as rows:
        print(order.value().decode(), file=rows)


def query(order):
    """The rows are in a file, so a round trip stands in for the database's."""
    with socket.create_connection(("127.0.0.1", int(os.environ["PORT"]))) as database:
        database.sendall(order.value())
        if not database.recv(2):
            raise OSError("the database closed the connection")
    append(order)


def embedded(order):
    time.sleep(0.5)
    append(order)


def produce(order):
    errors = []
    producer.produce("shipments", order.value(), order.key(), on_delivery=lambda error, _: errors.append(error))
    producer.flush()
    if errors[0] is not None:
        raise OSError(errors[0])


def subscribe(settings):
    consumer = Consumer(address | {"group.id": design, "auto.offset.reset": "earliest"} | settings)
    consumer.subscribe(["orders"])
    return consumer


def stops_in_batch(effect):
    """On SIGTERM, it leaves the rest of its batch. The buggy version still commits all of it."""
    signal.signal(signal.SIGTERM, lambda *_: stopping.set())
    consumer = subscribe({"enable.auto.commit": False})
    while not stopping.is_set():
        if (first := consumer.poll(0.2)) is None:
            continue
        batch = [order for order in [first, *consumer.consume(99, 0.05)] if not order.error()]
        finished = []
        for order in batch:
            if stopping.is_set():
                break
            effect(order)
            finished.append(order)
        if committed := batch if is_buggy else finished:
            consumer.commit(committed[-1], asynchronous=False)
    consumer.close()


def commits_on_close():
    """The buggy version stores each offset as it polls the record, which is the default."""
    consumer = subscribe({"enable.auto.offset.store": is_buggy})
    try:
        while True:
            if (order := consumer.poll(0.2)) is not None and not order.error():
                call(order)
                if not is_buggy:
                    consumer.store_offsets(order)
    finally:
        consumer.close()


def retries_later():
    """It keeps the last order of each key. The buggy version commits a failed one, and retries it after the next."""
    consumer = subscribe({"enable.auto.commit": False})
    postponed = []

    def handle(order):
        call(order)
        with open(f"row-{order.key().decode()}", "wb") as row:
            row.write(order.value() + b"\n")

    while True:
        if (order := consumer.poll(0.2)) is None or order.error():
            continue
        try:
            handle(order)
            while postponed:
                handle(postponed.pop())
        except OSError:
            (postponed.append if is_buggy else handle)(order)
        consumer.commit(order, asynchronous=False)


if design.startswith("stops-in-"):
    stops_in_batch(globals()[design.removeprefix("stops-in-")])
else:
    globals()[design.replace("-", "_")]()
