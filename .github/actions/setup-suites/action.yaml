name: Set up the compatibility suites
description: Installs the toolchains that the suites expect. The suites install everything else, and use the runner's Chrome.
runs:
  using: composite
  steps:
    - uses: actions/setup-node@v5
      with: { node-version: 26 }
    - uses: ./.github/actions/setup-java
    - uses: actions/setup-go@v6
      with: { go-version-file: compat-tests/clients/franz-go/go.mod, cache: false }
    - uses: actions/setup-python@v6
      with: { python-version: '3.15' }
    - run: sudo apt-get update && sudo apt-get install --yes --no-install-recommends curl e2fsprogs gcc iproute2 iptables libc6-dev procps
      shell: bash
    # The runner's Docker drops forwarded packets, including those between the network namespaces of a test cluster.
    - run: sudo iptables --policy FORWARD ACCEPT
      shell: bash
