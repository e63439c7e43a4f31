# For a tag vX.Y.Z: tests, builds all artefacts, and attaches them to a draft of a release. A person publishes it (CONTRIBUTING.md).
# Started by hand, it is a rehearsal, which builds and checks the same files, and publishes nothing.
name: Release
on:
  push:
    tags: ['v*']
  workflow_dispatch:
    inputs:
      version: { description: 'The version to rehearse, as X.Y.Z', type: string, required: true }
permissions:
  contents: read
jobs:
  version:
    name: Check the version
    runs-on: ubuntu-24.04
    outputs:
      builds: ${{ steps.targets.outputs.builds }}
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 26 }
      - uses: ./.github/actions/rehearse
        with: { version: '${{ inputs.version }}' }
      - run: node scripts/release/version.mjs check "$TAG" "$GITHUB_REPOSITORY"
        env:
          TAG: ${{ inputs.version && format('v{0}', inputs.version) || github.ref_name }}
      - name: List the targets that package.json does not omit
        id: targets
        run: |
          builds=$(node scripts/release/version.mjs builds)
          echo "builds=$builds" >> "$GITHUB_OUTPUT"

  ci:
    needs: version
    uses: ./.github/workflows/ci.yaml
    with: { version: '${{ inputs.version }}' }

  node:
    name: Check the Node version in the executables
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 26 }
      - run: node scripts/release/audit-node.mjs

  # No other job needs this one, so it cannot block or delay the release.
  platforms:
    needs: version
    uses: ./.github/workflows/platforms.yaml

  package:
    name: Build the npm package, the chart and the site
    needs: version
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 26 }
      - uses: ./.github/actions/rehearse
        with: { version: '${{ inputs.version }}' }
      - uses: azure/setup-helm@v5
        with: { version: v4.2.0 }
      - run: npm run release -- package chart
      - run: npm publish ./release/samsa-kafka-*.tgz --dry-run
      - run: npm run docs:build
      - uses: actions/upload-artifact@v7
        with: { name: package, path: release/samsa* }

  # Each single file and its wheel are built and tested on their own system. macOS signs its file there.
  build:
    name: Build ${{ matrix.file }}
    needs: [version, package]
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        include: ${{ fromJSON(needs.version.outputs.builds) }}
    runs-on: ${{ matrix.runner }}
    defaults:
      run: { shell: bash }
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 26 }
      - uses: ./.github/actions/rehearse
        with: { version: '${{ inputs.version }}' }
      - uses: actions/setup-python@v6
        with: { python-version: '3.15' }
      - if: contains(matrix.parts, 'image')
        run: sudo apt-get update && sudo apt-get install --yes buildah
      - run: npm run release -- ${{ matrix.parts }}
      - name: Test the executable
        run: node scripts/release/try.mjs release/${{ matrix.file }}
      - uses: actions/download-artifact@v8
        with: { name: package, path: .cache/package }
      - name: Test the installed npm package
        run: node scripts/release/try-package.mjs .cache/package/samsa-kafka-*.tgz
      - name: Test the installed wheel
        run: python -m pip install release/*.whl && python scripts/release/try-wheel.py
      - name: Run the Python tests, which block only where they have passed before
        continue-on-error: ${{ matrix.file != 'samsa-linux-x64' }}
        timeout-minutes: 15
        run: |
          python -m pip install -r compat-tests/packaging/python/requirements.txt -r compat-tests/clients/librdkafka/requirements.txt
          python -m pytest -o samsa_timeout=120 integrations/python/tests/test_broker.py integrations/python/tests/test_plugin.py
      - uses: actions/upload-artifact@v7
        with: { name: '${{ matrix.file }}', path: release/samsa* }

  # The jar pins the checksums of all single files, so it is built after them.
  jvm:
    name: Build the jar
    needs: build
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 26 }
      - uses: ./.github/actions/rehearse
        with: { version: '${{ inputs.version }}' }
      - uses: ./.github/actions/setup-java
      - uses: actions/download-artifact@v8
        with: { path: release, merge-multiple: true }
      - uses: actions/setup-python@v6
        with: { python-version: '3.15' }
      - run: npm run release -- jvm python-any
      - uses: actions/upload-artifact@v7
        with:
          name: samsa-junit
          path: |
            release/samsa-junit-*
            release/*-any.whl

  draft:
    name: Draft the release
    if: github.event_name == 'push'
    needs: [ci, node, build, jvm]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
      id-token: write
      attestations: write
    steps:
      - uses: actions/checkout@v5
      - uses: actions/download-artifact@v8
        with: { path: release, merge-multiple: true }
      - run: cd release && sha256sum samsa* > SHA256SUMS
      # Signed provenance: which commit and workflow built each file. Users check it with `gh attestation verify`.
      - uses: actions/attest-build-provenance@v3
        with: { subject-checksums: release/SHA256SUMS }
      - run: |
          awk '/^## /{ sections++; next } sections == 1' CHANGELOG.md |
            sed "s|](docs/|]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/docs/|g" > notes.md
      - run: gh release create "$GITHUB_REF_NAME" --draft --notes-file notes.md release/*
        env: { GH_TOKEN: '${{ github.token }}' }
