"""Smoke-tests the installed wheel on any system."""

from importlib.metadata import files

from samsa_kafka import start_broker

assert {"LICENSE", "NOTICE", "samsa.licenses.txt"} <= {file.name for file in files("samsa-kafka")}

with start_broker(timeout=120) as broker:
    broker.produce("orders", "tea")
    assert [record.value for record in broker.records("orders")] == [b"tea"]
print("it works")
