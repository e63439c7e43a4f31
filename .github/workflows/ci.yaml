name: CI
on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
permissions:
  contents: read
jobs:
  gate:
    name: Gate on Linux
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/setup-suites
      # Some suites install system packages, mount disks and run containers.
      - run: sudo --preserve-env env "PATH=$PATH" .ci/run
  oldest-node:
    name: Tests on Node 20
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 20 }
      - run: npm test
      - run: npm run test:compat -- embedded
  desktop:
    name: Tests on ${{ matrix.runner }}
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
      - name: Run a broker on the real disk
        if: ${{ !cancelled() }}
        run: node scripts/run.mjs compat-tests/packaging/platforms/on-disk.ts
  audit:
    uses: ./.github/workflows/audit.yaml
