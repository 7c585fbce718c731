# Runs the checks that need neither root nor the servers of Debian 12. .ci/README.md describes the others.
name: Test

on:
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: true

env:
  # A newer clippy may have more warnings.
  RUSTUP_TOOLCHAIN: 1.95.0
  SEEDSTORM_TEST_STRICT: 1

jobs:
  checks:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy,rustfmt
      # .ci/install gets Docker Compose and mdBook with it.
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: .ci/run format unit tokio lint guide

  simulations:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - run: cargo test-quick --locked --no-fail-fast --test kernel --test protocols
