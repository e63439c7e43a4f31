"""
An application that knows nothing of a registry. GENERATED is the directory with protoc's output.

ADDRESS GENERATED write TOPIC: writes three failed orders.
ADDRESS GENERATED check TOPIC OFFSET: the record there must be the second order, paid, and otherwise unchanged.
"""
import sys

from confluent_kafka import Consumer, Producer, TopicPartition

address, generated, action, topic, *rest = sys.argv[1:]
sys.path.insert(0, generated)
from shop.money_pb2 import Money  # noqa: E402
from shop.order_pb2 import Order, OrderKey  # noqa: E402


def order_of(number, state):
    order = Order(order_id=f"ord_{number}", customer_id=2**53 + number, state=state, attempts=0, card_token=b"\n\x00\xff")
    order.items.add(sku="Käse", price=Money(currency="EUR", cents=-1250))
    order.fees["delivery"].cents = 490
    order.placed_at.FromNanoseconds(1_800_000_000_123_456_789)
    order.hold.FromMilliseconds(1500)
    order.note.value = ""
    order.labels.update({"gift": True, "weights": [1.5, None]})
    order.refund.Pack(Money(currency="EUR", cents=number))
    return order


if action == "write":
    producer = Producer({"bootstrap.servers": address})
    for number in range(3):
        key = OrderKey(order_id=f"ord_{number}")
        producer.produce(topic, order_of(number, Order.FAILED).SerializeToString(), key.SerializeToString(), partition=0)
    assert producer.flush(30) == 0
else:
    consumer = Consumer({"bootstrap.servers": address, "group.id": "orders", "enable.auto.commit": False})
    consumer.assign([TopicPartition(topic, 0, int(rest[0]))])
    record = consumer.poll(30)
    assert record is not None and record.error() is None, record and record.error()
    assert OrderKey.FromString(record.key()) == OrderKey(order_id="ord_1"), record.key()
    assert Order.FromString(record.value()) == order_of(1, Order.PAID), Order.FromString(record.value())
    consumer.close()
