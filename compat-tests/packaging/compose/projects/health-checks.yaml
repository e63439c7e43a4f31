# Health checks that need a shell, as in Sentry, the OpenTelemetry demo, Mimir, zio-kafka and many others. All must pass.
x-test: { address: 'kafka:9092' }
services:
  kafka:
    image: samsa
    environment:
      KAFKA_LISTENERS: PLAINTEXT://:9092,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:9092
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka:9093
      KAFKA_HEAP_OPTS: -Xmx400m
    healthcheck:
      timeout: 60s
      test: |
        set -e
        (nc -z localhost 9092 && nc -vz -w 2 kafka 9093) || exit -1
        if nc -z localhost 9; then exit 1; fi
        bash -c 'echo > /dev/tcp/localhost/9092'
        /usr/bin/kafka-topics --bootstrap-server :9092 --list
        /opt/kafka/bin/kafka-broker-api-versions.sh --bootstrap-server localhost:9092 | grep -q 'id: 1'
        /opt/bitnami/kafka/bin/kafka-cluster.sh cluster-id --bootstrap-server localhost:9092
        kafka-metadata-quorum --bootstrap-server localhost:9092 describe --status | awk '/LeaderId/ { print $$2 }' | grep -x 1
