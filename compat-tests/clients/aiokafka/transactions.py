"""ADDRESS: transactions of aiokafka, a command a line, as transactions/scenarios.ts says."""

import asyncio
import pathlib
import sys
import threading

sys.path.insert(0, str(pathlib.Path(__file__).parents[2] / "harness" / "python"))

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition

import compat

ADDRESS = sys.argv[1]
producers = {}


async def producer_of(transactional_id):
    made = AIOKafkaProducer(bootstrap_servers=ADDRESS, transactional_id=transactional_id)
    await made.start()
    return made


async def consumer(*topics, isolation="committed", **settings):
    defaults = {"auto_offset_reset": "earliest", "enable_auto_commit": False, "fetch_max_wait_ms": 50}
    level = f"read_{isolation}"
    made = AIOKafkaConsumer(*topics, bootstrap_servers=ADDRESS, isolation_level=level, **{**defaults, **settings})
    await made.start()
    return made


async def init(name, transactional_id):
    producers[name] = await producer_of(transactional_id)


async def send(producer, topic, values):
    for sent in [await producer.send(topic, value, partition=i % 2) for i, value in enumerate(values)]:
        await sent


async def take(reader, count):
    """At least one message."""
    batches = {}
    while not batches:
        batches = await reader.getmany(timeout_ms=1000, max_records=count)
    return [message for batch in batches.values() for message in batch]


async def read(topic, isolation):
    reader = await consumer(isolation=isolation)
    reader.assign([TopicPartition(topic, partition) for partition in (0, 1)])
    values = []
    while not {"0:end0", "1:end1"} <= set(values):
        values += [f"{message.partition}:{message.value.decode()}" for message in await take(reader, 100)]
    await reader.stop()
    return " ".join(values)


async def transform(transactional_id, group, source, sink, count, end):
    producer = await producer_of(transactional_id)
    reader = await consumer(source, group_id=group)
    messages = await take(reader, int(count))
    await producer.begin_transaction()
    await send(producer, sink, [message.value + b"!" for message in messages])
    offsets = {partition: await reader.position(partition) for partition in reader.assignment()}
    await producer.send_offsets_to_transaction(offsets, group)
    await (producer.commit_transaction() if end == "commit" else producer.abort_transaction())
    await reader.stop()
    await producer.stop()
    return len(messages)


async def process(group, topic):
    reader = await consumer(topic, group_id=group)
    await take(reader, 1)
    await reader.commit()
    await reader.stop()


loop = asyncio.new_event_loop()
threading.Thread(target=loop.run_forever, daemon=True).start()


def blocking(work):
    return lambda *words: asyncio.run_coroutine_threadsafe(work(*words), loop).result()


compat.serve(
    {
        name: blocking(work)
        for name, work in {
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
        }.items()
    }
)
