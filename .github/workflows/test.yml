# Runs the tests for each pull request and each push to main. The long tests are in long.yml.
name: test
on:
  pull_request:
  push:
    branches: [main]
permissions:
  contents: read
concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: true
jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    strategy:
      fail-fast: false
      matrix:
        node: [20, 24]
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: ${{ matrix.node }}
      - run: npm test
      - run: npm run lint
      - run: npx jest --selectProjects heavy
  e2e:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3]
    steps:
      - uses: actions/checkout@v5
        with:
          # The tests also deploy released versions.
          fetch-depth: 0
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      # The tests of HTTPS compile Pebble.
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          cache: false
      # The tests of proxies install Traefik.
      - uses: mamba-org/setup-micromamba@v2
      - uses: ./.github/actions/containerd-store
      - run: npm run test:e2e -- --shard=${{ matrix.shard }}/${{ strategy.job-total }}
        env:
          MAY_SKIP: pre-start
