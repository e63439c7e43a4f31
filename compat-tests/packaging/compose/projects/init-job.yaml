# A job that waits for the broker and then prepares topics with Confluent's tools, as in kafka-ui. The broker's
# variables are from the time of ZooKeeper, as in NestJS.
x-test:
  address: kafka:29092
  jobs: { init: 'Topic: orders\tTopicId: \S+\tPartitionCount: 4\tReplicationFactor: 1\tConfigs: .*retention.ms=60000[^]*\ntea\n' }
services:
  kafka:
    image: samsa
    environment:
      KAFKA_BROKER_ID: 1
      KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:29092,PLAINTEXT_HOST://localhost:9092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT
  init:
    image: samsa
    entrypoint: [/bin/sh, -ec]
    command:
      - |
        cub kafka-ready -b kafka:29092 1 60
        kafka-topics --bootstrap-server kafka:29092 --create --if-not-exists --topic orders --partitions 2
        kafka-topics --bootstrap-server kafka:29092 --alter --topic orders --partitions 4
        kafka-configs --bootstrap-server kafka:29092 --alter --topic orders --add-config retention.ms=60000
        echo tea | kafka-console-producer --broker-list kafka:29092 --topic orders
        kafka-topics --bootstrap-server kafka:29092 --describe --topic orders
        samsa consume orders -e -b kafka:29092
