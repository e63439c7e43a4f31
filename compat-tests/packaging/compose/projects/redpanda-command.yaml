# Samsa does not emulate Redpanda's command. The suite also runs the replacement from the guide.
x-test: { refusal: 'docs/getting-started/coming-from/redpanda.md' }
services:
  redpanda:
    image: samsa
    command: [redpanda, start, --kafka-addr, 'internal://0.0.0.0:9092', --mode, dev-container]
