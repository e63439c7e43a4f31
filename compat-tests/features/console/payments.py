"""
An application that knows nothing of a registry. GENERATED is the directory with protoc's output.

ADDRESS GENERATED write: writes a payment, in the partition that librdkafka chooses for its key.
ADDRESS GENERATED read: prints the partition, key and fields of each record, or that it cannot be parsed.
"""
import sys

from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition
from google.protobuf.message import DecodeError

address, generated, action = sys.argv[1:]
sys.path.insert(0, generated)
from payments_pb2 import Key, Payment  # noqa: E402

if action == "write":
    producer = Producer({"bootstrap.servers": address})
    producer.produce("payments", Payment(id="a", cents=1).SerializeToString(), Key(id="a").SerializeToString())
    assert producer.flush(30) == 0
else:
    consumer = Consumer({"bootstrap.servers": address, "group.id": "payments", "enable.partition.eof": True})
    remaining = len(consumer.list_topics("payments").topics["payments"].partitions)
    consumer.assign([TopicPartition("payments", partition, 0) for partition in range(remaining)])
    while remaining > 0:
        record = consumer.poll(30)
        if record.error():
            assert record.error().code() == KafkaError._PARTITION_EOF, record.error()
            remaining -= 1
            continue
        try:
            payment = Payment.FromString(record.value())
            print(record.partition(), Key.FromString(record.key()).id, payment.id, payment.cents)
        except DecodeError:
            print(record.partition(), "unreadable")
