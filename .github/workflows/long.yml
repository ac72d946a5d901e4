# Runs the long tests, and those of plain `pulumi` with the oldest and the newest CLI, each week, and on request.
name: long
on:
  schedule:
    - cron: "17 3 * * 0"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  long:
    runs-on: ubuntu-latest
    timeout-minutes: 240
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6]
    steps:
      - uses: actions/checkout@v5
        with:
          # The tests also deploy released versions.
          fetch-depth: 0
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      # The tests of HTTPS compile Pebble.
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          cache: false
      # The tests of proxies install Traefik.
      - uses: mamba-org/setup-micromamba@v3
      - uses: ./.github/actions/containerd-store
      # By default, the kernel's neighbour table has room for 31 nodes, and the tests run more.
      - run: sudo sysctl -w net.ipv4.neigh.default.gc_thresh{1,2,3}=8192
      - run: npm run test:long -- --shard=${{ matrix.shard }}/${{ strategy.job-total }}

  # Plain `pulumi` can be any version, and lib/pulumi/internals relies on more than its public API.
  cli:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        pulumi: [3.238.0, latest]
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - uses: pulumi/actions@v7
        with:
          pulumi-version: ${{ matrix.pulumi }}
      - run: echo "PLAIN_PULUMI=$(command -v pulumi)" >>"$GITHUB_ENV"
      - run: npm run test:e2e -- plainPulumi
      - run: npm run test:long -- plainPulumi
