"""librdkafka, which says who it is: one record there and back by each mechanism, and a wrong password."""

import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).parents[2] / "harness" / "python"))

from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition

import compat
from compat import fresh

address, *logins = sys.argv[1:]


def settings(mechanism, user, password):
    return {
        "bootstrap.servers": address,
        "security.protocol": "SASL_PLAINTEXT",
        "sasl.mechanism": mechanism,
        "sasl.username": user,
        "sasl.password": password,
    }


def there_and_back(mechanism, user, password):
    own = settings(mechanism, user, password)
    topic = fresh("rdkafka-sasl")
    producer = Producer(own)
    producer.produce(topic, b"one")
    assert producer.flush(20) == 0
    consumer = Consumer({**own, "group.id": topic, "enable.auto.commit": False})
    consumer.assign([TopicPartition(topic, 0, 0)])
    message = consumer.poll(20)
    assert message is not None and message.value() == b"one", message and message.error()
    consumer.close()


def refused(mechanism, user):
    errors = []
    producer = Producer({**settings(mechanism, user, "wrong"), "error_cb": lambda error: errors.append(error.code())})
    compat.until("a refusal", lambda: producer.poll(0.05) is not None and KafkaError._AUTHENTICATION in errors)


for login in logins:
    mechanism, user, password = login.split(":")
    there_and_back(mechanism, user, password)
    refused(mechanism, user)
