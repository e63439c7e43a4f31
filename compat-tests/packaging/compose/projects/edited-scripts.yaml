# Confluent's image before 7.4 needed these edits to run without ZooKeeper, as in Airflow, kafka-ui and cp-all-in-one.
x-test: { address: 'broker:29092' }
services:
  broker:
    image: samsa
    environment:
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@broker:29093
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_LISTENERS: >
        PLAINTEXT://broker:29092,
        CONTROLLER://broker:29093
      KAFKA_LOG_DIRS: /tmp/kraft-combined-logs
    command:
      - bash
      - -ec
      - |
        cd /etc/confluent/docker
        sed -i /ZOOKEEPER/d configure
        sed -i /zk-ready/d ensure
        echo "kafka-storage format --ignore-formatted -t $$(kafka-storage random-uuid) -c /etc/kafka/kafka.properties" >> ensure
        ./run
