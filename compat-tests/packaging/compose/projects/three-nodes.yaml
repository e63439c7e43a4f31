# Three voters that have only a broker ID, with a quick health check, as in Mimir.
x-test: { address: 'kafka_1:9092' }
x-cluster: &cluster
  CLUSTER_ID: 4L6g3nShT-eMCtK--X86sw
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka_1:9093,2@kafka_2:9093,3@kafka_3:9093
  KAFKA_LISTENERS: PLAINTEXT://:9092,CONTROLLER://:9093
  KAFKA_DEFAULT_REPLICATION_FACTOR: 2
services:
  kafka_1:
    image: samsa
    healthcheck: &open { test: nc -z localhost 9092 || exit -1 }
    environment: { <<: *cluster, KAFKA_BROKER_ID: 1, KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://kafka_1:9092' }
  kafka_2:
    image: samsa
    healthcheck: *open
    environment: { <<: *cluster, KAFKA_BROKER_ID: 2, KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://kafka_2:9092' }
  kafka_3:
    image: samsa
    healthcheck: *open
    environment: { <<: *cluster, KAFKA_BROKER_ID: 3, KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://kafka_3:9092' }
