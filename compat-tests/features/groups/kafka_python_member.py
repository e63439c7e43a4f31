"""ADDRESS GROUP TOPIC [key=value…]: the same as Member.java, with kafka-python. It has only the classic protocol."""

from kafka import ConsumerRebalanceListener, KafkaConsumer
from kafka.errors import KafkaConnectionError

from member_events import address, group, is_leaving, settings, tell, topic


class Listener(ConsumerRebalanceListener):
    def on_partitions_assigned(self, assigned):
        tell("assigned", [each.partition for each in assigned])

    def on_partitions_revoked(self, revoked):
        tell("revoked", [each.partition for each in revoked])

    def on_partitions_lost(self, lost):
        tell("lost", [each.partition for each in lost])


times = {key.replace(".", "_"): int(value) for key, value in settings.items() if key.endswith(".ms")}
consumer = KafkaConsumer(bootstrap_servers=address.split(","), group_id=group, auto_offset_reset="earliest", **times)
consumer.subscribe([topic], listener=Listener())
tell("joins", [])
while not is_leaving.is_set():
    try:
        records = [record for batch in consumer.poll(1000).values() for record in batch]
    except KafkaConnectionError:
        # `poll` passes on that its request for metadata went to a killed broker.
        continue
    if records:
        tell("read", [f"{record.partition}:{record.offset}" for record in records])
# `close` leaves the group without calling the listener.
tell("revoked", [each.partition for each in consumer.assignment()])
consumer.close()
