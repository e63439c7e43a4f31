# For a tag vX.Y.Z: tests, builds all artefacts, and attaches them to a draft of a release. A person publishes it (CONTRIBUTING.md).
name: Release
on:
  push:
    tags: ['v*']
permissions:
  contents: read
jobs:
  version:
    name: Check the version
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 24 }
      - run: node scripts/release/version.mjs check "$GITHUB_REF_NAME" "$GITHUB_REPOSITORY"

  ci:
    needs: version
    uses: ./.github/workflows/ci.yaml

  # Each single file and its wheel are built and tested on their own system. macOS signs its file there.
  build:
    name: Build ${{ matrix.file }}
    needs: version
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        include:
          - { runner: ubuntu-24.04, file: samsa-linux-x64, parts: package chart image python-linux-x64 }
          - { runner: ubuntu-24.04-arm, file: samsa-linux-arm64, parts: image python-linux-arm64 }
          - { runner: macos-15, file: samsa-macos-arm64, parts: python-macos-arm64 }
          - { runner: windows-2025, file: samsa-windows-x64.exe, parts: python-windows-x64 }
    runs-on: ${{ matrix.runner }}
    defaults:
      run: { shell: bash }
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 24 }
      - uses: actions/setup-python@v6
        with: { python-version: '3.13' }
      - if: contains(matrix.parts, 'chart')
        uses: azure/setup-helm@v4
        with: { version: v4.2.0 }
      - if: contains(matrix.parts, 'image')
        run: sudo apt-get update && sudo apt-get install --yes buildah
      - run: npm run release -- ${{ matrix.parts }}
      - name: Test the executable
        run: node scripts/release/try.mjs release/${{ matrix.file }}
      - name: Test the wheel
        run: |
          python -m pip install release/*.whl -r compat-tests/packaging/python/requirements.txt -r compat-tests/clients/librdkafka/requirements.txt
          python -m pytest -o samsa_timeout=120 integrations/python/tests/test_broker.py integrations/python/tests/test_plugin.py
      - uses: actions/upload-artifact@v4
        with: { name: '${{ matrix.file }}', path: release/samsa* }

  # The jar pins the checksums of all single files, so it is built after them.
  jvm:
    name: Build the jar
    needs: build
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 24 }
      - uses: actions/setup-java@v5
        with: { distribution: temurin, java-version: 17 }
      - uses: actions/download-artifact@v5
        with: { path: release, merge-multiple: true }
      - uses: actions/setup-python@v6
        with: { python-version: '3.13' }
      - run: sudo apt-get update && sudo apt-get install --yes --no-install-recommends maven
      - run: npm run release -- jvm python-any
      - uses: actions/upload-artifact@v4
        with:
          name: samsa-junit
          path: |
            release/samsa-junit-*
            release/*-any.whl

  draft:
    name: Draft the release
    needs: [ci, build, jvm]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
      id-token: write
      attestations: write
    steps:
      - uses: actions/checkout@v5
      - uses: actions/download-artifact@v5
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
