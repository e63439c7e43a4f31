"""Services as teams write them, each with and without one bug: `shop.py DESIGN buggy|fixed`."""
import itertools
import json
import os
import sqlite3
import sys
import threading
import time
import uuid
from http.server import BaseHTTPRequestHandler, HTTPServer

from confluent_kafka import OFFSET_BEGINNING, OFFSET_END, OFFSET_STORED, Consumer, KafkaException, Producer, TopicPartition

design, is_buggy = sys.argv[1], sys.argv[2] == "buggy"
address = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
# Like kafkajs and Sarama, this producer gives up within seconds.
producer = Producer(address | {"message.timeout.ms": 20_000})


def send(topic, key, value):
    errors = []
    producer.produce(topic, value, key, on_delivery=lambda error, _: errors.append(error))
    producer.flush()
    if errors[0] is not None:
        raise KafkaException(errors[0])


def bill(order):
    send("invoices", order["id"], json.dumps({"order": order["id"], "invoiced": order["status"]}))


def bill_carelessly(order):
    try:
        bill(order)
    except KafkaException as error:
        print(error, flush=True)


def parse(record):
    """Returns None for a malformed record, a tombstone or an empty object."""
    try:
        return json.loads(record.value()) or None
    except (TypeError, ValueError):
        return None


def consume_batches(handle, topic="orders", auto_commits=False, commits_after=None):
    settings = {"group.id": design, "auto.offset.reset": "earliest", "enable.auto.commit": auto_commits}
    consumer = Consumer(address | settings)
    consumer.subscribe([topic])
    while True:
        records = [record for record in consumer.consume(10, 0.1) if record.error() is None]
        if records and commits_after:
            commits_after(records)
            consumer.commit(asynchronous=False)
            handle(records)
        elif records:
            handle(records)
            if not auto_commits:
                consumer.commit(asynchronous=False)


def consume(handle, **options):
    consume_batches(lambda records: [handle(order) for order in map(parse, records) if order], **options)


def serve(post=None, is_healthy=lambda: True):
    class Handler(BaseHTTPRequestHandler):
        def respond(self, status):
            self.send_response(status)
            self.send_header("Content-Length", "0")
            self.end_headers()

        def do_GET(self):
            self.respond(200 if is_healthy() else 503)

        def do_POST(self):
            try:
                post(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
                self.respond(200)
            except Exception as error:
                print(error, flush=True)
                self.respond(503)

    port = int(os.environ["PORT"]) if os.environ["CHAOS_INSTANCE"] == "1" else 0
    HTTPServer(("127.0.0.1", port), Handler).serve_forever()


def in_background(work):
    thread = threading.Thread(target=work, daemon=True)
    thread.start()
    return thread


def sqlite(statement, *values):
    with sqlite3.connect("shop.db", timeout=60) as database:
        return database.execute(statement, values).fetchall()


def postgres(statement, *values):
    import psycopg2

    with psycopg2.connect("") as database, database.cursor() as cursor:
        cursor.execute(statement, values)
        return cursor.fetchall() if cursor.description else None


def store(order):
    """Returns whether the row is new."""
    return bool(sqlite("INSERT OR IGNORE INTO orders VALUES (?, ?) RETURNING 1", order["id"], order["status"]))


def logged_error():
    def handle(order):
        try:
            bill(order)
        except KafkaException:
            send("app-logs", order["id"], f"cannot bill {order['id']}, which is {order['status']}")
            if not is_buggy:
                send("unbilled", order["id"], json.dumps({"error": "send failed", "order": order}))

    consume(handle)


def audited(topic="audit"):
    def copy(records):
        for order in filter(None, map(parse, records)):
            send(topic, order["id"], json.dumps({"event": "received", "order": order}))

    if is_buggy:
        consume(bill, commits_after=copy)
    consume_batches(lambda records: [copy(records), *map(bill, filter(None, map(parse, records)))])


def deadlines():
    audited("payment-deadlines")


def cached_lookup():
    """The buggy version resumes its lookup topic from the committed offset, so its cache is empty after a restart."""
    settings = {"group.id": "cache", "auto.offset.reset": "earliest", "enable.partition.eof": True}
    lookup, customers = Consumer(address | settings), {}
    lookup.assign([TopicPartition("customers", 0, OFFSET_STORED if is_buggy else OFFSET_BEGINNING)])
    while (record := lookup.poll(1)) is None or not record.error():
        if record is not None:
            customers[record.key().decode()] = int(record.value())
    lookup.close()
    consume(lambda order: send("invoices", order["id"], json.dumps(order | {"customerId": customers.get(order["id"])})))


def failure_event():
    def handle(records):
        for record in records:
            if order := parse(record):
                bill(order)
                continue
            send("invoices", record.key(), json.dumps({"status": "rejected"}))
            if is_buggy:
                return

    consume_batches(handle)


def numbered():
    """The corrected version takes its numbers from the database, and so skips one when it crashes."""
    counter = itertools.count(1)

    def handle(order):
        number = next(counter) if is_buggy else sqlite("INSERT INTO orders DEFAULT VALUES RETURNING rowid")[0][0]
        send("invoices", str(number), json.dumps(order))

    consume(handle)


def running_total():
    """The corrected version uses its table as an outbox."""

    def relay():
        while True:
            time.sleep(0.2)
            try:
                for (id,) in sqlite("SELECT id FROM orders WHERE status = 'unsent'"):
                    bill({"id": id, "status": "created"})
                    sqlite("UPDATE orders SET status = 'sent' WHERE id = ?", id)
            except KafkaException as error:
                print(error, flush=True)

    def post(body):
        store({"id": body["item"], "status": "sent" if is_buggy else "unsent"})
        if is_buggy:
            bill({"id": body["item"], "status": "created"})

    in_background(relay)
    serve(post)


def row_and_send():
    def handle(order):
        store(order)
        (bill_carelessly if is_buggy else bill)(order)

    consume(handle)


def no_group():
    if not is_buggy:
        consume(bill)
    # The library requires a group ID, but the consumer neither joins that group nor commits.
    consumer = Consumer(address | {"group.id": "unused", "enable.auto.commit": False})
    consumer.assign([TopicPartition("orders", 0, OFFSET_END)])
    while True:
        record = consumer.poll(0.1)
        if record is not None and record.error() is None:
            bill(parse(record))


def dead_thread():
    thread = in_background(lambda: consume(bill))
    serve(is_healthy=lambda: is_buggy or thread.is_alive())


def late_retry():
    def handle(records):
        queue = [order for order in map(parse, records) if order]
        while queue:
            order = queue.pop(0)
            try:
                bill(order)
            except KafkaException:
                queue.insert(len(queue) if is_buggy else 0, order)
                time.sleep(0.1)

    consume_batches(handle)


def saga_payments():
    consume(lambda order: send("payments", order["id"], json.dumps(order)))


def saga_billing():
    consume(bill_carelessly if is_buggy else bill, topic="payments")


def api():
    def post(body):
        event = json.dumps({"id": str(uuid.uuid4()), "item": body["item"]})
        if is_buggy:
            producer.produce("orders", event)
        else:
            send("orders", None, event)

    serve(post)


def outbox():
    def relay():
        while True:
            time.sleep(0.5)
            try:
                for id, item in postgres("SELECT id, item FROM outbox ORDER BY id"):
                    if is_buggy:
                        postgres("DELETE FROM outbox WHERE id = %s", id)
                    send("orders", str(id), json.dumps({"id": id, "item": item}))
                    postgres("DELETE FROM outbox WHERE id = %s", id)
            except Exception as error:
                print(error, flush=True)

    in_background(relay)
    both = "WITH new AS (INSERT INTO orders (item) VALUES (%s) RETURNING id, item) INSERT INTO outbox SELECT * FROM new"
    serve(lambda body: postgres(both, body["item"]))


def leasing_relay():
    """The buggy version is a job that ends although leased rows are left."""
    lease = "UPDATE outbox SET leased_until = ? WHERE leased_until < ? RETURNING id"
    while True:
        for (id,) in sqlite(lease, time.time() + float(os.environ.get("LEASE_SECONDS", 180)), time.time()):
            bill({"id": id, "status": "created"})
            sqlite("DELETE FROM outbox WHERE id = ?", id)
        if is_buggy:
            return
        time.sleep(0.5)


def dual_write():
    def handle(order):
        if store(order) or not is_buggy:
            bill(order)

    consume(handle)


def store_and_publish():
    def post(body):
        order = {"id": body["item"], "status": "created"}
        store(order)
        bill(order)

    serve(post)


def gives_up():
    def handle(order):
        try:
            bill(order)
        except KafkaException as error:
            if not (is_buggy and error.args[0].name() == "_MSG_TIMED_OUT"):
                raise

    consume(handle)


def connects_once():
    def work():
        producer.list_topics(timeout=8)
        consume(bill)

    in_background(work).join()
    if is_buggy:
        threading.Event().wait()


def strict_parser():
    if not is_buggy:
        consume(bill)
    consume_batches(lambda records: [bill(json.loads(record.value())) for record in records])


def drops_batch():
    def handle(records):
        orders = [parse(record) for record in records]
        if all(orders) or not is_buggy:
            for order in filter(None, orders):
                bill(order)

    consume_batches(handle)


def insert(order, checks=True):
    condition = "NOT %s OR NOT EXISTS (SELECT FROM orders WHERE item = %s)"
    locked = "LOCK orders; INSERT INTO orders (item) SELECT %s WHERE " + condition
    postgres(locked, order["item"], checks, order["item"])


def sink():
    consume(lambda order: insert(order, checks=not is_buggy))


def auto_commit_sink():
    consume(insert, auto_commits=is_buggy)


def careless_sink():
    def handle(order):
        try:
            insert(order)
        except Exception:
            if not is_buggy:
                raise

    consume(handle)


def careless_update():
    def handle(order):
        try:
            if not postgres("UPDATE orders SET item = %s WHERE id = %s RETURNING id", order["item"], order["id"]):
                postgres("INSERT INTO orders VALUES (%s, %s)", order["id"], order["item"])
        except Exception:
            if not is_buggy:
                raise

    consume(handle)


globals()[design.replace("-", "_")]()
