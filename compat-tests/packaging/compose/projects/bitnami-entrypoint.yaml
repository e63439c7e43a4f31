# An entrypoint that writes a JAAS file and then calls Bitnami's scripts, as in kafka-go.
x-test: { address: 'localhost:9092' }
services:
  kafka:
    image: samsa
    ports: ['9092:9092']
    environment:
      KAFKA_CFG_LISTENERS: PLAINTEXT://:9092,SASL_PLAINTEXT://:9093
      KAFKA_CFG_ADVERTISED_LISTENERS: PLAINTEXT://localhost:9092,SASL_PLAINTEXT://localhost:9093
      KAFKA_CFG_SASL_ENABLED_MECHANISMS: PLAIN
      KAFKA_OPTS: -Djava.security.auth.login.config=/opt/bitnami/kafka/config/users.conf
    entrypoint:
      - /bin/bash
      - -ec
      - |
        echo 'KafkaServer { org.apache.kafka.common.security.plain.PlainLoginModule required user_a="b"; };' \
          > /opt/bitnami/kafka/config/users.conf
        exec /entrypoint.sh /run.sh
