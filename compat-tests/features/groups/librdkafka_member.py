"""ADDRESS GROUP TOPIC [key=value…]: the same as Member.java, with librdkafka. `assign=N` reads N partitions without joining."""

from confluent_kafka import Consumer, KafkaException, TopicPartition

from member_events import address, group, is_leaving, settings, tell, topic


def telling(event):
    return lambda _consumer, partitions: tell(event, [each.partition for each in partitions])


assigned = int(settings.pop("assign", 0))
consumer = Consumer(
    {
        "bootstrap.servers": address,
        "group.id": group,
        "auto.offset.reset": "earliest",
        # By default, a thread may commit a record before the program has it.
        "enable.auto.offset.store": False,
        **settings,
    }
)
if assigned:
    consumer.assign([TopicPartition(topic, partition) for partition in range(assigned)])
else:
    consumer.subscribe([topic], on_assign=telling("assigned"), on_revoke=telling("revoked"), on_lost=telling("lost"))
tell("joins", [])
while not is_leaving.is_set():
    message = consumer.poll(0.1)
    if message is None:
        continue
    if message.error() is None:
        tell("read", [f"{message.partition()}:{message.offset()}"])
        consumer.store_offsets(message)
    elif message.error().fatal():
        raise KafkaException(message.error())
consumer.close()
