# A start script that keeps the cluster ID in a file of the data volume, as in DataHub.
x-test: { address: 'broker:29092' }
services:
  broker:
    image: samsa
    environment:
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: controller, broker
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@broker:39092
      KAFKA_LISTENERS: BROKER://broker:29092,CONTROLLER://broker:39092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,BROKER:PLAINTEXT
    command:
      - /bin/bash
      - -ec
      - |
        cd /var/lib/kafka/data
        [ -s clusterID ] || /bin/kafka-storage random-uuid > clusterID
        CLUSTER_ID=$$(cat clusterID) /etc/confluent/docker/run
    healthcheck:
      test: kafka-cluster cluster-id --bootstrap-server broker:29092 | grep -Ff /var/lib/kafka/data/clusterID
    volumes: ['data:/var/lib/kafka/data/']
volumes:
  data:
