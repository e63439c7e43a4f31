import json
from urllib.error import HTTPError
from urllib.request import ProxyHandler, Request, build_opener

import pytest

ORDER = {"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}]}


def register(samsa):
    body = json.dumps({"schema": json.dumps(ORDER)}).encode()
    request = Request(f"{samsa.schema_registry_url}/subjects/orders-value/versions", body)
    with build_opener(ProxyHandler({})).open(request) as response:
        return json.load(response)["id"]


def test_reads_decode_values_with_their_schema(samsa):
    stored = b"\0" + register(samsa).to_bytes(4, "big") + b"\x0a"
    samsa.produce("orders", stored, key="ada")

    [record] = samsa.records("orders", decode=True)
    assert (record.key, record.json()) == (b"ada", {"id": 5})
    assert samsa.consume("orders", decode=True) == samsa.wait_for_records("orders", decode=True) == [record]
    assert samsa.wait_for("orders", lambda each: each.json()["id"] == 5, decode=True) == record
    assert samsa.records("orders")[0].value == stored


def test_the_registry_can_fail(samsa):
    samsa.faults.inject(api="SchemaRegistry", status=503, count=1)
    with pytest.raises(HTTPError, match="503") as failure:
        register(samsa)
    failure.value.close()
    assert register(samsa) > 0
