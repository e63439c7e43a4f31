"""A failed wait explains the application's mistake, in the config names of its own client library."""

import subprocess
import sys

import confluent_kafka
import kafka
import pytest

from samsa_kafka import SamsaError, SamsaTimeoutError


def producer(samsa, **configs):
    return confluent_kafka.Producer({"bootstrap.servers": samsa.bootstrap_servers, "client.id": "shop", **configs})


def send(samsa, topic, value=b"tea"):
    shop = producer(samsa)
    shop.produce(topic, value)
    shop.flush()
    return shop


def test_a_wait_names_the_topic_that_was_written_instead(samsa):
    send(samsa, "ordres")
    with pytest.raises(SamsaTimeoutError, match="only to ordres"):
        samsa.wait_for("orders", timeout=1)


def test_a_wait_for_a_matching_record_names_an_open_transaction(samsa):
    samsa.produce("orders", "tea")
    shop = producer(samsa, **{"transactional.id": "payments"})
    shop.init_transactions()
    shop.begin_transaction()
    shop.produce("orders", b"milk")
    shop.flush()
    with pytest.raises(SamsaTimeoutError, match=r"(?s)none of the 1 records.*\(open-transaction\).*payments"):
        samsa.wait_for("orders", lambda order: order.text() == "milk", timeout=1)
    shop.abort_transaction()


def confluent_at_latest(servers):
    consumer = confluent_kafka.Consumer({"bootstrap.servers": servers, "group.id": "billing"})
    consumer.subscribe(["orders"])
    return consumer, lambda: consumer.poll(0.05)


def kafka_python_at_latest(servers):
    consumer = kafka.KafkaConsumer("orders", bootstrap_servers=servers, group_id="billing", enable_auto_commit=False)
    # Load the metadata first, or the client joins twice and may hang.
    consumer.topics()
    return consumer, lambda: consumer.poll(50)


@pytest.mark.filterwarnings("ignore::DeprecationWarning")
@pytest.mark.parametrize(
    ("start", "config"), [(confluent_at_latest, "auto.offset.reset"), (kafka_python_at_latest, "auto_offset_reset")]
)
def test_a_wait_names_the_config_that_made_a_group_skip_records(samsa, start, config):
    samsa.produce("orders", "tea")
    consumer, poll = start(samsa.bootstrap_servers)
    while not samsa.trace(api="Fetch", topic="orders"):
        poll()
    with pytest.raises(SamsaTimeoutError, match="starts-at-latest") as raised:
        samsa.wait_for_group("billing", timeout=1)
    consumer.close()
    assert config in str(raised.value)
    assert "fromBeginning" not in str(raised.value)
    with pytest.raises(AssertionError, match="starts-at-latest"):
        samsa.assert_no_findings()


@pytest.mark.filterwarnings("ignore::DeprecationWarning")
def test_only_the_strict_assertion_fails_for_a_consumer_without_a_group_at_the_end(samsa):
    samsa.produce("orders", "tea")
    consumer = kafka.KafkaConsumer("orders", bootstrap_servers=samsa.bootstrap_servers)
    while not samsa.trace(api="Fetch", topic="orders"):
        consumer.poll(50)
    samsa.assert_no_findings()
    with pytest.raises(AssertionError, match=r"without a group.*auto_offset_reset='earliest'"):
        samsa.assert_no_findings(strict=True)
    consumer.close()
    corrected = kafka.KafkaConsumer("orders", bootstrap_servers=samsa.bootstrap_servers, auto_offset_reset="earliest")
    assert next(corrected).value == b"tea"
    corrected.close()


def test_a_rejected_record_is_a_finding_and_is_in_the_trace(samsa):
    samsa.create_topic("orders", configs={"max.message.bytes": 100})
    samsa.assert_no_findings()
    send(samsa, "orders", b"x" * 1000)

    [request] = samsa.trace(api="Produce", client_id="shop", skip_idle=True)
    assert (request.client_id, request.topics, request.error) == ("shop", ["orders"], "MESSAGE_TOO_LARGE")
    assert samsa.trace(api="Produce", after=request.sequence) == []
    assert samsa.trace(group="billing") == []
    assert [client.client_id for client in samsa.clients()] == ["shop"]
    [finding] = samsa.findings(cleared=True)
    assert (finding.code, finding.status, finding.topic) == ("record-rejected", "warning", "orders")
    [suggested] = finding.commands
    assert " config set topic orders max.message.bytes=" in suggested.command
    assert str(finding).endswith(f"\n  Raise the limit: {suggested.command}")
    assert finding.action is None

    with pytest.raises(AssertionError, match="record-rejected"):
        samsa.assert_no_findings()
    samsa.assert_no_findings(ignore=["record-rejected"])
    with pytest.raises(SamsaError, match="Did you mean record-rejected"):
        samsa.assert_no_findings(ignore=["record-rejectd"])
    samsa.reset()
    samsa.assert_no_findings()


CONFLUENT_VALUES = """
from confluent_kafka import Consumer
consumer = Consumer({"bootstrap.servers": sys.argv[1], "group.id": "billing", "auto.offset.reset": "earliest"})
consumer.subscribe(["orders"])
values = (record.value() for record in iter(consumer.poll, None))
"""
KAFKA_PYTHON_VALUES = """
from kafka import KafkaConsumer
consumer = KafkaConsumer("orders", bootstrap_servers=sys.argv[1], group_id="billing", auto_offset_reset="earliest")
values = (record.value for record in consumer)
"""
APPLICATION = """
import json, sys
{values}
try:
    for value in values:
        if json.loads(value)["id"] == "last":
            break
finally:
    {cleanup}
"""


@pytest.mark.parametrize("values", [CONFLUENT_VALUES, KAFKA_PYTHON_VALUES], ids=["confluent", "kafka-python"])
@pytest.mark.parametrize(
    ("cleanup", "advice"), [("pass", "--topic orders:4 --to 3"), ("consumer.close()", "already committed")]
)
class TestAConsumerThatExits:
    def run(self, samsa, values, cleanup, third):
        samsa.create_topic("orders", partitions=5)
        shop = producer(samsa)
        for partition in range(5):
            shop.produce("orders", '{"id": 1}', partition=partition)
        for value in ['{"id": 2}', third, '{"id": 4}']:
            shop.produce("orders", value, partition=4)
        shop.flush()
        program = APPLICATION.format(values=values, cleanup=cleanup)
        return subprocess.run([sys.executable, "-c", program, samsa.bootstrap_servers], capture_output=True, text=True)

    def test_on_malformed_json_fails_the_assertion_at_once(self, samsa, values, cleanup, advice):
        assert "JSONDecodeError" in self.run(samsa, values, cleanup, "oops").stderr
        with pytest.raises(AssertionError, match=f"(?s)offset 2 is not valid JSON.*{advice}"):
            samsa.assert_no_findings()

    def test_among_valid_records_passes(self, samsa, values, cleanup, advice):
        assert self.run(samsa, values, cleanup, '{"id": "last"}').returncode == 0
        samsa.assert_no_findings()
