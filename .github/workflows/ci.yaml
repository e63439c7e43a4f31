name: CI
on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
permissions:
  contents: read
jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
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
      - run: sudo --preserve-env env "PATH=$PATH" .ci/run
  desktop:
    strategy:
      fail-fast: false
      matrix:
        runner: [macos-15, windows-2025]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 24 }
      # Some tests connect from a second address, and macOS has only 127.0.0.1. Without it, they are skipped.
      - if: runner.os == 'macOS'
        run: sudo ifconfig lo0 alias 127.0.0.2
      - run: npm test
      - if: ${{ !cancelled() }}
        run: node compat-tests/platforms/on-disk.mjs
  audit:
    uses: ./.github/workflows/audit.yaml
