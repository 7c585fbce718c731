#!/usr/bin/env bash
# Measures `explore`. Run it on an idle Linux machine; it needs GNU time and Python.
#
#     benches/explore.sh peer     the same model in seedstorm and in Stateright, which is installed under target
#     benches/explore.sh models   the models that come with seedstorm
#     benches/explore.sh bugs     each injected bug, for at most ten seconds, in a model of benches/explore
set -euo pipefail
cd "$(dirname "$0")/.."
seedstorm=${SEEDSTORM_PROGRAM:-target/release/seedstorm}
[ -n "${SEEDSTORM_PROGRAM:-}" ] || cargo build --quiet --release --bin seedstorm --example register
out=$(mktemp -d)
trap 'rm -r "$out"' EXIT

# measure CORES COMMAND...: prints the seconds and the KiB of the fastest of three runs.
measure() {
  for _ in 1 2 3; do
    taskset -c "$1" /usr/bin/time -f '%e %M' -o "$out/time" "${@:2}" >"$out/said" 2>/dev/null
    cat "$out/time"
  done | sort -n | head -n 1
}

peer() {
  local peer=${STATERIGHT_PAXOS:-target/stateright/bin/paxos} ours theirs
  [ -x "$peer" ] || cargo install --quiet stateright --version 0.31.0 --example paxos --root target/stateright
  for setting in "0 depth dfs" "0,1 depth dfs" "0 breadth bfs"; do
    read -r cores search their_search <<<"$setting"
    ours=$(measure "$cores" target/release/examples/register explore examples/register/scenarios/three-clients.json --search "$search")
    tail -n 1 "$out/said"
    theirs=$(measure "$cores" "$peer" "check-$their_search" 3)
    grep '^Done' "$out/said"
    echo "$ours $theirs" | awk -v what="$search first, cores $cores" '{
      printf "%s: %.2f s and %.0f MiB; Stateright %.2f s and %.0f MiB; %.1f times as fast in %.2f times the memory\n\n",
        what, $1, $2 / 1024, $3, $4 / 1024, $3 / $1, $2 / $4 }'
  done
}

models() {
  for model in scenarios/explore/*.json; do
    echo "$model: $(measure 0,1 "$seedstorm" explore "$model" | awk '{printf "%s s, %.0f MiB", $1, $2 / 1024}'): $(grep -o 'HOLDS in all [0-9,]* states' "$out/said")"
  done
}

# field EXPRESSION: evaluates it for the JSON document `it` on standard input.
field() { python3 -c "import json, sys; it = json.load(sys.stdin); print($1)"; }

# model PROTOCOL BUG: the model whose settings reach the bug.
model() {
  case $1/$2 in
  paxos/half-quorum) echo paxos-four ;;
  raft/duplicate-votes) echo raft-five ;;
  raft/commit-old-term | raft/length-only-check) echo raft-old-terms ;;
  raft/lease-from-answer | raft/forgotten-promise) echo raft-leases ;;
  raft/hasty-change | raft/learners-count | raft/joint-is-done | raft/*members*) echo raft-members ;;
  raft/loose-log) echo raft-installs ;;
  two_phase/forgets-abort) echo ../../scenarios/explore/two_phase ;;
  two_phase/no-cooperation) echo two_phase-cooperation ;;
  three_phase/recovered-takes-part | three_phase/answers-again) echo three_phase-restarts ;;
  paxos/duel) echo paxos-live ;;
  raft/no-pre-vote | raft/no-check-quorum | raft/no-randomness) echo raft ;;
  raft/*) echo raft-snapshots ;;
  *) echo "$1" ;;
  esac
}

bugs() {
  echo "| protocol | bug | model | violates | steps | time |"
  for protocol in ${PROTOCOLS:-paxos multi_paxos raft two_phase three_phase}; do
    for bug in ${BUGS:-$("$seedstorm" list bugs --protocol "$protocol" --json | field '*(bug["name"] for bug in it["protocols"][0]["bugs"])')}; do
      model=$(model "$protocol" "$bug")
      /usr/bin/time -q -f %e -o "$out/time" "$seedstorm" explore "benches/explore/$model.json" --bug "$bug" --for 10s \
        --out "$out" --no-shrink --no-reports --json >"$out/said" 2>/dev/null || true
      found=$(field '*([it["findings"][0]["property"], "|", len(it["explored"]["story"])] if it["findings"] else [it["says"].split(":")[0], "|"])' <"$out/said")
      echo "| $protocol | $bug | $model | $found | $(cat "$out/time") s |"
    done
  done
}

case ${1:-} in
peer | models | bugs) "$1" ;;
*) sed -n '2,6s/^# \?//p' "$0" >&2 && exit 2 ;;
esac
