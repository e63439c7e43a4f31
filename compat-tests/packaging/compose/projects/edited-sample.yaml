# A start command that edits Confluent's sample configuration.
x-test: { address: 'kafka:9092' }
services:
  kafka:
    image: samsa
    command:
      - bash
      - -ec
      - |
        file=/etc/kafka/kraft/server.properties
        sed -i 's|^advertised.listeners=.*|advertised.listeners=PLAINTEXT://kafka:9092|' $$file
        kafka-storage format --ignore-formatted -t 4L6g3nShT-eMCtK--X86sw -c $$file
        exec kafka-server-start $$file
