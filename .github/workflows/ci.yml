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

jobs:
  # `.ci/run` for each change, and `.ci/full` weekly or on request.
  checks:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    env:
      SCRIPT: ${{ (github.event_name == 'push' || github.event_name == 'pull_request') && 'run' || 'full' }}
    steps:
      - uses: actions/checkout@v4
        with:
          # `.ci/compat` builds the released commits.
          fetch-depth: 0
          persist-credentials: false
      # `.ci/services` installs Consul and kube-apiserver with it.
      - uses: mamba-org/setup-micromamba@v2
      - name: Allow user namespaces, which the discovery tests use
        run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - name: Install the tools of the slow checks
        if: env.SCRIPT == 'full'
        run: sudo apt-get update && sudo apt-get install -y maven valgrind
      - run: .ci/run toolchain
      - uses: Swatinem/rust-cache@v2
        if: env.SCRIPT == 'run'
      - run: '".ci/$SCRIPT"'

  deny:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
      - run: .ci/run toolchain
      - run: micromamba create -q -y -p "$RUNNER_TEMP/deny" -c conda-forge cargo-deny=0.19
      - run: PATH=$RUNNER_TEMP/deny/bin:$PATH cargo deny --locked check
