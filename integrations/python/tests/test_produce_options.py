from datetime import timedelta

import pytest
from confluent_kafka import Producer

from samsa_kafka import NewRecord, SamsaError, Schema

PRICE = {"type": "record", "name": "Price", "fields": [{"name": "cents", "type": "int"}]}


def test_data_is_encoded_with_a_schema(samsa):
    samsa.produce("prices", {"cents": 250}, key="tea", value_schema=Schema(PRICE), key_schema=Schema('"string"'))
    samsa.produce_many("prices", [{"cents": 1}, None], value_schema=Schema(subject="prices-value"))

    first, second, tombstone = samsa.records("prices")
    # After the magic byte and the schema ID, lengths and integers are zigzag varints.
    assert (first.key[5:], first.value[5:], second.value[5:]) == (b"\x06tea", b"\xf4\x03", b"\x02")
    assert tombstone.value is None
    with pytest.raises(SamsaError, match="cents"):
        samsa.produce("prices", {"cents": "many"}, value_schema=Schema(PRICE))
    with pytest.raises(TypeError, match=r"pass Schema\(definition\)"):
        samsa.produce("prices", {"cents": 250}, value_schema=PRICE)


@pytest.mark.parametrize(
    ("theirs", "ours"), [({}, {"partitioner": "consistent_random"}), ({"partitioner": "murmur2_random"}, {})]
)
def test_keys_can_be_placed_as_by_confluent_kafka(samsa, theirs, ours):
    samsa.create_topic("orders", 7)
    keys = [f"customer-{number}" for number in range(20)]
    producer = Producer({"bootstrap.servers": samsa.bootstrap_servers, **theirs})
    for key in keys:
        producer.produce("orders", b"tea", key)
    producer.flush()
    expected = {record.key.decode(): record.partition for record in samsa.records("orders")}

    written = samsa.produce_many("orders", [NewRecord("tea", key) for key in keys], **ours)
    assert [each.partition for each in written] == [expected[key] for key in keys]


def test_a_record_can_be_delayed(samsa):
    samsa.produce("reminders", "later", at=samsa.clock.now() + timedelta(hours=2))
    samsa.produce("reminders", "soon", delay=timedelta(hours=1), acks=1, timeout=30)
    assert samsa.records("reminders") == []
    samsa.clock.advance(timedelta(hours=3))
    assert [record.text() for record in samsa.wait_for_records("reminders", 2)] == ["soon", "later"]


def test_a_missing_topic_need_not_be_created(samsa):
    with pytest.raises(SamsaError, match="orders"):
        samsa.produce("orders", "tea", allow_auto_topic_creation=False)
    assert samsa.topics() == []
