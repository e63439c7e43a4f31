# The full tests on platforms where they have never passed. A failure is reported, but blocks nothing (ADR 0246).
# Once a platform passes reliably, move it to ci.yaml.
name: Other platforms
on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
permissions:
  contents: read
jobs:
  tests:
    name: Tests on ${{ matrix.runner }}
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04-arm, macos-15, windows-2025]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    continue-on-error: true
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 26 }
      # Some tests connect from a second address, and macOS has only 127.0.0.1. Without it, they are skipped.
      - if: runner.os == 'macOS'
        run: sudo ifconfig lo0 alias 127.0.0.2
      - run: npm test
      - if: ${{ !cancelled() }}
        run: npm run test:slow
      - name: Run a broker on the real disk
        if: ${{ !cancelled() }}
        run: node scripts/run.mjs compat-tests/packaging/platforms/on-disk.ts
