"""Uploads one file per batch, and announces it in a topic: `uploader.py [BUG]`. Without an argument, it is correct."""
import itertools
import json
import os
import sys
import time
from contextlib import suppress
from urllib.request import Request, urlopen

from confluent_kafka import Consumer, KafkaException, Producer

bug = "".join(sys.argv[1:])
address = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
producer = Producer(address)
consumer = Consumer(address | {"group.id": "uploader", "auto.offset.reset": "earliest", "enable.auto.commit": False})
file_numbers = itertools.count()


def is_order(record):
    with suppress(TypeError, ValueError):
        return "id" in json.loads(record.value())


def upload(name, body):
    request = Request(f"http://127.0.0.1:{os.environ['API_PORT']}/files/{name}", body, method="PUT")
    while True:
        with suppress(OSError):
            return urlopen(request, timeout=5).close()
        time.sleep(0.3)


def announce(manifest):
    errors = []
    producer.produce("manifests", json.dumps(manifest), on_delivery=lambda error, _: errors.append(error))
    producer.flush()
    if errors[0] is not None:
        sys.exit(errors[0])


def commit(batch):
    with suppress(KafkaException):
        consumer.commit(batch[-1], asynchronous=False)


consumer.subscribe(["orders"])
while True:
    if not (batch := [record for record in consumer.consume(100, 0.2) if not record.error()]):
        continue
    if bug == "commits-first":
        commit(batch)

    orders = [record for record in batch if is_order(record)]
    if bug == "one-per-key":
        orders = list({record.key(): record for record in orders}.values())
    if orders:
        name = f"orders-{next(file_numbers) if bug == 'counts-files' else batch[0].offset()}"
        upload(name, b"\n".join(record.value() for record in orders))
        announce({"file": name, "count": len(orders)})
    commit(batch)
