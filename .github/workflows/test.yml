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
  arm64:
    runs-on: ubuntu-24.04-arm
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - run: npm test
  # These runners cannot start a Docker engine.
  macos:
    runs-on: macos-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - run: |
          brew install docker docker-compose
          mkdir -p ~/.docker/cli-plugins
          ln -s "$(command -v docker-compose)" ~/.docker/cli-plugins/
      # Apple's programs come before those of Homebrew, such as OpenSSL.
      - run: PATH="/usr/bin:/bin:$PATH" npm run test:unit
  # plainPulumi.test.ts fails here unless the official Docker provider has deployed its lab.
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
          node-version: 26
      # The tests of HTTPS compile Pebble.
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          cache: false
      # The tests of proxies install Traefik.
      - uses: mamba-org/setup-micromamba@v3
      - uses: ./.github/actions/containerd-store
      - run: npm run test:e2e -- --shard=${{ matrix.shard }}/${{ strategy.job-total }}
        env:
          MAY_SKIP: pre-start
