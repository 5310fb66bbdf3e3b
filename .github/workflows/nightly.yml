# Checks that take too long for every commit, or whose result can change without a commit.
name: Nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  all:
    uses: ./.github/workflows/ci.yml
    with: { options: --all }

  seeds:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 26, cache: npm }
      - run: npm ci
      - run: npm run test:search -- --effort full
      - run: npm run test:search -- --minutes 90

  faults:
    strategy:
      fail-fast: false
      matrix:
        shards: [1, 8]
    runs-on: ubuntu-latest
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 26, cache: npm }
      - uses: mamba-org/setup-micromamba@v2
        with: { environment-name: gcc, create-args: gcc=16 }
      - run: echo "$MAMBA_ROOT_PREFIX/envs/gcc/bin" >>"$GITHUB_PATH"
      - run: sudo bash scripts/install-test-servers.sh
      - run: npm ci
      - run: npm run build
      # Network partitions and power cuts need root, for network namespaces and disk images.
      - run: sudo env "PATH=$PATH" npm run suite -- faults --shards ${{ matrix.shards }}
      - run: sudo env "PATH=$PATH" npm run suite -- power-cuts --shards ${{ matrix.shards }} --small --cuts 150
      - run: sudo env "PATH=$PATH" npm run suite -- power-cuts --shards ${{ matrix.shards }} --nodes 3 --cuts 100

  operations:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 26, cache: npm }
      - run: sudo bash scripts/install-test-servers.sh
      - run: npm ci
      - run: sudo env "PATH=$PATH" npm run suite -- operations

  audit:
    runs-on: ubuntu-latest
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 26, cache: npm }
      - run: npm ci
      - run: npm run check:dependencies

  release-dry-run:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 26, cache: npm }
      - uses: ./.github/actions/toolchains
      - run: npm ci
      - run: npm run release
