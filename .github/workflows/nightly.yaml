# Everything that the gate leaves out. The simulations draw new seeds, and the log has the command that repeats them.
name: Nightly
on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:
permissions:
  contents: read
jobs:
  nightly:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12]
    steps:
      - uses: actions/checkout@v5
        # The rolling-upgrade suite builds earlier commits.
        with: { fetch-depth: 0 }
      - uses: ./.github/actions/setup-suites
      - uses: azure/setup-helm@v5
        with: { version: v4.2.0 }
      # SeaweedFS and docker-compose come from conda-forge.
      - uses: mamba-org/setup-micromamba@v3
        with: { init-shell: none }
      # Some suites install system packages, mount disks and run containers.
      - run: sudo --preserve-env env "PATH=$PATH" npm run test:nightly -- --shard ${{ matrix.shard }}/${{ strategy.job-total }}
  # The suite `chart` only imitates Kubernetes. GitHub's runners come with kind, kubectl and Helm.
  kind:
    name: Helm chart on Kubernetes
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - run: docker build -t samsa:nightly -f deploy/Dockerfile .
      - run: kind create cluster --wait 5m && kind load docker-image samsa:nightly
      - run: helm install samsa deploy/chart --set image.repository=samsa,image.tag=nightly --wait --timeout 10m
      - run: kubectl exec samsa-0 -- samsa topic create orders
      - run: echo tea | kubectl exec -i samsa-0 -- samsa produce orders
      - run: kubectl rollout restart statefulset samsa && kubectl rollout status statefulset samsa --timeout 10m
      - run: kubectl exec samsa-1 -- samsa cluster
      - run: kubectl exec samsa-2 -- samsa consume orders -o earliest -e | grep -x tea
      - if: failure()
        run: kubectl describe pods && kubectl logs --selector app.kubernetes.io/name=samsa --prefix --tail 200
