"""librdkafka gets a token from the identity provider and writes a record. With an expired token it is refused."""

import pathlib
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).parents[2] / "harness" / "python"))

from confluent_kafka import KafkaError, Producer

import compat

address, token_url, expired = sys.argv[1:]
common = {"bootstrap.servers": address, "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "OAUTHBEARER"}


def writes():
    login = {"method": "oidc", "client.id": "alice", "client.secret": "alice-secret", "token.endpoint.url": token_url}
    producer = Producer({**common, **{f"sasl.oauthbearer.{key}": value for key, value in login.items()}})
    failures = []
    producer.produce("oauth", b"one", on_delivery=lambda failure, _: failures.append(failure))
    assert producer.flush(30) == 0 and failures == [None], failures


def is_refused():
    errors = []
    producer = Producer(
        {**common, "oauth_cb": lambda _: (expired, time.time() + 3600), "error_cb": lambda error: errors.append(error.code())}
    )
    compat.until("a refusal", lambda: producer.poll(0.05) is not None and KafkaError._AUTHENTICATION in errors)


writes()
is_refused()
