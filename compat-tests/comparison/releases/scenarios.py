"""Responds to "ADDRESS SCENARIO" with the scenario's result in librdkafka, or with the name of its error."""

import logging
import sys
import time

import confluent_kafka as kafka
from confluent_kafka.admin import AdminClient, ConfigResource, NewTopic

TOPIC = "orders"
TIMEOUT_S = 60


class Refusals(logging.Handler):
    """A consumer whose protocol the broker lacks retries forever, and says so only in its debug log."""

    def __init__(self):
        super().__init__()
        self.has_refusal = False
        logger = logging.Logger("librdkafka")
        logger.addHandler(self)
        self.config = {"logger": logger, "debug": "cgrp"}

    def emit(self, record):
        self.has_refusal |= "HeartbeatRequest not supported by broker" in record.getMessage()


def transaction(config):
    producer = kafka.Producer({**config, "transactional.id": "librdkafka"})
    producer.init_transactions(TIMEOUT_S)
    for value in ["tea", "milk"]:
        producer.begin_transaction()
        producer.produce(TOPIC, value)
        producer.commit_transaction(TIMEOUT_S)


def consume(config, protocol):
    group = {"group.id": f"librdkafka-{protocol}", "group.protocol": protocol, "auto.offset.reset": "earliest"}
    refusals = Refusals()
    consumer = kafka.Consumer({**config, **group, **refusals.config})
    consumer.subscribe([TOPIC])
    until_record(consumer, refusals, lambda: [message] if (message := consumer.poll(0.1)) is not None else [])


def share(config):
    refusals = Refusals()
    consumer = kafka.ShareConsumer({**config, "group.id": "librdkafka-share", **refusals.config})
    consumer.subscribe([TOPIC])
    until_record(consumer, refusals, lambda: consumer.poll(0.1))


def until_record(consumer, refusals, poll):
    try:
        deadline = time.monotonic() + TIMEOUT_S
        while time.monotonic() < deadline:
            if refusals.has_refusal:
                raise kafka.KafkaException(kafka.KafkaError(kafka.KafkaError._UNSUPPORTED_FEATURE))
            for message in poll():
                if message.error():
                    raise kafka.KafkaException(message.error())
                return
        raise TimeoutError("the consumer has neither failed nor received a record")
    finally:
        consumer.close()


def call(config, request):
    admin = AdminClient(config)
    for future in request(admin).values():
        future.result()


NEW_TOPIC = NewTopic("librdkafka", 1, 1, config={"compression.gzip.level": "5"})
SCENARIOS = {
    "transaction": transaction,
    "classic": lambda config: consume(config, "classic"),
    "consumer": lambda config: consume(config, "consumer"),
    "share": share,
    "configOf3.8": lambda config: call(config, lambda admin: admin.create_topics([NEW_TOPIC])),
    "describeGroupConfigs": lambda config: call(config, lambda admin: admin.describe_configs([ConfigResource("group", "billing")])),
    "describeConsumerGroups": lambda config: call(config, lambda admin: admin.describe_consumer_groups(["billing"])),
}

for line in sys.stdin:
    address, name = line.split()
    try:
        SCENARIOS[name]({"bootstrap.servers": address})
        print("ok done", flush=True)
    except kafka.KafkaException as failure:
        print("ok", failure.args[0].name(), flush=True)
