# `.ci/run` chooses and runs the checks, so a failure can be reproduced locally.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      options:
        description: The options of .ci/run
        type: string
        required: true

permissions:
  contents: read

concurrency:
  group: ci-${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  checks:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
        # The history shows what has changed.
        with: { fetch-depth: 0 }
      - uses: actions/setup-node@v5
        with: { node-version: 26, cache: npm }
      - uses: ./.github/actions/toolchains
      - uses: actions/setup-go@v6
        with: { go-version: '1.27', cache: false }
      - uses: mamba-org/setup-micromamba@v2
      - run: sudo env "PATH=$PATH" bash scripts/install-test-servers.sh
      - run: bash .ci/run ${{ inputs.options || format('--base {0}', github.event.pull_request.base.sha || github.event.before) }}

  platforms:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { os: ubuntu-latest, node: '20.19' }
          - { os: macos-latest, node: '26' }
          - { os: windows-latest, node: '26' }
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    steps:
      - run: git config --global core.autocrlf false
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: ${{ matrix.node }}
          cache: npm
      - run: npm ci
      - run: npm test
