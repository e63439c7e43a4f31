"""ADDRESS: transactions of librdkafka, a command a line, as transactions/scenarios.ts says."""

import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).parents[2] / "harness" / "python"))

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

import compat

ADDRESS = sys.argv[1]
LIMIT_S = 30
producers = {}


def producer_of(transactional_id):
    made = Producer({"bootstrap.servers": ADDRESS, "transactional.id": transactional_id})
    made.init_transactions(LIMIT_S)
    return made


def consumer(isolation, **settings):
    defaults = {
        "bootstrap.servers": ADDRESS,
        "auto.offset.reset": "earliest",
        "enable.auto.commit": False,
        "isolation.level": f"read_{isolation}",
        "fetch.wait.max.ms": 50,
    }
    return Consumer({**defaults, **settings})


def init(name, transactional_id):
    producers[name] = producer_of(transactional_id)


def send(producer, topic, values):
    failures = []
    for i, value in enumerate(values):
        producer.produce(topic, value, partition=i % 2, on_delivery=lambda error, _: error and failures.append(error))
    assert producer.flush(LIMIT_S) == 0, "not flushed"
    if failures:
        raise KafkaException(failures[0])


def take(reader, count):
    """At least one message."""
    messages = []
    while not messages:
        messages = reader.consume(count, 1)
        for message in messages:
            if message.error():
                raise KafkaException(message.error())
    return messages


def read(topic, isolation):
    reader = consumer(isolation, **{"group.id": compat.fresh("reader")})
    reader.assign([TopicPartition(topic, partition, 0) for partition in (0, 1)])
    values = []
    while not {"0:end0", "1:end1"} <= set(values):
        values += [f"{message.partition()}:{message.value().decode()}" for message in take(reader, 100)]
    reader.close()
    return " ".join(values)


def transform(transactional_id, group, source, sink, count, end):
    producer = producer_of(transactional_id)
    reader = consumer("committed", **{"group.id": group})
    reader.subscribe([source])
    messages = take(reader, int(count))
    producer.begin_transaction()
    send(producer, sink, [message.value() + b"!" for message in messages])
    producer.send_offsets_to_transaction(reader.position(reader.assignment()), reader.consumer_group_metadata(), LIMIT_S)
    finish(producer, end)
    reader.close()
    return len(messages)


def process(group, topic):
    reader = consumer("committed", **{"group.id": group})
    reader.subscribe([topic])
    reader.commit(take(reader, 1)[0], asynchronous=False)
    reader.close()


def finish(producer, end):
    producer.commit_transaction(LIMIT_S) if end == "commit" else producer.abort_transaction(LIMIT_S)


compat.serve(
    {
        "init": init,
        "begin": lambda name: producers[name].begin_transaction(),
        "send": lambda name, topic, prefix, count: send(producers[name], topic, [f"{prefix}{i}" for i in range(int(count))]),
        "commit": lambda name: finish(producers[name], "commit"),
        "abort": lambda name: finish(producers[name], "abort"),
        "read": read,
        "transform": transform,
        "process": process,
    }
)
