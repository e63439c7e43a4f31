# Users cannot audit the libraries that are bundled into the package, so this workflow does it daily, for main and for the latest release.
name: Audit
on:
  schedule:
    - cron: '43 4 * * *'
  workflow_dispatch:
  workflow_call:
permissions:
  contents: read
jobs:
  audit:
    name: Known vulnerabilities
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v5
        with: { fetch-depth: 0 }
      - uses: actions/setup-node@v5
        with: { node-version: 26 }
      - name: Audit what Samsa ships
        run: node scripts/run.mjs scripts/release/audit.mjs
      # A new Node release must not fail the checks of a commit, which also call this workflow.
      - name: Check the Node version in the executables
        if: ${{ !cancelled() && github.event_name == 'schedule' }}
        run: node scripts/release/audit-node.mjs
      - name: Report on the development tools
        continue-on-error: ${{ github.event_name != 'schedule' }}
        run: npm audit --audit-level=moderate
      - name: Audit the latest release
        if: ${{ !cancelled() && github.event_name == 'schedule' }}
        run: |
          tag=$(git tag --list 'v*' --sort=-version:refname | head -n 1)
          if [ -n "$tag" ]; then
            git checkout --quiet "$tag"
            node scripts/run.mjs scripts/release/audit.mjs
            node scripts/release/audit-node.mjs
          fi
