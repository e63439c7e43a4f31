"""Checks that each method reaches its route with the right fields. Samsa's own tests cover the behavior behind them."""

import json
import os
import signal
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from types import SimpleNamespace
from urllib.request import ProxyHandler, Request, build_opener

import pytest

from samsa_kafka import NewRecord, Record, SamsaError, SamsaTimeoutError, find_executable, start_broker, start_cluster

OWN = "samsa-embedded"
"""The client ID that `Broker` methods use. Faults affect them only if they specify this `client_id`."""


def http(url, body=None):
    request = Request(url, None if body is None else json.dumps(body).encode(), {"content-type": "application/json"})
    with build_opener(ProxyHandler({})).open(request) as response:
        return json.loads(response.read() or "null")


def values(records):
    return [record.value for record in records]


def test_every_field_of_a_record_is_preserved(samsa):
    samsa.create_topic("orders", 2, configs={"retention.ms": -1})
    timestamp = 1_700_000_000_000
    headers = [("tag", "a"), ("tag", b"\xff"), ("none", None)]
    written = samsa.produce("orders", b"\x00\xfe", key="ü", headers=headers, partition=1, timestamp=timestamp)
    assert (written.partition, written.offset, written.timestamp) == (1, 0, timestamp)
    headers = [("tag", b"a"), ("tag", b"\xff"), ("none", None)]
    assert samsa.records("orders") == [Record("orders", 1, 0, timestamp, b"\xc3\xbc", b"\x00\xfe", headers)]


def test_values_can_be_json_text_empty_or_tombstones(samsa):
    document = {"base64": "not binary", "id": 2**63 - 1}
    samsa.produce_many("orders", [document, "tea", b"", NewRecord(None, "k", {"by": "me"})], compression="zstd")
    first, second, third, tombstone = samsa.wait_for_records("orders", 4)
    assert (first.json(), second.text(), third.value) == (document, "tea", b"")
    assert (tombstone.key, tombstone.value, tombstone.headers) == (b"k", None, [("by", b"me")])
    with pytest.raises(ValueError, match="offset 3 of orders-0 is a tombstone"):
        tombstone.json()


def test_consume_reads_a_range(samsa):
    samsa.produce_many("orders", ["a", "b", "c"])
    assert values(samsa.consume("orders", 0, 1, max_records=1)) == [b"b"]
    assert samsa.consume("orders", offset="latest", max_wait=0.01) == []


def test_wait_for_returns_a_matching_record_that_arrives_later(samsa):
    samsa.produce("orders", "tea")

    def is_milk(record):
        if len(samsa.records("orders")) == 1:
            samsa.produce("orders", "milk")
        return record.text() == "milk"

    assert samsa.wait_for("orders", is_milk).offset == 1
    assert samsa.wait_for("orders").offset == 0


def test_a_wait_raises_timeout_error(samsa):
    with pytest.raises(TimeoutError):
        samsa.wait_for("orders", timeout=timedelta(milliseconds=10))


def test_wait_for_shows_the_last_record_if_none_matches(samsa, monkeypatch):
    samsa.produce("orders", "tea")
    # The timeout expires right after the first request.
    monkeypatch.setattr("samsa_kafka._broker.time", SimpleNamespace(monotonic=iter([0, 1e6]).__next__))
    with pytest.raises(SamsaTimeoutError, match=r"none of the 1 records in orders matches.*tea"):
        samsa.wait_for("orders", lambda record: False)


def test_topics_are_created_described_and_deleted(samsa):
    samsa.create_topic("orders", 2, replication_factor=1, configs={"preallocate": False, "retention.ms": 5})
    assert [(each.partition, each.leader, each.isr) for each in samsa.partitions("orders")] == [
        (0, 1, [1]),
        (1, 1, [1]),
    ]
    resource = {"resourceType": 2, "resourceName": "orders", "configurationKeys": ["retention.ms"]}
    assert samsa.request("DescribeConfigs", 4, {"resources": [resource]})["results"][0]["configs"][0]["value"] == "5"
    with pytest.raises(SamsaError) as raised:
        samsa.create_topic("orders")
    assert raised.value.error == "TOPIC_ALREADY_EXISTS"
    samsa.delete_topic("orders")
    assert samsa.topics() == []


def test_transactions_commit_abort_or_write_nothing(samsa):
    group = "billing/ü?"
    with samsa.transaction() as transaction:
        transaction.produce("invoices", "committed")
        transaction.commit_offset(group, "invoices", 0, 1)
    with samsa.transaction(abort=True) as transaction:
        transaction.produce("invoices", "aborted")
    with pytest.raises(KeyError), samsa.transaction() as transaction:
        transaction.produce("invoices", "unsent")
        raise KeyError
    assert values(samsa.wait_for_records("invoices")) == [b"committed"]
    assert values(samsa.consume("invoices", isolation="read_uncommitted")) == [b"committed", b"aborted"]
    assert samsa.wait_for_group(group) == {("invoices", 0): 1}


def test_a_fault_lasts_until_the_end_of_its_block(samsa):
    with samsa.faults.inject(api="CreateTopics", client_id=OWN, topic="orders", error="POLICY_VIOLATION") as fault:
        samsa.create_topic("other")
        with pytest.raises(SamsaError) as raised:
            samsa.create_topic("orders")
        assert (raised.value.error, fault.fired) == ("POLICY_VIOLATION", 1)
    samsa.create_topic("orders")


def test_a_barrier_holds_the_response_to_another_thread(samsa):
    fault = samsa.faults.inject(api="Produce", client_id=OWN, count=1, after=True, barrier=True)
    with ThreadPoolExecutor() as pool:
        try:
            producing = pool.submit(samsa.produce, "orders", "tea")
            fault.wait()
            assert not producing.done()
        finally:
            samsa.faults.clear()
        assert producing.result().offset == 0


@pytest.mark.parametrize(
    "effect", [{"delay": 0.5}, {"disconnect": True}, {"black_hole": True}, {"refuse_writes": "EIO"}]
)
def test_all_effects_are_accepted(samsa, effect):
    assert samsa.faults.inject(topic="orders", optional=True, **effect).fired == 0


def test_a_fault_selects_by_partition_and_position(samsa):
    samsa.create_topic("orders", 2)
    samsa.faults.inject(api="Produce", client_id=OWN, topic="orders", partition=1, nth=2, error="POLICY_VIOLATION")
    for partition in (1, 0, 0):
        samsa.produce("orders", "tea", partition=partition)
    with pytest.raises(SamsaError, match="POLICY_VIOLATION"):
        samsa.produce("orders", "tea", partition=1)
    samsa.produce("orders", "tea", partition=1)


def test_a_fault_that_never_fired_is_reported_once_and_the_reset_happens(samsa):
    selectors = {"group": "g", "transactional_id": "t", "probability": 0.5, "seed": 7}
    samsa.faults.inject(api="Produce", client_id="biling", disconnect=True, **selectors)
    samsa.faults.inject(api="Fetch", has_records=True, after=True, disconnect=True, optional=True)
    samsa.produce("orders", "tea")
    with pytest.raises(AssertionError, match=r"biling.*never fired") as raised:
        samsa.reset()
    assert "Fetch" not in str(raised.value)
    assert samsa.topics() == []


def test_a_callback_runs_while_its_request_is_held_and_its_failure_is_reported(samsa):
    events = []

    def callback():
        events.append(f"held {fault.fired}")
        assert len(events) == 1, "the second call"

    fault = samsa.faults.inject(api="Produce", client_id=OWN, callback=callback)
    for order in ("tea", "milk"):
        samsa.produce("orders", order)
        events.append(order)
    assert events == ["held 1", "tea", "held 2", "milk"]
    with pytest.raises(AssertionError, match="the second call"):
        samsa.faults.verify()


def test_scenarios_act_on_groups_and_producers(samsa):
    samsa.produce_many("orders", ["tea", "milk"])
    with samsa.transaction() as transaction:
        transaction.commit_offset("billing", "orders", 0, 2)
    samsa.redeliver("billing", "orders", 0, 1)
    assert samsa.committed_offsets("billing") == {("orders", 0): 1}
    with pytest.raises(SamsaError, match="cannot expire the members of group billing: it has none"):
        samsa.expire_members("billing", wait=False)
    with pytest.raises(SamsaTimeoutError, match="still Empty"):
        samsa.rebalance("billing", timeout=0)
    with pytest.raises(SamsaError, match="no producer has the transactional ID payments"):
        samsa.fence_producer("payments")


def test_compaction_leaves_the_last_record_of_each_key(samsa):
    samsa.create_topic("prices", 1, configs={"cleanup.policy": "compact"})
    for key, value in [("tea", "1"), ("tea", "2"), ("milk", None)]:
        samsa.produce("prices", key=key, value=value)
    samsa.compact("prices")
    assert [record.offset for record in samsa.records("prices")] == [1, 2]
    samsa.compact("prices", drop_tombstones=True)
    assert [record.offset for record in samsa.records("prices")] == [1]


def test_a_misspelled_fault_is_rejected(samsa):
    with pytest.raises(SamsaError, match="Produce"):
        samsa.faults.inject(api="Prodcue", disconnect=True)


def test_the_clock_advances_by_seconds_or_a_timedelta(samsa):
    before = samsa.clock.now()
    samsa.clock.advance(3600)
    samsa.clock.advance(timedelta(hours=1))
    assert timedelta(hours=2) <= samsa.clock.now() - before < timedelta(hours=3)


def test_the_schema_registry_is_reset(samsa):
    http(f"{samsa.schema_registry_url}/subjects/names-value/versions", {"schema": '"string"'})
    assert http(f"{samsa.schema_registry_url}/subjects") == ["names-value"]
    samsa.reset()
    assert http(f"{samsa.schema_registry_url}/subjects") == []


def test_wait_for_queue_ends_when_the_queue_is_drained(samsa):
    queue = f"{samsa.http_url}/queues/emails"
    http(f"{queue}/settings", {"attempts": 3})
    samsa.produce("emails", "hello")
    [message] = http(f"{queue}/receive?wait=30000", {})["messages"]
    with pytest.raises(SamsaTimeoutError):
        samsa.wait_for_queue("emails", timeout=0.05)
    http(f"{queue}/acknowledge", {"receipts": [message["receipt"]]})
    assert samsa.wait_for_queue("emails").active == 0


def test_brokers_of_a_cluster_stop_and_start(samsa_cluster):
    cluster = samsa_cluster
    assert cluster.bootstrap_servers.split(",") == [node.address for node in cluster.brokers]
    cluster.produce("orders", "tea")
    leader = cluster.leader_of("orders")
    for end in (cluster.kill, cluster.stop):
        end(leader)
        assert not leader.is_running
        with pytest.raises(SamsaError, match="the broker is down"):
            _ = leader.http_url
        assert cluster.leader_of("orders") != leader
        cluster.start(leader.node_id)
    cluster.restart(leader)
    assert leader.is_running
    assert cluster.active_controller() in cluster.brokers
    assert cluster.wait_for("orders").text() == "tea"


def test_an_isolated_leader_is_replaced(samsa_cluster):
    samsa_cluster.produce("orders", "tea")
    leader = samsa_cluster.leader_of("orders")
    samsa_cluster.isolate(leader, from_clients=True)
    assert samsa_cluster.leader_of("orders") != leader
    samsa_cluster.heal(leader)
    samsa_cluster.heal()


def test_a_fault_can_affect_one_node(samsa_cluster):
    first, second, _ = samsa_cluster.brokers
    first.faults.inject(api="DescribeCluster", client_id=OWN, error="CLUSTER_AUTHORIZATION_FAILED")
    assert [samsa_cluster.request("DescribeCluster", 0, node=node)["errorCode"] for node in (first, second)] == [31, 0]
    first.faults.clear()
    assert samsa_cluster.request("DescribeCluster", 0, node=first)["errorCode"] == 0


@pytest.mark.skipif(not hasattr(os, "fork"), reason="needs fork")
@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_a_forked_process_can_use_the_broker(samsa):
    if (child := os.fork()) == 0:
        try:
            samsa.produce("orders", "tea")
        finally:
            os._exit(0)
    os.waitpid(child, 0)
    assert values(samsa.records("orders")) == [b"tea"]


def test_the_context_manager_applies_its_options_and_stops_the_broker(tmp_path):
    init = tmp_path / "init.json"
    init.write_text('{"topics": [{"name": "orders", "records": [{"value": "tea"}]}]}')
    with start_broker(configs={"num.partitions": 2}, init=init, storage="temporary") as broker:
        assert len(broker.partitions("orders")) == 2
        assert values(broker.records("orders")) == [b"tea"]
    with pytest.raises(SamsaError, match=r"not running \(exit code 0\)"):
        broker.topics()
    broker.close()


def test_a_crash_is_reported():
    with start_cluster(1, loses_writes=True) as cluster:
        os.kill(cluster.pid, getattr(signal, "SIGKILL", signal.SIGTERM))
        with pytest.raises(SamsaError, match=r"Samsa (is not running|did not respond)"):
            cluster.topics()


def test_a_failed_start_reports_the_reason():
    with pytest.raises(SamsaError, match=r"(?s)failed to start \(exit code 2\).*num\.partitions"):
        start_broker(configs={"num.partition": 2})


def test_the_executable_is_found_without_the_path_and_can_be_overridden(monkeypatch):
    monkeypatch.setenv("PATH", "")
    assert os.access(find_executable(), os.X_OK)
    monkeypatch.setenv("SAMSA_EXECUTABLE", "missing-samsa")
    with pytest.raises(SamsaError, match="cannot run missing-samsa"):
        start_broker()
