# Each job calls the same npm scripts as .ci/run, so a failure can be reproduced locally.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  lint:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 24, cache: npm }
      - uses: actions/setup-java@v5
        with: { distribution: temurin, java-version: 17, cache: maven }
      - uses: mamba-org/setup-micromamba@v2
      - run: npm ci
      - run: npm run lint:all -- --strict

  test:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, windows-latest]
        node: ['24']
        include:
          - { os: ubuntu-latest, node: '20.19' }
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    steps:
      - run: git config --global core.autocrlf false
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: ${{ matrix.node }}
          cache: npm
      - if: runner.os == 'Linux'
        run: sudo bash scripts/install-test-servers.sh
      - run: npm ci
      - run: npm test

  suite:
    strategy:
      fail-fast: false
      matrix:
        script: ['test:system', 'test:search', 'test:browser', 'suite -- raft']
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 24, cache: npm }
      - if: matrix.script == 'suite -- raft'
        uses: actions/setup-go@v6
        with: { go-version: stable, cache: false }
      - run: sudo bash scripts/install-test-servers.sh
      - run: npm ci
      - run: npm run ${{ matrix.script }}

  sdk:
    strategy:
      fail-fast: false
      matrix:
        language: [typescript, python, java, rust]
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 24, cache: npm }
      - if: matrix.language == 'typescript'
        uses: oven-sh/setup-bun@v2
      - if: matrix.language == 'typescript'
        uses: denoland/setup-deno@v2
      - if: matrix.language == 'python'
        uses: actions/setup-python@v6
        with: { python-version: '3.11' }
      - if: matrix.language == 'java'
        uses: actions/setup-java@v5
        with: { distribution: temurin, java-version: 17, cache: maven }
      - run: npm ci
      - run: npm run test:sdks -- ${{ matrix.language }}
