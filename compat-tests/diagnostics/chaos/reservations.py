"""Services whose output depends on more than their input, each with and without one bug: `reservations.py DESIGN buggy|fixed`."""
import itertools
import json
import os
import sqlite3
import sys
import time

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

design = sys.argv[1]
is_buggy = sys.argv[2] == "buggy"
address = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
RESERVATION_SECONDS = int(os.environ.get("RESERVATION_SECONDS", 15))


def next_order():
    record = consumer.poll(0.1)
    return None if record is None or record.error() else record


def is_valid(record):
    return record.key() is not None and (record.value() or b"").isalpha()


def publish(producer, key, status):
    errors = []
    producer.produce("reservations", status, key, on_delivery=lambda error, _: errors.append(error))
    producer.flush()
    if errors[0] is not None:
        raise KafkaException(errors[0])


def expiring():
    """Reserves each order, and lets it expire later. The buggy version keeps its deadlines in memory."""
    producer = Producer(address)
    database = sqlite3.connect(":memory:" if is_buggy else "deadlines.db", timeout=60, isolation_level=None)
    database.execute("CREATE TABLE IF NOT EXISTS deadlines (id PRIMARY KEY, due)")

    while True:
        if (record := next_order()) is not None:
            if is_valid(record):
                database.execute("REPLACE INTO deadlines VALUES (?, ?)", [record.key(), time.time() + RESERVATION_SECONDS])
                publish(producer, record.key(), "reserved")
            consumer.commit(record, asynchronous=False)
        for (key,) in database.execute("SELECT id FROM deadlines WHERE due < ?", [time.time()]).fetchall():
            publish(producer, key, "expired")
            database.execute("DELETE FROM deadlines WHERE id = ?", [key])


def held():
    """Keeps a row for each order until it expires. The buggy version sets the deadline later, and only for a new row."""
    producer = Producer(address)
    database = sqlite3.connect("deadlines.db", timeout=60, isolation_level=None)

    while True:
        database.execute("DELETE FROM holds WHERE due < ?", [time.time()])
        if (record := next_order()) is None:
            continue
        if is_valid(record):
            order, due = record.key().decode(), time.time() + RESERVATION_SECONDS
            is_new = database.execute("INSERT OR IGNORE INTO holds VALUES (?, ?)", [order, None if is_buggy else due]).rowcount
            publish(producer, order, "reserved")
            if is_new:
                database.execute("UPDATE holds SET due = ? WHERE id = ?", [due, order])
        consumer.commit(record, asynchronous=False)


def signed():
    """Names its instance in each record, and numbers them. The buggy version counts in memory."""
    worker = f"worker-{os.environ['CHAOS_INSTANCE']}"
    # Without this strategy, librdkafka can hang after an outage (librdkafka#5511).
    producer = Producer(address | {"transactional.id": worker, "metadata.recovery.strategy": "none"})
    producer.init_transactions()
    counter = itertools.count(1)

    while True:
        if (record := next_order()) is None:
            continue
        member = consumer.consumer_group_metadata()
        producer.begin_transaction()
        if is_valid(record):
            position = next(counter) if is_buggy else int(record.key().removeprefix(b"order-"))
            producer.produce("reservations", json.dumps({"position": position, "by": worker}), record.key())
        producer.send_offsets_to_transaction([TopicPartition("orders", record.partition(), record.offset() + 1)], member)
        producer.commit_transaction()


consumer = Consumer(address | {"group.id": design, "auto.offset.reset": "earliest", "enable.auto.commit": False})
consumer.subscribe(["orders"])
globals()[design]()
