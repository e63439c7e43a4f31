# Bitnami's variables for users, as in Jaeger. The health check authenticates.
x-test: { address: '127.0.0.1:9092' }
services:
  kafka:
    image: samsa
    user: '0:0'
    ports: ['9092:9092']
    environment:
      KAFKA_CFG_NODE_ID: 0
      KAFKA_CFG_CONTROLLER_QUORUM_VOTERS: 0@localhost:9093
      KAFKA_CFG_LISTENERS: PLAINTEXT://:9092,CONTROLLER://:9093,SASL_PLAINTEXT://:9095
      KAFKA_CFG_ADVERTISED_LISTENERS: PLAINTEXT://127.0.0.1:9092,SASL_PLAINTEXT://127.0.0.1:9095
      KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT
      KAFKA_CFG_SASL_ENABLED_MECHANISMS: PLAIN
      KAFKA_CLIENT_USERS: alice,bob
      KAFKA_CLIENT_PASSWORDS: alice-secret,bob-secret
    healthcheck:
      timeout: 60s
      test: |
        list() {
          printf '%s\n' security.protocol=SASL_PLAINTEXT sasl.mechanism=PLAIN \
            "sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username=\"bob\" password=\"$$1\";" > /tmp/client
          kafka-topics.sh --list --bootstrap-server localhost:9095 --command-config /tmp/client
        }
        list bob-secret && ! list alice-secret
    volumes: ['data:/bitnami']
volumes:
  data:
