"""The commands of actors.ts, on librdkafka."""

import os
import sys
import threading
import time

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

stops = {}
output = threading.Lock()


def report(name, event):
    with output:
        print(name, event.replace("\n", " "), flush=True)


def config_for(command):
    config = {"bootstrap.servers": command["address"], "client.id": command["id"]}
    if "tls" in command:
        config.update({"security.protocol": "SSL", "ssl.ca.location": command["tls"]})
    if "sasl" in command:
        config.update({"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN"})
        config.update({"sasl.username": "app", "sasl.password": command["sasl"]})
    return config


def consume(command, stop):
    commit = command.get("commit", "auto")
    config = config_for(command)
    config.update({"group.id": command["group"], "group.protocol": command.get("protocol", "classic")})
    config.update({"auto.offset.reset": command.get("from", "earliest"), "enable.auto.commit": commit == "auto"})
    if "timeoutMs" in command:
        config["max.poll.interval.ms"] = command["timeoutMs"]
        if config["group.protocol"] == "classic":
            config["session.timeout.ms"] = command["timeoutMs"]
    while not stop.is_set():
        consumer = Consumer(config)
        try:
            consumer.subscribe(command["topics"].split(","))
            poll(consumer, command, commit, stop)
        finally:
            consumer.close()


def poll(consumer, command, commit, stop):
    name, on_bad = command["id"], command.get("onBad")
    while not stop.is_set():
        messages = consumer.consume(100, 0.3) if commit == "batch" else [consumer.poll(0.3)]
        for message in messages:
            if message is None:
                continue
            if message.error():
                report(name, f"error {message.error()}")
                continue
            report(name, "record")
            if message.value() == b"bad" and on_bad == "restart":
                return
            if message.value() == b"bad" and on_bad == "retry":
                time.sleep(0.3)
                consumer.seek(TopicPartition(message.topic(), message.partition(), message.offset()))
                break
            time.sleep(int(command.get("workMs", 0)) / 1000)
            if commit == "record" or (commit == "batch" and message is messages[-1]):
                try:
                    consumer.commit(message, asynchronous=False)
                except KafkaException as failure:
                    report(name, f"error {failure}")


def produce(command, stop):
    name = command["id"]
    value = b"x" * int(command["size"]) if "size" in command else bytes.fromhex(command.get("value", "6f6b"))
    config = config_for(command)
    if command.get("hash") == "murmur2":
        config["partitioner"] = "murmur2_random"
    is_transactional = "transaction" in command
    if is_transactional:
        config["transactional.id"] = command["transaction"]
    producer = None
    for i in range(int(command.get("count", 1))):
        if stop.is_set():
            break
        if producer is None or "isPerRecord" in command:
            producer = Producer(config)
            if is_transactional:
                producer.init_transactions()
        if is_transactional:
            producer.begin_transaction()
        key = f"customer-{i}" if "isKeyed" in command else None
        producer.produce(command["topic"], value, key, on_delivery=lambda e, _: report(name, f"error {e}" if e else "sent"))
        producer.flush()
        if is_transactional and command.get("end") != "abandon":
            producer.commit_transaction()
        time.sleep(int(command.get("pauseMs", 0)) / 1000)


def run(command, stop):
    try:
        (consume if command["do"] == "consume" else produce)(command, stop)
    except Exception as failure:
        report(command["id"], f"error {failure}")
    report(command["id"], "done")


report("-", "ready")
for line in sys.stdin:
    given = dict(word.split("=", 1) for word in line.split())
    if given["do"] == "stop":
        stops[given["id"]].set()
    else:
        stops[given["id"]] = threading.Event()
        threading.Thread(target=run, args=(given, stops[given["id"]]), daemon=True).start()
os._exit(0)
