"""ADDRESS COUNT DELAY_MS MODE..., as producers.test.ts describes."""
import sys
import time

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaException, Producer, TopicPartition

address, count, delay_ms, *modes = sys.argv[1:]
count = int(count)


def check(error, _message=None):
    if error is not None:
        raise KafkaException(error)


for mode in modes:
    configs = {"bootstrap.servers": address, "batch.num.messages": 10, "enable.idempotence": mode != "plain"}
    if mode == "idempotent":
        configs["compression.type"] = "lz4"
    is_transactional = mode in ("aborted", "committed")
    if is_transactional:
        configs["transactional.id"] = "librdkafka"
    producer = Producer(configs)
    if is_transactional:
        producer.init_transactions()
        producer.begin_transaction()
    for n in range(1 if mode == "last" else count):
        headers = {"samsa-delay-ms": delay_ms} if n % 2 == 0 or n >= count // 2 else None
        key = mode if mode == "last" else f"{mode}-{n}"
        producer.produce("librdkafka", str(int(time.time() * 1000)), key, 0, on_delivery=check, headers=headers)
    producer.flush()
    if mode == "aborted":
        producer.abort_transaction()
    if mode == "committed":
        producer.commit_transaction()

consumer = Consumer({"bootstrap.servers": address, "group.id": "reader", "enable.auto.commit": False})
consumer.assign([TopicPartition("librdkafka", 0, OFFSET_BEGINNING)])
while True:
    message = consumer.poll()
    check(message.error())
    if message.key() == b"last":
        break
    print(message.key().decode(), message.value().decode(), message.timestamp()[1], len(message.headers() or []))
consumer.close()
