#!/usr/bin/env bash
# Writes the profile for profile-guided optimisation: it builds an instrumented program, and runs gates with it.
#
#     tools/train.sh FILE [RUSTC_FLAG]
#
# The build that uses the profile must have the profile `dist`, the same flag, and `--target` with the host's name. The
# script exits with 3 if llvm-profdata is missing.
set -euo pipefail
profile=$(realpath "${1:?usage: tools/train.sh FILE [RUSTC_FLAG]}")
cd "$(dirname "$0")/.."

# Only the compiler's own version of LLVM reads its counts.
llvm=$(rustc -vV | sed -n 's/^LLVM version: \([0-9]*\).*/\1/p')
merge=
for candidate in "$(rustc --print target-libdir)/../bin/llvm-profdata" "llvm-profdata-$llvm" llvm-profdata; do
  if [[ $("$candidate" --version 2>/dev/null) == *"version $llvm."* ]]; then merge=$candidate && break; fi
done
if [ -z "$merge" ]; then
  echo "llvm-profdata of LLVM $llvm is missing; install it with: rustup component add llvm-tools" >&2
  exit 3
fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
host=$(rustc --print host-tuple)
# With a target, macros and build scripts do not get the flags.
CARGO_ENCODED_RUSTFLAGS=${2:+$2$'\x1f'}-Cprofile-generate=$work/counts \
  cargo build --locked --profile dist --package seedstorm --bin seedstorm --target "$host" --target-dir "$work"

scenarios=(scenarios/explore/three_phase.json)
for file in scenarios/*/*.json; do
  case $file in
    # These need installed programs, or would outweigh all others.
    */explore/* | */maelstrom/* | */program/* | */sweeps/* | *million* | *thousand*) ;;
    *) scenarios+=("$file") ;;
  esac
done
# So few seeds may leave something untested, which is exit code 5.
"$work/$host/dist/seedstorm" gate "${scenarios[@]}" --from 1000 --seeds 10 --jobs 1 --recheck-every 0 --no-shrink \
  --no-reports >/dev/null 2>"$work/log" || [ $? -eq 5 ] || { tail "$work/log" >&2 && exit 1; }
"$work/$host/dist/seedstorm" run scenarios/raft/flapping.json --seed 1000 --report "$work/report.html" >/dev/null
"$merge" merge --output "$profile" "$work/counts"
