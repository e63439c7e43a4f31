"""The pytest twin of orders.mjs. With CLIENT_CONFIGS it uses another broker, and otherwise Samsa's fixture."""

import json
import os
from typing import Any

import pytest
from confluent_kafka import Consumer, Producer

TESTS = 20


@pytest.fixture
def configs(request: pytest.FixtureRequest) -> dict[str, Any]:
    if "CLIENT_CONFIGS" in os.environ:
        return dict(json.loads(os.environ["CLIENT_CONFIGS"]))
    samsa = request.getfixturevalue("samsa")
    return {"producer": samsa.producer_config("confluent-kafka"), "consumer": samsa.consumer_config("confluent-kafka")}


@pytest.mark.parametrize("number", range(TESTS))
def test_an_order_arrives(configs: dict[str, Any], number: int) -> None:
    topic = f"orders-{number}"
    producer = Producer(configs["producer"])
    producer.produce(topic, f"tea {number}")
    assert producer.flush(60) == 0

    fetch_wait = {"fetch.wait.max.ms": os.environ["FETCH_WAIT_MS"]}
    own = {"group.id": f"billing-{number}", "auto.offset.reset": "earliest", **fetch_wait}
    consumer = Consumer(configs["consumer"] | own)
    consumer.subscribe([topic])
    order = consumer.poll(60)
    consumer.close()
    assert order is not None
    assert order.value() == f"tea {number}".encode()
