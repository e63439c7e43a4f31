# A single broker that has pinned the ID that ZooKeeper-based Kafka generated.
x-test: { address: 'kafka:9092' }
services:
  kafka:
    image: samsa
    environment:
      KAFKA_BROKER_ID: 1001
      KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:9092
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
