"""Keeps a table of products in step with a topic, batch by batch: `catalogue.py [BUG]`. Without an argument, it is correct."""
import json
import os
import sqlite3
import sys
from contextlib import suppress

from confluent_kafka import Consumer, KafkaException

bug = "".join(sys.argv[1:])
address = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
consumer = Consumer(address | {"group.id": "catalogue", "auto.offset.reset": "earliest", "enable.auto.commit": False})
database = sqlite3.connect("catalogue.db", timeout=60)


def parse(record):
    with suppress(TypeError, ValueError, KeyError):
        change = json.loads(record.value())
        return change["action"], record.key().decode(), change.get("title")


def apply(action, sku, title):
    if action == "remove":
        database.execute("DELETE FROM products WHERE sku = ?", [sku])
    elif action == "add" and bug == "plain-insert":
        database.execute("INSERT INTO products VALUES (?, ?)", [sku, title])
    else:
        database.execute("REPLACE INTO products VALUES (?, ?)", [sku, title])


def commit(record):
    with suppress(KafkaException):
        consumer.commit(record, asynchronous=False)


consumer.subscribe(["products"])
while True:
    batch = [record for record in consumer.consume(100, 0.2) if not record.error()]
    changes = []
    for record in batch:
        if change := parse(record):
            changes.append(change)
        elif bug == "commits-skipped":
            commit(record)

    if bug == "removes-last":
        changes.sort(key=lambda change: change[0] == "remove")
    with database:
        for change in changes:
            apply(*change)
    if batch:
        commit(batch[-1])
