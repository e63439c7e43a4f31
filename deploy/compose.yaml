# Brokers under Docker Compose.
#   docker compose -f deploy/compose.yaml up broker         Kafka on localhost:9092, HTTP on http://localhost:8082
#   docker compose -f deploy/compose.yaml up with-logins    Kafka on localhost:9094, HTTP on http://localhost:8084
services:
  broker:
    build: &samsa
      context: ..
      dockerfile: deploy/Dockerfile
    ports: ['127.0.0.1:9092:9092', '127.0.0.1:8082:8082']
    environment:
      # Other containers connect to broker:19092, programs on the host to localhost:9092.
      KAFKA_LISTENERS: CONTAINERS://:19092,HOST://:9092
      KAFKA_ADVERTISED_LISTENERS: CONTAINERS://broker:19092,HOST://localhost:9092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTAINERS:PLAINTEXT,HOST:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: CONTAINERS
      SAMSA_HTTP_LISTENERS: http://0.0.0.0:8082
    volumes: ['broker:/var/lib/samsa']
    healthcheck: &ready
      test: [CMD, samsa-ready]
      interval: 5s
      start_period: 30s
    stop_grace_period: 330s

  # Clients log in: security.protocol=SASL_PLAINTEXT, sasl.mechanism=PLAIN, and `curl -u alice:alice-secret` over HTTP.
  with-logins:
    build: *samsa
    ports: ['127.0.0.1:9094:9094', '127.0.0.1:8084:8082']
    environment:
      KAFKA_LISTENERS: CONTAINERS://:19094,HOST://:9094
      KAFKA_ADVERTISED_LISTENERS: CONTAINERS://with-logins:19094,HOST://localhost:9094
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTAINERS:SASL_PLAINTEXT,HOST:SASL_PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: CONTAINERS
      KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL: PLAIN
      KAFKA_SASL_ENABLED_MECHANISMS: PLAIN
      KAFKA_LISTENER_NAME_CONTAINERS_PLAIN_SASL_JAAS_CONFIG: &users
        org.apache.kafka.common.security.plain.PlainLoginModule required
        username="admin" password="admin-secret" user_admin="admin-secret" user_alice="alice-secret";
      KAFKA_LISTENER_NAME_HOST_PLAIN_SASL_JAAS_CONFIG: *users
      SAMSA_HTTP_LISTENERS: http://0.0.0.0:8082
    volumes: ['with-logins:/var/lib/samsa']
    healthcheck: *ready
    stop_grace_period: 330s

volumes:
  broker:
  with-logins:
