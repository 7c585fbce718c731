#!/usr/bin/env bash
# Measures the kill matrix again, and replaces reports/kill-matrix.{json,txt} and the guide's chart. It uses the
# scenarios of the stored matrix, and those that are given. SEEDS sets the number of seeds for each bug and scenario.
#
#     tools/kill_matrix.sh PROGRAM [SCENARIO...]
#     tools/kill_matrix.sh --check
#
# The measurement takes 17 processor minutes with 400 seeds. It is needed only if the protocols, the scenarios of the matrix or the pinned
# digests have changed since the last one. With `--check`, the script only says whether they have, and exits with 1 if so.
set -euo pipefail
program=${1:?usage: tools/kill_matrix.sh PROGRAM [SCENARIO...] | --check}
[ "$program" = --check ] || program=$(realpath "$program")
shift
cd "$(dirname "$0")/.."

stored_scenarios() {
  python3 -c 'import json, sys
for profile in json.load(sys.stdin)["profiles"]:
    print(profile["file"])' <reports/kill-matrix.json
}

# Prints a hash of the contents of what the matrix depends on. Unit tests in files of their own are left out.
inputs() {
  {
    find crates/state_machines/{kv,protocols}/src -name '*.rs' ! -name tests.rs ! -path '*/tests/*'
    stored_scenarios
    echo tests/snapshots/digests__digests_are_pinned.snap
  } | xargs sha256sum | cut -d' ' -f1 | LC_ALL=C sort | sha256sum | cut -d' ' -f1
}

if [ "$program" = --check ]; then
  if [ "$(inputs)" != "$(cat reports/kill-matrix.inputs)" ]; then
    echo "the protocols, their scenarios or their digests have changed; run tools/kill_matrix.sh PROGRAM" >&2
    exit 1
  fi
  echo "the kill matrix is current"
  exit
fi

stored=$(stored_scenarios)
mapfile -t scenarios <<<"$stored"
# Exit code 5 means that some bug was not detected, which the end of the text says.
text=$("$program" bugs "${scenarios[@]}" "$@" --seeds "${SEEDS:-1000}" --force \
  --out reports/kill-matrix.json --chart docs/src/images/kill-matrix.svg) || [ $? -eq 5 ]
printf '%s\n' "$text" >reports/kill-matrix.txt
inputs >reports/kill-matrix.inputs
echo "${text##*$'\n\n'}"
