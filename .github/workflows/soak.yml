name: Soak

on:
  schedule:
    - cron: "17 2 * * *" # the job soak
    - cron: "47 3 * * 0" # the job weekly
  workflow_dispatch:

permissions:
  contents: read

jobs:
  soak:
    if: github.event.schedule != '47 3 * * 0'
    runs-on: ubuntu-24.04
    timeout-minutes: 260 # the last run may take up to an hour
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: 1.27.x
          check-latest: true
      - run: make soak DURATION=3h
      - name: Keep the seeds, schedules and logs of failed runs
        if: failure() || cancelled()
        uses: actions/upload-artifact@v4
        with:
          name: soak
          path: bin/soak/*.log

  # The other suites that .ci/run leaves out, each on a machine of its own.
  weekly:
    if: github.event.schedule != '17 2 * * *'
    runs-on: ubuntu-24.04
    timeout-minutes: 350
    strategy:
      fail-fast: false
      matrix:
        command:
          - .ci/run make soak ARGS=stalls
          - make fuzz FUZZTIME=2m
          - make mutants
          - make mutants ARGS=-sim
          - make mutants ARGS=-swarm
          - make mutants ARGS=-callers
          - go test -C test/bench ./... && make bench ROUNDS=1 SECONDS=2 FILL=200000
          - make bench SUITE=growth
          - make bench SUITE=aged
          - make bench SUITE=mailing
          - make bench SUITE=records
          - make bench SUITE=overload
          - make bench SUITE=storms
          - make bench-large LINKS=5000000 # the default needs a larger disk
          - go test -run '^$' -bench . -benchtime 1x -timeout 0 ./...
          - KGS_SHOP_VOUCHERS=10000 go test -run TestShops -v -timeout 0 ./test/real/clients
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the tests of upgrades build older commits
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: 1.27.x
          check-latest: true
      - uses: actions/setup-node@v5
        with:
          node-version: 22
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: sudo apt-get update -qq && sudo apt-get install -yqq --no-install-recommends fish postgresql redis-server rpm strace zsh
      - run: make httpapi/typescript/node_modules
      - run: ${{ matrix.command }}
      - name: Keep the inputs and stalls of failed runs
        if: failure() || cancelled()
        uses: actions/upload-artifact@v4
        with:
          name: weekly-${{ strategy.job-index }}
          if-no-files-found: ignore
          path: |
            bin/soak/*.log
            **/testdata/fuzz
