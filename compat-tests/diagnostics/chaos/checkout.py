"""Services that call an API for each order, each with and without one bug: `checkout.py DESIGN buggy|fixed`."""
import json
import os
import signal
import sys
import threading
import time
import uuid
from contextlib import suppress
from pathlib import Path
from queue import Queue
from urllib.error import HTTPError
from urllib.request import Request, urlopen

from confluent_kafka import Consumer, KafkaException, TopicPartition

design = sys.argv[1]
is_buggy = sys.argv[2] == "buggy"
stopping = threading.Event()


def call(method, path, body=None, key=None, timeout=5):
    url = f"http://127.0.0.1:{os.environ['API_PORT']}{path}"
    headers = {"Idempotency-Key": key} if key else {}
    urlopen(Request(url, body and json.dumps(body).encode(), headers, method=method), timeout=timeout).close()


def retry(work, *args, **options):
    while True:
        try:
            return work(*args, **options)
        except OSError as error:
            print(error, flush=True)
            time.sleep(2)


def marker_of(order):
    return Path("done", order["id"])


def generated_key(order):
    """Like Stripe's SDK, the buggy version generates a key that covers only its own retries."""
    if not marker_of(order).exists():
        retry(call, "POST", "/reservations", order, order["id"])
        retry(call, "POST", "/charges", order, str(uuid.uuid4()) if is_buggy else order["id"])
        marker_of(order).touch()


def labels(order):
    """Buys two equal labels. A new key is safe after this API's error response, but not if the outcome is unknown."""
    for parcel in (1, 2):
        stored_key = Path("done", f"{order['id']}-{parcel}")

        def buy():
            if not stored_key.is_symlink():
                # A symbolic link is written atomically, so a crash cannot leave half a key.
                stored_key.symlink_to(str(uuid.uuid4()))
            try:
                call("POST", "/labels", order, os.readlink(stored_key))
            except OSError as error:
                if is_buggy or isinstance(error, HTTPError):
                    stored_key.unlink()
                raise

        retry(buy)


def declined_card(order):
    """Like generated_key, but the API declines the first order."""

    def pay(key):
        try:
            call("POST", f"/orders/{order['id']}/payments", order, key)
        except HTTPError as error:
            if error.code != 402:
                raise

    if not marker_of(order).exists():
        retry(pay, str(uuid.uuid4()) if is_buggy else order["id"])
        marker_of(order).touch()


def cancelled_write(order):
    """The buggy version returns normally when a shutdown ends its retries, so the order is committed."""
    while not stopping.is_set():
        with suppress(OSError):
            return call("POST", "/charges", order, order["id"])
        stopping.wait(0.5)
    if not is_buggy:
        sys.exit()


def batch_queue(order):
    retry(call, "POST", "/charges", order, order["id"])


def consume_through_queue():
    """The buggy version drops a batch if eight others are waiting."""
    batches = Queue(8)
    finished = Queue()

    def work():
        while batch := batches.get():
            for order in filter(None, map(parse, batch)):
                handle(order)
            finished.put(batch[-1])

    threading.Thread(target=work, daemon=True).start()
    while True:
        batch = [record for record in consumer.consume(500, 0.05) if not record.error()]
        if batch and not (is_buggy and batches.full()):
            batches.put(batch)
        while not finished.empty():
            with suppress(KafkaException):
                consumer.commit(finished.get(), asynchronous=False)


def last_call_hangs(order):
    retry(call, "POST", "/charges", order, order["id"])
    retry(call, "GET", f"/receipts/{order['id']}", timeout=None if is_buggy else 5)


def marks_first(order):
    if marker_of(order).exists():
        return
    if is_buggy:
        marker_of(order).touch()
    call("POST", "/charges", order, order["id"])
    marker_of(order).touch()


def create_document(order):
    try:
        call("PUT", f"/orders/_create/{order['id']}", order)
    except HTTPError as error:
        if error.code != 409 or is_buggy:
            raise


def indexer(order):
    def index():
        call("POST", "/history", order | {"at": time.time()})
        create_document(order)

    retry(index)


def background_indexer(order):
    """The buggy version retries a conflict in a thread, so it still commits all of its input."""
    try:
        create_document(order)
    except HTTPError as error:
        if error.code != 409:
            raise
        threading.Thread(target=retry, args=[create_document, order], daemon=True).start()


def parse(record):
    with suppress(TypeError, ValueError):
        return json.loads(record.value())


handle = globals()[design.replace("-", "_")]
address = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
session = {"session.timeout.ms": os.environ.get("SESSION_TIMEOUT_MS", 45_000)}
consumer = Consumer(address | session | {"group.id": design, "auto.offset.reset": "earliest", "enable.auto.commit": False})
consumer.subscribe(["orders"])
if design == "batch-queue":
    consume_through_queue()
if design == "cancelled-write":
    signal.signal(signal.SIGTERM, lambda *_: stopping.set())
while not stopping.is_set():
    record = consumer.poll(0.1)
    if record is None or record.error():
        continue
    try:
        if order := parse(record):
            handle(order)
        consumer.commit(record, asynchronous=False)
    except KafkaException as error:
        print(error, flush=True)
    except OSError:
        # Like Spring and kafkajs, fetch the record again if its handler fails.
        consumer.seek(TopicPartition("orders", record.partition(), record.offset()))
        time.sleep(0.5)
