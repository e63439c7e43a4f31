# Bitnami's old sample sets only ZooKeeper's address, so the broker advertises its host name.
x-test: { address: 'kafka:9092' }
services:
  kafka:
    image: samsa
    environment:
      KAFKA_CFG_ZOOKEEPER_CONNECT: zookeeper:2181
      ALLOW_PLAINTEXT_LISTENER: 'yes'
    volumes: ['data:/bitnami']
volumes:
  data:
