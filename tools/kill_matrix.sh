#!/usr/bin/env bash
# Measures the kill matrix again, and replaces reports/kill-matrix.{json,txt} and the guide's chart. It uses the
# scenarios of the stored matrix, and those that are given. SEEDS sets the number of seeds for each bug and scenario.
#
#     tools/kill_matrix.sh PROGRAM [SCENARIO...]
set -euo pipefail
program=$(realpath "${1:?usage: tools/kill_matrix.sh PROGRAM [SCENARIO...]}")
shift
cd "$(dirname "$0")/.."

stored=$(python3 -c 'import json, sys
for profile in json.load(sys.stdin)["profiles"]:
    print(profile["file"])' <reports/kill-matrix.json)
mapfile -t scenarios <<<"$stored"
# Exit code 5 means that some bug was not detected, which the end of the text says.
text=$("$program" bugs "${scenarios[@]}" "$@" --seeds "${SEEDS:-1000}" --force \
  --out reports/kill-matrix.json --chart docs/src/images/kill-matrix.svg) || [ $? -eq 5 ]
printf '%s\n' "$text" >reports/kill-matrix.txt
echo "${text##*$'\n\n'}"
