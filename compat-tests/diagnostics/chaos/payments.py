"""Services whose output is hard to judge, each with and without one bug: `payments.py DESIGN buggy|fixed`."""
import json
import os
import sqlite3
import sys
import time
import urllib.request
import uuid
from contextlib import closing, suppress

from confluent_kafka import Consumer, KafkaException, Producer

design = sys.argv[1]
is_buggy = sys.argv[2] == "buggy"
address = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
producer = Producer(address)
postponed = []


def call(method, path, body, key=None):
    """Returns whether the call has succeeded."""
    url = f"http://127.0.0.1:{os.environ['API_PORT']}{path}"
    request = urllib.request.Request(url, json.dumps(body).encode(), {"Idempotency-Key": key} if key else {}, method=method)
    try:
        urllib.request.urlopen(request, timeout=5).close()
        return True
    except OSError:
        return False


def retry(action, *arguments):
    while not action(*arguments):
        time.sleep(0.3)


def charge(order):
    return call("POST", "/charges", order, order.get("id"))


def send(topic, value):
    errors = []
    producer.produce(topic, json.dumps(value), on_delivery=lambda error, _: errors.append(error))
    producer.flush()
    if errors[0] is not None:
        raise KafkaException(errors[0])


def sql(statement, *values):
    with closing(sqlite3.connect("shop.db", timeout=60)) as database, database:
        return database.execute(statement, values).fetchall()


def store_invoice(order, new_id):
    """Returns the stored ID, which is an earlier one after a redelivery."""
    sql("INSERT OR IGNORE INTO invoices VALUES (?, ?)", new_id, order["id"])
    return sql("SELECT id FROM invoices WHERE order_id = ?", order["id"])[0][0]


def bills_empty(order):
    retry(charge, order)


def stale_put(order):
    """The buggy version retries a failed update after the next one."""
    if not is_buggy:
        retry(call, "PUT", "/customers/ada", order)
    elif not call("PUT", "/customers/ada", order):
        postponed.append(order)
    elif postponed:
        retry(call, "PUT", "/customers/ada", postponed.pop())


def cancels(order):
    """The bodies are empty. A cancellation with the whole input could be a dead letter, which is only a question."""
    path = "/intents/" + store_invoice(order, f"pi_{uuid.uuid4().hex[:14]}")
    if not call("POST", f"{path}/capture", {}, order["id"]):
        retry(call, "POST", f"{path}/{'cancel' if is_buggy else 'capture'}", {}, order["id"])


def orphan_id(order):
    new_id = str(uuid.uuid4())
    stored_id = store_invoice(order, new_id)
    send("events", {"invoiceId": new_id if is_buggy else stored_id, "orderId": order["id"]})


def token(order):
    retry(call, "POST", "/charges", order, None if is_buggy else order["id"])


def best_effort(order):
    call("POST", "/analytics", order, order["id"])
    while not charge(order) and not is_buggy:
        time.sleep(0.3)


def reports_retry(order):
    if not charge(order):
        send("events", {"orderId": order["id"], "status": "retrying"})
        retry(charge, order)
        if is_buggy:
            return
    send("events", {"orderId": order["id"], "status": "paid"})


def parked(order):
    """The buggy version keeps only the latest failure."""
    if not charge(order):
        if is_buggy:
            sql("DELETE FROM failed")
        sql("INSERT INTO failed VALUES (?)", json.dumps(order))


def short_letter(order):
    """The buggy version dead-letters only its first failure."""
    if not charge(order) and not (is_buggy and postponed):
        postponed.append(order)
        send("orders.dlq", {"orderId": order["id"]})


def sink(order):
    if is_buggy:
        consumer.commit(asynchronous=False)
    store_invoice(order, order["cents"])


def parse(record):
    try:
        order = json.loads(record.value())
    except (TypeError, ValueError):
        return None
    return order if "id" in order or (design == "bills-empty" and is_buggy) else None


if design == "token":
    retry(call, "POST", "/oauth/token", {"grant_type": "client_credentials"})

handle = globals()[design.replace("-", "_")]
consumer = Consumer(address | {"group.id": design, "auto.offset.reset": "earliest", "enable.auto.commit": False})
consumer.subscribe(["orders"])
while True:
    record = consumer.poll(0.1)
    if record is None or record.error():
        continue
    if (order := parse(record)) is not None:
        handle(order)
    with suppress(KafkaException):
        consumer.commit(record, asynchronous=False)
