"""Twenty tests that use the same topic and group, so each fails if it can see another. Run them with `-n 2`."""

import asyncio

import aiokafka
import confluent_kafka
import kafka
import pytest


def with_confluent_kafka(servers, value):
    producer = confluent_kafka.Producer({"bootstrap.servers": servers})
    producer.produce("orders", value)
    producer.flush()
    configs = {"bootstrap.servers": servers, "group.id": "billing", "auto.offset.reset": "earliest"}
    consumer = confluent_kafka.Consumer(configs)
    consumer.subscribe(["orders"])
    received = consumer.poll().value()
    consumer.commit(asynchronous=False)
    consumer.close()
    return received


def with_kafka_python(servers, value):
    producer = kafka.KafkaProducer(bootstrap_servers=servers)
    producer.send("orders", value).get()
    producer.close()
    consumer = kafka.KafkaConsumer(
        "orders", bootstrap_servers=servers, group_id="billing", auto_offset_reset="earliest"
    )
    received = next(consumer).value
    consumer.commit()
    consumer.close()
    return received


def with_aiokafka(servers, value):
    async def round_trip():
        async with aiokafka.AIOKafkaProducer(bootstrap_servers=servers) as producer:
            await producer.send_and_wait("orders", value)
        async with aiokafka.AIOKafkaConsumer(
            "orders", bootstrap_servers=servers, group_id="billing", auto_offset_reset="earliest"
        ) as consumer:
            received = await consumer.getone()
            await consumer.commit()
            return received.value

    return asyncio.run(round_trip())


@pytest.mark.parametrize("number", range(20))
def test_a_record_is_produced_and_consumed(samsa, number, record_property):
    record_property("bootstrap_servers", samsa.bootstrap_servers)
    assert samsa.topics() == []
    assert samsa.committed_offsets("billing") == {}

    round_trip = [with_confluent_kafka, with_kafka_python, with_aiokafka][number % 3]
    value = f"order {number}".encode()
    assert round_trip(samsa.bootstrap_servers, value) == value

    assert [record.value for record in samsa.records("orders")] == [value]
    assert samsa.wait_for_group("billing") == {("orders", 0): 1}
    # The next test fails unless this fault is removed.
    samsa.faults.inject(api="Metadata", error="TOPIC_AUTHORIZATION_FAILED", optional=True)
