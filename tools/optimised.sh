#!/usr/bin/env bash
# Builds target/dist/seedstorm with profile-guided optimisation. It needs `rustup component add llvm-tools`.
set -euo pipefail
cd "$(dirname "$0")/.."

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
host=$(rustc --print host-tuple)
tools/train.sh "$work/profile" || exit 1
CARGO_ENCODED_RUSTFLAGS=-Cprofile-use=$work/profile \
  cargo build --locked --profile dist --package seedstorm --bin seedstorm --target "$host" --target-dir "$work"
mkdir -p target/dist
cp "$work/$host/dist/seedstorm" target/dist/
