"""Smoke-tests the installed wheel on any system."""

from samsa_kafka import start_broker

with start_broker(timeout=120) as broker:
    broker.produce("orders", "tea")
    assert [record.value for record in broker.records("orders")] == [b"tea"]
print("it works")
