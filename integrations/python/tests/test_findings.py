"""A failed wait explains the application's mistake, in the config names of its own client library."""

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

    with pytest.raises(AssertionError, match="record-rejected"):
        samsa.assert_no_findings()
    samsa.assert_no_findings(ignore=["record-rejected"])
    with pytest.raises(SamsaError, match="Did you mean record-rejected"):
        samsa.assert_no_findings(ignore=["record-rejectd"])
    samsa.reset()
    samsa.assert_no_findings()
