"""The librdkafka clients of the fault suite. clients.ts describes the workers and commands, and history.ts the events."""

import concurrent.futures
import contextlib
import itertools
import pathlib
import random
import sys
import threading
import time
import traceback
import types

sys.path.insert(0, str(pathlib.Path(__file__).parents[2] / "harness" / "python"))

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

import compat

PARTITIONS = 3
TIMEOUT_S = 15
COMMON = {"bootstrap.servers": sys.argv[1], "reconnect.backoff.max.ms": 1000, "socket.timeout.ms": 14_000, "enable.metrics.push": False}
PRODUCE_TIMEOUTS = {"socket.timeout.ms": 60_000} if "default-produce-timeouts" in sys.argv else {}
# A transactional producer gives up on a request before the longest faults end, so that the request arrives late.
TRANSACTION_TIMEOUTS = {"socket.timeout.ms": 4000} if "short-transaction-timeouts" in sys.argv else {}
running = {}


class Worker:
    """Runs sessions, each with new clients, until one ends without an error after a stop request."""

    def __init__(self, role, source, sink, group_protocol, seed, events):
        self.role, self.input, self.output, self.group_protocol, self.events = role, source, sink, group_protocol, events
        self.random = random.Random(seed + role)
        self.progress = 0
        self.is_stopping = False
        self.read_offsets = [0] * PARTITIONS

    def run(self):
        for number in itertools.count():
            name = f"librdkafka-{self.role}.{number}"
            try:
                getattr(self, self.role)(name)
                if self.is_stopping:
                    break
            except Exception as failure:
                self.log("error", name, repr(failure))
            self.pause(200)
        del running[self.role]

    def produce(self, name):
        # An epoch bump can duplicate records, and only the debug log gives its reason.
        logger = types.SimpleNamespace(log=lambda _level, _format, *words: self.log("error", name, *words))
        producer = Producer({**COMMON, **PRODUCE_TIMEOUTS, "enable.idempotence": True, "message.timeout.ms": 0, "debug": "eos"}, logger=logger)

        def delivered(error, message):
            self.delivered(error, message)
            self.progress += error is None

        number = 0
        while not self.is_stopping:
            if len(producer) < 200:
                value = f"{name}/{number}"
                self.log("produce", name, f"{self.input}-{number % PARTITIONS}", value)
                producer.produce(self.input, value, partition=number % PARTITIONS, on_delivery=delivered)
                number += 1
            self.pause(50)
            producer.poll(0)
        producer.flush()

    def transact(self, name):
        producer = self.transactional_producer()
        for transaction in self.transactions(name):
            producer.begin_transaction()
            for number in range(self.random.randint(1, 6)):
                self.send(producer, transaction, self.input, self.random.randrange(PARTITIONS), f"{transaction}/{number}", "-")
                self.pause(20)
            if self.random.randrange(30) == 0:
                producer.flush(TIMEOUT_S)
                raise RuntimeError(f"abandoning {transaction} on purpose")
            self.end(producer, transaction)
            self.pause(300)

    def copy(self, name):
        producer = self.transactional_producer()
        group = {"group.id": self.output, "group.protocol": self.group_protocol}
        if self.group_protocol == "classic":
            group |= {"session.timeout.ms": 6000, "heartbeat.interval.ms": 500}
        messages = []

        def revoked(_consumer, partitions):
            messages[:] = [each for each in messages if each.partition() not in {lost.partition for lost in partitions}]

        with self.consumer(group) as consumer:
            consumer.subscribe([self.input], on_revoke=revoked)
            for transaction in self.transactions(name):
                self.pause(400)
                messages.clear()
                while len(messages) < 500 and (message := self.poll(consumer, 0)) is not None:
                    messages.append(message)
                if not messages:
                    continue
                membership = consumer.consumer_group_metadata()
                first, last = {}, {}
                producer.begin_transaction()
                for message in messages:
                    partition, offset, value = message.partition(), message.offset(), message.value().decode()
                    self.log("read", name, f"{self.input}-{partition}", offset, offset, value)
                    self.send(producer, transaction, self.output, partition, f"{value}>{transaction}", value)
                    first.setdefault(partition, offset)
                    last[partition] = offset
                offsets = [TopicPartition(self.input, partition, offset + 1) for partition, offset in last.items()]
                send_offsets(producer, offsets, membership)
                if not self.end(producer, transaction):
                    for partition, offset in first.items():
                        consumer.seek(TopicPartition(self.input, partition, offset))

    def read(self, name):
        group = f"{self.input}-{name}"
        offsets = self.read_offsets = [max(0, offset - self.random.randrange(10)) for offset in self.read_offsets]
        with self.consumer({"group.id": group, "session.timeout.ms": 6000}) as consumer:
            consumer.assign([TopicPartition(self.input, partition, offset) for partition, offset in enumerate(offsets)])
            left = self.random.randint(100, 300)
            while left > 0:
                if self.is_stopping:
                    return
                if (message := self.poll(consumer, 0.1)) is None:
                    continue
                partition = message.partition()
                self.log("read", name, f"{self.input}-{partition}", offsets[partition], message.offset(), message.value().decode())
                offsets[partition] = message.offset() + 1
                self.progress += 1
                left -= 1
            [result] = consumer.commit(offsets=[TopicPartition(self.input, 0, offsets[0])], asynchronous=False)
            if result.error is None:
                self.log("offset", group, f"{self.input}-0", offsets[0])

    def transactions(self, name):
        return itertools.takewhile(lambda _: not self.is_stopping, (f"{name}#{number}" for number in itertools.count()))

    def transactional_producer(self):
        transactional = {"transactional.id": f"librdkafka-{self.role}", "transaction.timeout.ms": TIMEOUT_S * 1000}
        producer = Producer({**COMMON, **TRANSACTION_TIMEOUTS, **transactional})
        producer.init_transactions(TIMEOUT_S)
        return producer

    def consumer(self, overrides):
        # Unlike the Java client, librdkafka verifies checksums only on request.
        defaults = {"isolation.level": "read_committed", "check.crcs": True, "enable.auto.commit": False, "auto.offset.reset": "earliest"}
        return contextlib.closing(Consumer({**COMMON, **defaults, "fetch.wait.max.ms": 200, **overrides}))

    def poll(self, consumer, timeout_s):
        message = consumer.poll(timeout_s)
        if message is not None and message.error():
            raise KafkaException(message.error())
        return message

    def send(self, producer, transaction, topic, partition, value, copy_of):
        self.log("send", transaction, f"{topic}-{partition}", value, copy_of)
        producer.produce(topic, value, partition=partition, on_delivery=self.delivered)

    def delivered(self, error, message):
        if error is not None:
            self.log("error", f"librdkafka-{self.role}", error)
        else:
            self.log("ack", message.value().decode(), -1 if message.offset() is None else message.offset())

    def end(self, producer, transaction):
        """Commits four of five transactions, and aborts the others. Returns whether it committed."""
        if producer.flush(TIMEOUT_S) > 0:
            raise TimeoutError(f"{transaction} was not flushed")
        if self.random.randrange(5) == 0:
            producer.abort_transaction(TIMEOUT_S)
            return False
        self.log("commit", transaction)
        producer.commit_transaction(TIMEOUT_S)
        self.log("committed", transaction)
        self.progress += 1
        return True

    def pause(self, max_ms):
        time.sleep(self.random.randrange(max_ms) / 1000)

    def log(self, *words):
        self.events.write(f"{time.monotonic_ns() // 1000} {' '.join(map(str, words))}\n".encode())


def send_offsets(producer, offsets, membership):
    """After a broker restart, librdkafka can block in this call forever, despite its timeout. The next session fences it."""
    call = concurrent.futures.ThreadPoolExecutor(1).submit(producer.send_offsets_to_transaction, offsets, membership, TIMEOUT_S)
    if not concurrent.futures.wait([call], 2 * TIMEOUT_S).done:
        raise TimeoutError("send_offsets_to_transaction ignored its timeout")
    call.result()


def start(source, sink, group_protocol, seed, event_file):
    events = open(event_file, "ab", buffering=0)
    for role in ("produce", "transact", "copy", "read"):
        running[role] = Worker(role, source, sink, group_protocol, seed, events)
        threading.Thread(target=running[role].run, daemon=True).start()


def stop(role):
    if worker := running.get(role):
        worker.is_stopping = True


def progress():
    return " ".join(f"{role}={worker.progress}" for role, worker in list(running.items()))


def stacks():
    frames = (traceback.extract_stack(frame)[-1] for frame in sys._current_frames().values())
    return " | ".join(f"{frame.name}: {frame.line}" for frame in frames)


compat.serve({"start": start, "stop": stop, "progress": progress, "stacks": stacks})
