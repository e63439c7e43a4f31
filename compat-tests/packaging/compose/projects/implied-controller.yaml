# Debezium's image adds the controller listener itself, which dd-trace-js relied on. Samsa says what to add.
x-test: { refusal: 'Add CONTROLLER://:9093' }
services:
  kafka:
    image: samsa
    environment:
      NODE_ID: 1
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka:9093
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://127.0.0.1:9092
