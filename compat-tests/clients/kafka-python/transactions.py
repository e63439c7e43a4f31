"""ADDRESS: transactions of kafka-python, a command a line, as transactions/scenarios.ts says."""

import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).parents[2] / "harness" / "python"))

from kafka import KafkaConsumer, KafkaProducer, TopicPartition
from kafka.structs import OffsetAndMetadata

import compat

ADDRESS = sys.argv[1]
LIMIT_S = 30
producers = {}


def producer_of(transactional_id):
    made = KafkaProducer(bootstrap_servers=ADDRESS, transactional_id=transactional_id)
    made.init_transactions()
    return made


def consumer(isolation, group=None):
    return KafkaConsumer(
        bootstrap_servers=ADDRESS,
        group_id=group,
        isolation_level=f"read_{isolation}",
        auto_offset_reset="earliest",
        enable_auto_commit=False,
        fetch_max_wait_ms=50,
    )


def member(group, topic):
    reader = consumer("committed", group)
    reader.subscribe([topic])
    # A leader that joins before it knows the partitions joins again. topics() waits for new metadata.
    reader.topics()
    return reader


def init(name, transactional_id):
    producers[name] = producer_of(transactional_id)


def send(producer, topic, values):
    for sent in [producer.send(topic, value, partition=i % 2) for i, value in enumerate(values)]:
        sent.get(LIMIT_S)


def take(reader, count):
    """At least one record."""
    batches = {}
    while not batches:
        batches = reader.poll(LIMIT_S * 1000, max_records=count)
    return [record for batch in batches.values() for record in batch]


def read(topic, isolation):
    reader = consumer(isolation)
    reader.assign([TopicPartition(topic, partition) for partition in (0, 1)])
    values = []
    while not {"0:end0", "1:end1"} <= set(values):
        values += [f"{record.partition}:{record.value.decode()}" for record in take(reader, 100)]
    reader.close()
    return " ".join(values)


def transform(transactional_id, group, source, sink, count, end):
    producer = producer_of(transactional_id)
    reader = member(group, source)
    records = take(reader, int(count))
    producer.begin_transaction()
    send(producer, sink, [record.value + b"!" for record in records])
    offsets = {
        TopicPartition(source, record.partition): OffsetAndMetadata(record.offset + 1, "", record.leader_epoch)
        for record in records
    }
    producer.send_offsets_to_transaction(offsets, reader.group_metadata())
    producer.commit_transaction() if end == "commit" else producer.abort_transaction()
    reader.close()
    producer.close()
    return len(records)


def process(group, topic):
    reader = member(group, topic)
    take(reader, 1)
    reader.commit()
    reader.close()


compat.serve(
    {
        "init": init,
        "begin": lambda name: producers[name].begin_transaction(),
        "send": lambda name, topic, prefix, count: send(
            producers[name], topic, [f"{prefix}{i}".encode() for i in range(int(count))]
        ),
        "commit": lambda name: producers[name].commit_transaction(),
        "abort": lambda name: producers[name].abort_transaction(),
        "read": read,
        "transform": transform,
        "process": process,
    }
)
