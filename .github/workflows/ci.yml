name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

# `tidy` checks that every step of the two scripts is in a job.
jobs:
  run:
    name: ${{ matrix.name }}
    if: github.event_name == 'push' || github.event_name == 'pull_request'
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        include:
          - name: lint
            command: .ci/run fmt clippy
          - name: readme
            command: .ci/run readme
          - name: tests
            command: .ci/run build test doctests
          - name: services
            command: .ci/run tools services
          - name: mongodb
            command: .ci/full mongodb long
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - uses: Swatinem/rust-cache@v2
        with:
          key: ${{ matrix.name }}
      - run: ${{ matrix.command }}

  # The README's two commands on the other systems. The remaining tests are only compiled there.
  native:
    name: ${{ matrix.os }}
    if: github.event_name == 'push' || github.event_name == 'pull_request'
    runs-on: ${{ matrix.os }}
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        os: [macos-15, windows-2025, ubuntu-24.04-arm]
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: rustup toolchain install --no-self-update
      - uses: Swatinem/rust-cache@v2
      - run: cargo run --locked -- --verify --no-progress
      - run: cargo test --locked --no-fail-fast
      - run: cargo test --locked --no-fail-fast --lib
      - run: cargo test --locked --all-features --no-run

  # Weekly, or on request. The steps of one job share a build.
  full:
    name: full (${{ matrix.name }})
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    strategy:
      fail-fast: false
      matrix:
        include:
          - name: lint
            command: .ci/full doc peers ide
          - name: other platforms
            command: .ci/full cross
          - name: features
            command: .ci/full features
          - name: compatibility
            command: .ci/full compat package template
          - name: storage faults
            command: .ci/full faults outage sagas types copy kafka recipes
          - name: cluster faults
            command: .ci/full seeds marketplace_debug replication deploy network rooms datacenter
          - name: release builds
            command: .ci/full release liveness transactions connections http flights
          # A range of fewer than 2,000 seeds would not check coverage, so there are only two.
          - name: marketplace 1
            command: AKT_FIRST_SEED=0 AKT_RUNS=2500 .ci/full marketplace
          - name: marketplace 2
            command: AKT_FIRST_SEED=2500 AKT_RUNS=2500 .ci/full marketplace
          - name: mongodb
            command: .ci/full mongodb_sharded mongodb_scaling
          - name: concurrency
            command: .ci/full loom shuttle mutations
          - name: sanitizers and cost
            command: .ci/full sanitize cost
    steps:
      - uses: actions/checkout@v4
        with:
          # `.ci/compat` builds the latest release.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: ${{ matrix.command }}

  # Miri needs a nightly compiler, so it is not a step of `.ci/full`. `akt_sanitize` disables the memory pools.
  miri:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    env:
      RUSTFLAGS: --cfg akt_sanitize
      # The state word holds a block's address as an integer, and the tests read clocks.
      MIRIFLAGS: -Zmiri-permissive-provenance -Zmiri-disable-isolation
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: rustup toolchain install nightly --no-self-update --profile minimal --component miri,rust-src
      - run: cargo +nightly miri test --locked -p akt --lib --no-default-features -- queue::tests actor::reply::tests cell::raw::tests

  deny:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: micromamba create -q -y -p "$RUNNER_TEMP/deny" -c conda-forge cargo-deny=0.19
      - run: PATH=$RUNNER_TEMP/deny/bin:$PATH cargo deny --locked check
