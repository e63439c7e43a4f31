"""The Python module uses another start script and log message with KRaft. Runs with the recipe's dependencies."""

from kafka import KafkaProducer
from testcontainers.community.kafka import KafkaContainer

with KafkaContainer("samsa-testcontainers:8.0.0").with_kraft().with_env("KAFKA_CREATE_TOPICS", "orders:3:1") as kafka:
    producer = KafkaProducer(bootstrap_servers=kafka.get_bootstrap_server())
    print(sorted(producer.partitions_for("orders")))
    producer.close()
