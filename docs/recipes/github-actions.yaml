name: Test
on: [push]
jobs:
  test:
    runs-on: ubuntu-latest
    services:
      kafka:
        # Where you have pushed the image.
        image: ghcr.io/${{ github.repository_owner }}/samsa:latest
        ports: ['127.0.0.1:9092:9092', '127.0.0.1:8082:8082']
        # The steps begin when the image's health check passes.
        options: --health-interval 1s
    env:
      KAFKA_BOOTSTRAP_SERVERS: localhost:9092
    steps:
      - uses: actions/checkout@v5
      - name: Add test data
        run: curl --fail localhost:8082/produce --json '{"topic":"orders","value":"tea"}'
      - run: make test
