"""A billing service on librdkafka: `billing.py DESIGN buggy|fixed`. applications.ts describes the designs."""
import os
import signal
import sys
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from confluent_kafka import Consumer, KafkaException, Producer

design, is_buggy = sys.argv[1], sys.argv[2] == "buggy"
common = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
settings = {"group.id": "billing", "auto.offset.reset": "earliest", "enable.auto.commit": design == "worker-pool"}
if design == "worker-pool":
    settings |= {"enable.auto.offset.store": is_buggy, "auto.commit.interval.ms": 1000}
if "SESSION_TIMEOUT_MS" in os.environ:
    settings["session.timeout.ms"] = os.environ["SESSION_TIMEOUT_MS"]
if "GROUP_PROTOCOL" in os.environ:
    settings["group.protocol"] = os.environ["GROUP_PROTOCOL"]
consumer = Consumer(common | settings)
transactional_id = {"outside-transaction": "billing", "unique-id": str(uuid.uuid4())}.get(design)
# After a rebootstrap, librdkafka hangs in send_offsets_to_transaction (librdkafka#5511).
transactional = {"transactional.id": transactional_id, "metadata.recovery.strategy": "none"}
producer = Producer(common | (transactional if transactional_id else {}))
is_running = True
flush_at = None


def stop(*_):
    global is_running
    is_running = False


def exit_on_error(error, _message):
    if error is not None and not (design == "swallowed-error" and is_buggy):
        os._exit(1)


def send(order):
    time.sleep(0.01)
    producer.produce("invoices", key=order.key(), value=b"invoice for " + order.value(), on_delivery=exit_on_error)


def send_and_wait(order):
    send(order)
    producer.flush()


def commit():
    try:
        consumer.commit(asynchronous=False)
    except KafkaException as error:
        print("the records will be delivered again:", error, file=sys.stderr)


def commit_first(orders):
    if is_buggy:
        commit()
    for order in orders:
        send_and_wait(order)
    if not is_buggy:
        commit()


def swallowed_error(orders):
    for order in orders:
        send_and_wait(order)
    commit()


pool = ThreadPoolExecutor(4)


def worker_pool(orders):
    futures = [pool.submit(send_and_wait, order) for order in orders]
    if not is_buggy:
        for order, future in zip(orders, futures):
            future.result()
            consumer.store_offsets(order)


def no_flush(orders):
    for order in orders:
        send(order)
    if not is_buggy:
        producer.flush()
    commit()


def no_flush_on_exit(orders):
    global flush_at
    flush_at = flush_at or time.monotonic() + 3
    for order in orders:
        send(order)


def store(order, name):
    time.sleep(0.01)
    draft = Path(os.environ["DATABASE"], f".{uuid.uuid4()}")
    draft.write_bytes(order.key())
    draft.rename(draft.with_name(name))


def database(orders):
    for order in orders:
        store(order, str(uuid.uuid4()) if is_buggy else order.key().decode())
    commit()


def async_commit(orders):
    for order in orders:
        if is_buggy:
            consumer.commit(order)
        store(order, order.key().decode())
        if not is_buggy:
            consumer.commit(order)


def outside_transaction(orders):
    producer.begin_transaction()
    for order in orders:
        send(order)
    if not is_buggy:
        positions = consumer.position(consumer.assignment())
        producer.send_offsets_to_transaction(positions, consumer.consumer_group_metadata())
    producer.commit_transaction()
    if is_buggy:
        commit()


unique_id = outside_transaction

signal.signal(signal.SIGTERM, stop)
if transactional_id:
    producer.init_transactions()
consumer.subscribe(["orders"])
handle = globals()[design.replace("-", "_")]
while is_running:
    order = consumer.poll(0.1)
    if order is not None and order.error() is None:
        handle([order])
    if flush_at is not None and time.monotonic() > flush_at:
        producer.flush()
        commit()
        flush_at = None
if flush_at is not None:
    if not is_buggy:
        producer.flush()
    commit()
pool.shutdown()
consumer.close()
