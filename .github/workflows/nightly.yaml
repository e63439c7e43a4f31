# Everything that the gate leaves out. The simulations draw new seeds, and the log has the command that repeats them.
name: Nightly
on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:
permissions:
  contents: read
jobs:
  nightly:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12]
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 20 }
      - uses: actions/setup-java@v5
        with: { distribution: temurin, java-version: 17 }
      - uses: actions/setup-go@v6
        with: { go-version-file: compat-tests/franz-go/go.mod, cache: false }
      - uses: actions/setup-python@v6
        with: { python-version: '3.11' }
      # Some suites install Debian's packages, and run containers.
      - run: sudo --preserve-env env "PATH=$PATH" npm run test:nightly -- --shard ${{ matrix.shard }}/${{ strategy.job-total }}
