"""The librdkafka producer of lingering.ts. It adds a partition to its transaction at once, and sends when it commits."""

import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).parents[2] / "harness" / "python"))

from confluent_kafka import Producer

import compat

bootstrap_servers, transactional_id, topic, partitions = sys.argv[1:]
producer = Producer({"bootstrap.servers": bootstrap_servers, "transactional.id": transactional_id, "linger.ms": 30_000})


def begin(value):
    producer.begin_transaction()
    for partition in range(int(partitions)):
        producer.produce(topic, value, partition=partition)


producer.init_transactions()
compat.serve({"begin": begin, "commit": producer.commit_transaction})
