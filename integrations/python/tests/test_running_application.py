"""An application starts once, and its consumer stays connected while each test resets the broker."""

import asyncio
import threading
import time
from contextlib import closing, contextmanager

import aiokafka
import confluent_kafka
import kafka
import pytest

from samsa_kafka import start_broker, start_cluster

# A reset waits for the next heartbeat. This interval is short, but long enough for a test to finish in between.
HEARTBEAT_MS = 1500
TIMEOUT_S = 60
CONFIGS = {f"group.{kind}.heartbeat.interval.ms": 1000 for kind in ("consumer", "consumer.min", "share", "share.min")}


def confluent(servers, reset, handle, stop, configs=None, partition=None):
    common = {"bootstrap.servers": servers, "group.id": "billing", "auto.offset.reset": reset}
    configs = configs or {"heartbeat.interval.ms": HEARTBEAT_MS}
    consumer = confluent_kafka.Consumer({**common, "auto.commit.interval.ms": 100, **configs})
    if partition is None:
        consumer.subscribe(["orders"])
    else:
        consumer.assign([confluent_kafka.TopicPartition("orders", partition)])
    while not stop.is_set():
        if (message := consumer.poll(0.1)) is not None:
            handle(str(message.error()).encode() if message.error() else message.value())
    consumer.close()


def confluent_cooperative(*arguments):
    confluent(
        *arguments, {"heartbeat.interval.ms": HEARTBEAT_MS, "partition.assignment.strategy": "cooperative-sticky"}
    )


def confluent_kip_848(*arguments):
    confluent(*arguments, {"group.protocol": "consumer"})


def confluent_assigned(*arguments):
    confluent(*arguments, partition=0)


def confluent_share(servers, _reset, handle, stop):
    with confluent_kafka.ShareConsumer({"bootstrap.servers": servers, "group.id": "billing"}) as consumer:
        consumer.subscribe(["orders"])
        while not stop.is_set():
            for message in consumer.poll(0.1):
                handle(str(message.error()).encode() if message.error() else message.value())


def options(servers, reset):
    intervals = {"heartbeat_interval_ms": HEARTBEAT_MS, "auto_commit_interval_ms": 100}
    return {"bootstrap_servers": servers, "group_id": "billing", "auto_offset_reset": reset, **intervals}


def kafka_python(servers, reset, handle, stop):
    consumer = kafka.KafkaConsumer("orders", **options(servers, reset))
    # Load the metadata first, or the client joins twice and may hang.
    consumer.topics()
    while not stop.is_set():
        for records in consumer.poll(100).values():
            for record in records:
                handle(record.value)
    consumer.close()


def aio(servers, reset, handle, stop):
    async def run():
        async with aiokafka.AIOKafkaConsumer("orders", **options(servers, reset)) as consumer:
            while not stop.is_set():
                for records in (await consumer.getmany(timeout_ms=100)).values():
                    for record in records:
                        handle(record.value)

    asyncio.run(run())


@contextmanager
def running(application, broker, reset, handle):
    stop = threading.Event()
    thread = threading.Thread(target=application, args=(broker.bootstrap_servers, reset, handle, stop))
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()


def wait_until(condition):
    deadline = time.monotonic() + TIMEOUT_S
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.01)


@pytest.fixture(scope="module", params=[start_broker, start_cluster])
def broker(request):
    with request.param(configs=CONFIGS, timeout=TIMEOUT_S) as started:
        yield started


@pytest.mark.parametrize(
    "application", [confluent, confluent_cooperative, confluent_kip_848, confluent_assigned, kafka_python, aio]
)
@pytest.mark.parametrize("reset", ["earliest", "latest"])
def test_a_connected_consumer_receives_each_record_once_and_in_order(broker, application, reset):
    broker.reset()
    broker.produce("orders", "first")
    with broker.transaction() as transaction:
        transaction.commit_offset("billing", "orders", 0, 0)
    received = []
    with running(application, broker, reset, received.append):
        broker.wait_for_group("billing")
        wait_until(lambda: received)
        # The next log is longer than the consumer's position, then shorter, then empty.
        for test, count in enumerate([3, 2, 0, 2]):
            broker.reset()
            received.clear()
            orders = [f"order {number} of test {test}".encode() for number in range(count)]
            if orders:
                broker.produce_many("orders", orders)
                wait_until(lambda last=orders[-1]: last in received)
                # librdkafka commits an assigned partition only beyond the offset that it committed last.
                if application is not confluent_assigned:
                    assert broker.wait_for_group("billing") == {("orders", 0): count}
            assert received == orders
            broker.assert_no_findings()


def test_a_connected_share_consumer_receives_each_record_once(broker):
    broker.reset()
    broker.produce("orders", "first")
    received = []
    with running(confluent_share, broker, None, received.append):
        wait_until(lambda: broker.trace(api="ShareFetch"))
        for test, count in enumerate([3, 2, 0, 2]):
            broker.reset()
            received.clear()
            orders = [f"order {number} of test {test}".encode() for number in range(count)]
            if orders:
                broker.produce_many("orders", orders)
                wait_until(lambda last=orders[-1]: last in received)
            assert received == orders
            broker.assert_no_findings()


@pytest.mark.parametrize("application", [confluent, kafka_python, aio])
def test_a_connected_consumer_outlives_a_test_that_killed_its_brokers(samsa_cluster, application):
    cluster = samsa_cluster
    cluster.produce("orders", "first")
    received = []
    with running(application, cluster, "earliest", received.append):
        cluster.wait_for_group("billing")
        # The consumer sees a higher leader epoch than the next topic will have, and then loses its coordinator.
        leader = cluster.leader_of("orders")
        cluster.restart(leader)
        cluster.produce("orders", "second")
        cluster.wait_for_group("billing")
        cluster.kill(cluster.leader_of("__consumer_offsets"))

        cluster.reset()
        received.clear()
        cluster.produce_many("orders", ["a", "b", "c"])
        assert cluster.wait_for_group("billing") == {("orders", 0): 3}
        wait_until(lambda: b"c" in received)
        assert received == [b"a", b"b", b"c"]


def test_a_consumer_that_is_no_longer_polled_leaves_no_trace(samsa):
    samsa.produce("orders", "tea")
    configs = {"group.id": "billing", "auto.offset.reset": "earliest", "heartbeat.interval.ms": HEARTBEAT_MS}
    leaked = confluent_kafka.Consumer({"bootstrap.servers": samsa.bootstrap_servers, **configs})
    leaked.subscribe(["orders"])
    assert leaked.poll().value() == b"tea"

    samsa.reset()
    assert samsa.topics() == []
    assert samsa.committed_offsets("billing") == {}
    leaked.close()


@pytest.mark.parametrize("stores_when_done", [False, True])
def test_wait_for_group_covers_the_handler_only_if_offsets_are_stored_after_it(samsa, stores_when_done):
    samsa.produce("orders", "tea")
    configs = {"group.id": "billing", "auto.offset.reset": "earliest", "auto.commit.interval.ms": 10}
    configs |= {"bootstrap.servers": samsa.bootstrap_servers, "enable.auto.offset.store": not stores_when_done}
    consumer = confluent_kafka.Consumer(configs)
    consumer.subscribe(["orders"])
    message = consumer.poll()
    # The handler would be running now.
    if stores_when_done:
        with pytest.raises(TimeoutError, match="nothing is committed"):
            samsa.wait_for_group("billing", timeout=0.2)
        consumer.store_offsets(message)
    assert samsa.wait_for_group("billing") == {("orders", 0): 1}
    consumer.close()


def test_a_second_record_shows_that_the_first_was_handled_although_it_was_committed_early(samsa):
    handled = []
    may_finish = threading.Event()

    def handle(value):
        may_finish.wait()
        handled.append(value)

    samsa.produce("orders", "free")
    with running(confluent, samsa, "earliest", handle):
        try:
            samsa.wait_for_group("billing")
            assert handled == []
            samsa.produce("orders", "marker")
        finally:
            may_finish.set()
        wait_until(lambda: b"marker" in handled)
        assert handled == [b"free", b"marker"]


def test_the_handed_out_config_suits_each_client(samsa):
    samsa.produce("orders", "tea")
    earliest = {"auto.offset.reset": "earliest"}
    for protocol in ["classic", "consumer"]:
        own = {"group.id": protocol, "group.protocol": protocol, **earliest}
        config = samsa.consumer_config("confluent-kafka", own)
        assert ("heartbeat.interval.ms" in config) == (protocol == "classic")
        with closing(confluent_kafka.Consumer(config)) as consumer:
            consumer.subscribe(["orders"])
            assert consumer.poll(TIMEOUT_S).value() == b"tea"

    config = samsa.consumer_config("kafka-python", group_id="sync", auto_offset_reset="earliest", retry_backoff_ms=7)
    assert config["retry_backoff_ms"] == 7
    with closing(kafka.KafkaConsumer("orders", **config)) as consumer:
        assert next(consumer).value == b"tea"
    with closing(kafka.KafkaProducer(**samsa.producer_config("kafka-python"))) as producer:
        assert producer.send("invoices", b"3").get(TIMEOUT_S).offset == 0

    async def use_aiokafka():
        config = samsa.consumer_config("aiokafka", group_id="async", auto_offset_reset="earliest")
        async with aiokafka.AIOKafkaConsumer("orders", **config) as consumer:
            assert (await consumer.getone()).value == b"tea"
        async with aiokafka.AIOKafkaProducer(**samsa.producer_config("aiokafka")) as producer:
            assert (await producer.send_and_wait("invoices", b"4")).offset == 1

    asyncio.run(use_aiokafka())
