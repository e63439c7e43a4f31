"""ADDRESS GROUP TOPIC COUNT: reads COUNT committed records as a librdkafka group, commits, and prints partition:offset of each."""
import sys

from confluent_kafka import Consumer

address, group, topic, count = sys.argv[1:]
consumer = Consumer({"bootstrap.servers": address, "group.id": group, "auto.offset.reset": "earliest", "enable.auto.offset.store": False})
consumer.subscribe([topic])
for _ in range(int(count)):
    message = consumer.poll(90)
    if message is None or message.error():
        sys.exit(f"no record: {message and message.error()}")
    consumer.store_offsets(message)
    print(f"{message.partition()}:{message.offset()}")
consumer.close()
