"""backfill.py ADDRESS TOPIC SECONDS: produces as fast as the cluster accepts, and prints the acknowledged MB per second."""

import sys
import time

from confluent_kafka import Producer

address, topic, seconds = sys.argv[1], sys.argv[2], float(sys.argv[3])
VALUE = b"x" * 10_000
acknowledged = 0


def delivered(error, _message):
    global acknowledged
    acknowledged += error is None


producer = Producer({"bootstrap.servers": address, "linger.ms": 20, "queue.buffering.max.kbytes": 32_768})
end = time.monotonic() + seconds
while time.monotonic() < end:
    try:
        producer.produce(topic, VALUE, on_delivery=delivered)
        producer.poll(0)
    except BufferError:
        producer.poll(0.05)
print(round(acknowledged * len(VALUE) / seconds / 1e6))
producer.purge()
