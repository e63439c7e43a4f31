"""An order service with a database and a payment API: `orders.py [BUG]`. Without an argument, it is correct."""
import json
import os
import socket
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPConnection, HTTPException

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

bug = "".join(sys.argv[1:])
address = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
producer = Producer(address | {"acks": 1 if bug == "acks-1" else "all"})
# An eviction during an outage would redeliver the record that a service has given up on.
limits = {} if bug.startswith("gives-up") else {"session.timeout.ms": 10_000, "max.poll.interval.ms": 10_000}
consumer = Consumer(address | limits | {"group.id": "orders", "auto.offset.reset": "earliest", "enable.auto.commit": False})
pool = ThreadPoolExecutor(4)
buffer, finished, committed = [], [], None


def retry(work, seconds=float("inf")):
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        try:
            return work()
        except (OSError, HTTPException) as error:
            print(error, flush=True)
            time.sleep(0.5)


def store(order):
    with socket.create_connection(("127.0.0.1", os.environ["DATABASE_PORT"]), 20) as database:
        database.sendall(f"{'append' if bug == 'plain-insert' else 'upsert'} {order['id']}".encode())
        if not database.recv(2):
            raise OSError("the database closed the connection")


def charge(order, record):
    key = str(record.offset()) if bug == "offset-as-key" else order["id"]
    api = HTTPConnection("127.0.0.1", os.environ["API_PORT"], timeout=None if bug == "no-timeout" else 5)
    try:
        api.request("POST", "/charges", json.dumps(order), {} if bug == "no-key" else {"Idempotency-Key": key})
        if api.getresponse().status != 200 and bug != "ignores-status":
            raise OSError("the charge failed")
    finally:
        api.close()


def invoice(order):
    sender, errors = Producer(address) if bug == "producer-per-order" else producer, []
    sender.produce("invoices", json.dumps(order), order["id"], on_delivery=lambda error, _: errors.append(error))
    while not errors:
        sender.poll(0.05)
    if errors[0]:
        os._exit(1)


def handle(record):
    try:
        order = json.loads(record.value())
    except (TypeError, ValueError):
        return
    if "id" in order or bug == "trusts-fields":
        retry(lambda: store(order), 30 if bug == "gives-up-on-database" else float("inf"))
        retry(lambda: charge(order, record), 30 if bug == "gives-up-on-api" else float("inf"))
        invoice(order)


def commit(record):
    try:
        consumer.commit(offsets=[TopicPartition("orders", 0, record.offset() + 1)], asynchronous=False)
    except KafkaException as error:
        print(error, flush=True)


def flush():
    if bug == "worker-pool":
        for record in buffer:
            pool.submit(lambda each: [handle(each), finished.append(each)], record)
    else:
        for record in buffer[: 20 if bug == "bounded-queue" else None]:
            handle(record)
        commit(buffer[-1])
    buffer.clear()


def on_revoke(*_):
    if buffer and bug == "commits-on-revoke":
        commit(buffer[-1])
    buffer.clear()


consumer.subscribe(["orders"], on_revoke=on_revoke)
while True:
    record = consumer.poll(0.05)
    if record is not None and not record.error():
        flush_at = flush_at if buffer else time.monotonic() + 0.25
        buffer.append(record)
    if buffer and (len(buffer) >= (500 if bug == "large-batch" else 25) or time.monotonic() > flush_at):
        flush()
    if (latest := max(finished, key=lambda each: each.offset(), default=None)) is not committed:
        commit(committed := latest)
