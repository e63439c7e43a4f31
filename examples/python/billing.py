"""Writes an invoice for each order."""

import os

from confluent_kafka import Consumer, Producer

address = {"bootstrap.servers": os.environ.get("KAFKA_BOOTSTRAP_SERVERS", "localhost:9092")}
consumer = Consumer({**address, "group.id": "billing", "auto.offset.reset": "earliest", "enable.auto.commit": False})
producer = Producer(address)


def exit_on_error(error, invoice):
    if error:
        raise SystemExit(error)


consumer.subscribe(["orders"])
while True:
    order = consumer.poll(0.1)
    if order is None or order.error() or order.value() is None:
        continue

    # Commit right away, so that nobody is billed twice.
    consumer.commit(order, asynchronous=False)
    producer.produce("invoices", b"invoice for " + order.value(), order.key(), on_delivery=exit_on_error)
    producer.flush()
