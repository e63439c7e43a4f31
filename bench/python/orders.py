"""orders.py BOOTSTRAP TOPIC COMPRESSION RECORDS BATCH_RECORDS KEYS

Produces order events of about 270 bytes to partition 0 with librdkafka. Every run produces the same keys and values.
"""
import json
import random
import sys
import uuid

from confluent_kafka import Producer


def order_line():
    return {
        'sku': f'A-{random.randrange(5000)}',
        'quantity': random.randint(1, 4),
        'cents': random.randrange(20000),
    }


def order(number):
    event = {
        'type': random.choice(['OrderPlaced', 'OrderPaid', 'OrderShipped']),
        'id': str(uuid.UUID(int=random.getrandbits(128))),
        'at': f'2027-01-02T10:{number // 600 % 60:02}:{number // 10 % 60:02}.{random.randrange(1000):03}Z',
        'customer': {
            'id': random.randrange(1_000_000),
            'city': random.choice(['Berlin', 'Oslo', 'Lima', 'Osaka', 'Accra']),
        },
        'currency': 'EUR',
        'lines': [order_line() for _ in range(random.randint(1, 3))],
    }
    return json.dumps(event, separators=(',', ':'))


def main(bootstrap, topic, compression, records, batch_records, keys):
    producer = Producer({
        'bootstrap.servers': bootstrap,
        'compression.type': compression,
        'batch.num.messages': batch_records,
        'queue.buffering.max.messages': records,
        # Send only full batches.
        'linger.ms': 60_000,
    })
    producer.list_topics(topic)

    random.seed(1)
    for number in range(int(records)):
        value = order(number)
        key = f'c{random.randrange(int(keys))}'
        producer.produce(topic, value, key, partition=0, headers={'content-type': 'application/json'})

    producer.flush()


main(*sys.argv[1:])
