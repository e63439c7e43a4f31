name: CI
on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      version: { description: The version to rehearse, type: string }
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
      - uses: ./.github/actions/rehearse
        with: { version: '${{ inputs.version }}' }
      # Some suites install system packages, mount disks and run containers.
      - run: sudo --preserve-env env "PATH=$PATH" .ci/run
  shipped-node:
    name: Tests on the Node inside the executables
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 26 }
      - run: node scripts/shipped-node.mjs
      - run: node scripts/shipped-node.mjs --slow
  audit:
    uses: ./.github/workflows/audit.yaml
