"""Services whose output is hard to judge, each with and without one bug: `payments.py DESIGN buggy|fixed`."""
import json
import os
import signal
import socket
import sqlite3
import sys
import threading
import time
import urllib.request
import uuid
from contextlib import closing, suppress

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

design = sys.argv[1]
is_buggy = sys.argv[2] == "buggy"
address = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
producer = Producer(address)
postponed = []
LEASE_SECONDS = 15
SWEEP_SECONDS = 20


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


def late_history(order):
    """The buggy version retries a failed charge after the next order, so it stores the two in the wrong order."""
    if not is_buggy:
        retry(charge, order)
    elif not charge(order):
        postponed.append(order)
        return
    store_invoice(order, order["cents"])
    if postponed:
        late_history(postponed.pop())


def swallows_error(order):
    if not is_buggy:
        retry(charge, order)
    elif not charge(order):
        return
    send("events", {"orderId": order["id"], "status": "paid"})


def cancels(order):
    """The bodies are empty. A cancellation with the whole input could be a dead letter, which is only a question."""
    path = "/intents/" + store_invoice(order, f"pi_{uuid.uuid4().hex[:14]}")
    if not call("POST", f"{path}/capture", {}, order["id"]):
        retry(call, "POST", f"{path}/{'cancel' if is_buggy else 'capture'}", {}, order["id"])


def compensates(order):
    """The buggy version takes any failed charge for a decline. Its compensating call has the whole input, like a dead letter."""
    if not is_buggy:
        retry(charge, order)
    elif not charge(order):
        retry(call, "POST", "/releases", order, order["id"])
        return send("events", {"orderId": order["id"], "status": "cancelled"})
    send("events", {"orderId": order["id"], "status": "paid"})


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


def add_to_total(order):
    """Marks the order as done and adds it to the total, in one transaction."""
    with closing(sqlite3.connect("shop.db", timeout=60)) as database, database:
        if database.execute("INSERT OR IGNORE INTO invoices VALUES (0, ?)", [order["id"]]).rowcount:
            database.execute("UPDATE totals SET cents = cents + ?", [order["cents"]])


def skips_total(order):
    """The buggy version marks the order as done, charges it, and only then updates the total."""
    if not is_buggy:
        retry(charge, order)
        add_to_total(order)
    elif sql("INSERT OR IGNORE INTO invoices VALUES (0, ?) RETURNING 1", order["id"]):
        retry(charge, order)
        sql("UPDATE totals SET cents = cents + ?", order["cents"])


def doubles_total(order):
    if is_buggy:
        sql("UPDATE totals SET cents = cents + ?", order["cents"])
    else:
        add_to_total(order)


def ping_database():
    """SQLite has no network traffic, so this stands in for a query's."""
    with suppress(OSError), socket.create_connection(("127.0.0.1", int(os.environ["DB_PORT"]))) as server:
        server.sendall(b"SELECT")


def leases_total(order):
    """Like `skips_total`, but the fixed version finishes an interrupted order once its lease has expired."""
    ping_database()
    if sql("INSERT OR IGNORE INTO invoices VALUES (?, ?) RETURNING 1", time.time() + LEASE_SECONDS, json.dumps(order)):
        finish_leased(order)


def finish_leased(order):
    retry(charge, order)
    with closing(sqlite3.connect("shop.db", timeout=60)) as database, database:
        if database.execute("UPDATE invoices SET id = 0 WHERE id > 0 AND order_id = ?", [json.dumps(order)]).rowcount:
            database.execute("UPDATE totals SET cents = cents + ?", [order["cents"]])


def sweep_leases():
    while True:
        time.sleep(SWEEP_SECONDS)
        ping_database()
        for (order,) in sql("SELECT order_id FROM invoices WHERE id BETWEEN 1 AND ?", time.time()):
            finish_leased(json.loads(order))


def indexer(order):
    retry(call, "PUT", f"/documents/{order['id']}", order)


def bulk(order):
    """Dead-letters every hundredth order. Halfway through, it pauses, so that it is judged while rows are missing."""
    if order["cents"] == 5000:
        time.sleep(4)
    if order["cents"] % 100 == 99:
        send("orders.dlq", order)
    elif order["id"] not in stored:
        stored.add(order["id"])
        with open("rows", "a") as rows:
            print(order["id"], order["cents"], sep="|", file=rows)


def frozen(order):
    """Freezes samsa chaos once, after a failed call, and drops the order as if the broker had evicted the consumer."""
    if charge(order):
        return
    if not os.path.exists("has-frozen"):
        open("has-frozen", "w").close()
        os.kill(int(os.environ["SAMSA_PID"]), signal.SIGSTOP)
        time.sleep(3)
        os.kill(int(os.environ["SAMSA_PID"]), signal.SIGCONT)
    elif not is_buggy:
        retry(charge, order)


def parse(record):
    try:
        order = json.loads(record.value())
    except (TypeError, ValueError):
        return None
    return order if "id" in order or (design == "bills-empty" and is_buggy) else None


if design == "bulk":
    with open("rows") as rows:
        stored = {row.split("|")[0] for row in rows}

if design == "leases-total" and not is_buggy:
    threading.Thread(target=sweep_leases, daemon=True).start()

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
    elif design == "indexer" and record.value() is None:
        retry(call, "DELETE", f"/documents/{record.key().decode()}", {})
    # A commit for each of 10,000 records would be slow.
    _, end_offset = consumer.get_watermark_offsets(TopicPartition("orders", record.partition()), cached=True)
    if design == "bulk" and record.offset() + 1 < end_offset:
        continue
    with suppress(KafkaException):
        consumer.commit(record, asynchronous=False)
