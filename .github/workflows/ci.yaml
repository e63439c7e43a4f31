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
  affected:
    name: Tests that the change can break
    if: github.event_name == 'pull_request'
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4]
    steps:
      - uses: actions/checkout@v5
        with: { fetch-depth: 0 }
      - uses: ./.github/actions/setup-suites
      # Helm, SeaweedFS and docker-compose come from conda-forge.
      - uses: mamba-org/setup-micromamba@v3
        with: { init-shell: none }
      - run: sudo --preserve-env env "PATH=$PATH" npm run test:affected -- ${{ github.event.pull_request.base.sha }} --shard ${{ matrix.shard }}/${{ strategy.job-total }}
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
