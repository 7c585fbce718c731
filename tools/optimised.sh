#!/usr/bin/env bash
# Builds target/dist/seedstorm with profile-guided optimisation: once to count what gates execute, and again for those
# counts. It needs `rustup component add llvm-tools`.
set -euo pipefail
cd "$(dirname "$0")/.."

merge=$(rustc --print target-libdir)/../bin/llvm-profdata
if [ ! -x "$merge" ]; then
  echo "llvm-profdata is missing; run: rustup component add llvm-tools" >&2
  exit 1
fi
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
host=$(rustc --print host-tuple)
program=$work/$host/dist/seedstorm

# With a target, macros and build scripts do not get the flag.
build() {
  CARGO_ENCODED_RUSTFLAGS=$1 cargo build --locked --profile dist --bin seedstorm --target "$host" --target-dir "$work"
}

build "-Cprofile-generate=$work/counts"
scenarios=(scenarios/explore/three_phase.json)
for file in scenarios/*/*.json; do
  case $file in
    # These need installed programs, or would outweigh all others.
    */explore/* | */maelstrom/* | */program/* | */sweeps/* | *million* | *thousand*) ;;
    *) scenarios+=("$file") ;;
  esac
done
# So few seeds may leave something untested, which is exit code 5.
"$program" gate "${scenarios[@]}" --from 1000 --seeds 10 --jobs 1 --recheck-every 0 --no-shrink --no-reports >/dev/null || [ $? -eq 5 ]
"$merge" merge --output "$work/profile" "$work/counts"
build "-Cprofile-use=$work/profile"
mkdir -p target/dist
cp "$program" target/dist/
