name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        go: [1.26.x, 1.27.x]
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the tests of upgrades build older commits
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: ${{ matrix.go }}
          check-latest: true
          cache-dependency-path: "**/go.sum"
      - uses: actions/setup-node@v5
        with:
          node-version: 22
      # .ci/run uses micromamba to install helm, minio and others.
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      # Without root, .ci/run cannot install these. The runner has a browser and a C compiler.
      - run: sudo apt-get update -qq && sudo apt-get install -yqq --no-install-recommends fish rpm spin strace zsh
      - run: .ci/run
        env:
          KGS_REPRODUCE: 1
