# CI always runs the same seeds. This workflow draws new ones, and its log has the command that repeats them.
name: Simulation
on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:
permissions:
  contents: read
jobs:
  simulate:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        include:
          - { simulation: cluster, seeds: 5000 }
          - { simulation: tiered, seeds: 1000 }
          - { simulation: queues, seeds: 1000 }
          - { simulation: balancing, seeds: 250 }
          - { simulation: transactions, seeds: 1000 }
          - { simulation: topics, seeds: 1000 }
          - { simulation: producers, seeds: 1000 }
          - { simulation: quorum, seeds: 1000 }
          - { simulation: raft, seeds: 20000 }
          - { simulation: planted, seeds: 250 }
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 20 }
      - run: npm run test:simulation -- ${{ matrix.simulation }} --seeds ${{ matrix.seeds }}
