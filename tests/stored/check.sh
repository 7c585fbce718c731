#!/usr/bin/env bash
# Checks that what users stored or wrote with 0.5.0 to 0.8.0 and the released commits 3420fd6, 7d0cfa1d and d9cf7768 still works.
#
#     check.sh files PROGRAM   runs the stored files with this build of seedstorm
#     check.sh code            builds and tests the crates in code/ against this checkout, in its target directory
#
#   code/           crates that depend on seedstorm and on seedstorm-tokio: four protocols and a service, with tests
#   app-scenarios/  scenarios of these
#   scenarios/      scenarios of built-in protocols, with many settings
#   counted/        a scenario with its recorded frequencies
#   reproducers/    runs that must be repeated event for event
#   corpus/         regressions
#   shards/         results of two shards, for `merge`
#   sweep/          designs and their results, as baselines
#   histories/      histories of client operations
#   models/         small models, counted losses, and their reproducers (7d0cfa1d)
#   programs/       installed programs, client programs, a Maelstrom node, and their reproducers (7d0cfa1d)
#   applications/   Compose files with a test that tolerates faults, their reproducers, and a packed image (d9cf7768)
#   suites/         a project for `test`, with a reproducer, a corpus, shards, accepted findings and a sweep (0.5.0)
#   races/          a project with a race of two requests, with a reproducer, a corpus and results (0.6.0 to 0.8.0)
#   cluster/        a store for `cluster`, with its printed scenario, a reproducer, a corpus and results (0.7.0)
#   members/        the same for a store whose membership changes (0.8.0)
#   transactions/   the same for PostgreSQL, with `--sql` (0.8.0)
#   expected/       the exit code and the verdict of each command
#
# Runs of state machines must equal those of 7d0cfa1d, event for event. One Raft reproducer of 3420fd6 predates a
# correction of random draws, so its replay shows the same violation and exits with 4. For programs and tokio services
# only the verdict is compared, since their runs depend on what is installed.
#
# Never renew a stored file; add those of each release. UPDATE=1 rewrites expected/, for a new check or after a
# correction that the changelog names.
set -uo pipefail

here=$(cd "$(dirname "$0")" && pwd)
project=$(cd "$here/../.." && pwd)
# shellcheck source=tests/require/require.sh
source "$project/tests/require/require.sh" || exit 2
target=${CARGO_TARGET_DIR:-$project/target}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
unset SEEDSTORM GITHUB_ACTIONS GITHUB_STEP_SUMMARY
export NO_COLOR=1 CARGO_TARGET_DIR=$target CARGO_TERM_COLOR=never CARGO_INCREMENTAL=0
failed=0
checks=0

fail() {
  failed=$((failed + 1))
  printf 'BROKEN: %s\n' "$1"
}

# build NAME CARGO_ARGUMENTS…: builds quietly, and shows the first errors if that fails.
build() {
  local name=$1
  shift
  checks=$((checks + 1))
  if ! cargo "$@" >"$work/build.txt" 2>&1; then
    fail "$name does not build or its tests fail"
    grep -E -A12 '^(error|test .* FAILED|.*panicked at)' "$work/build.txt" | head -n 60
    return 1
  fi
}

# expect NAME COMMAND…: compares the exit code and what verdict.py keeps of the output with expected/NAME.txt.
expect() {
  local name=$1 code
  shift
  checks=$((checks + 1))
  "$@" >"$work/out.txt" 2>"$work/err.txt" </dev/null
  code=$?
  { echo "exit code $code"; python3 "$here/verdict.py" <"$work/out.txt"; } >"$work/got.txt"
  if [ -n "${UPDATE:-}" ]; then
    cp "$work/got.txt" "$here/expected/$name.txt"
    return
  fi
  cp "$here/expected/$name.txt" "$work/expected.txt" || exit 1
  if [[ $name == service || $name == *program-* ]]; then
    # Programs and services may also gain properties.
    sed -i '/^run: /d; /^ *properties /d' "$work/expected.txt" "$work/got.txt"
    # A stored run that ends with the same verdict may have another digest, and then `replay` exits with 4.
    [[ $name == reproducer-* ]] && sed -i '/^exit code /d; /^exit_code /d' "$work/expected.txt" "$work/got.txt"
  fi
  if ! diff -U0 "$work/expected.txt" "$work/got.txt" >"$work/diff.txt"; then
    fail "$name: $(basename "$1") ${*:2}"
    grep '^[-+][^-+]' "$work/diff.txt" | cut -c1-200 | head -n 12
    grep -m3 '^error' "$work/err.txt"
  fi
}

# The manifests end in .in, because `cargo install --git` would otherwise take these crates for programs to install.
check_code() {
  local app=$target/debug/app
  cp "$project/Cargo.lock" code
  for manifest in code/{.,app,service}/Cargo.toml; do
    sed "s|@PROJECT@|$project|" "$manifest.in" >"$manifest"
  done
  cp -R app-scenarios code/app/scenarios
  cp -R app-scenarios code/service/scenarios
  build "code against the public API" build --quiet --manifest-path code/Cargo.toml || return
  for name in chain counter counter-expected tickets; do
    expect "app-$name" "$app" gate "app-scenarios/$name.json" --seeds 30 --no-shrink --no-reports --json
  done
  expect app-bug "$app" run app-scenarios/chain.json --bug read-anywhere --seed 1 --json
  expect app-explore "$target/debug/token_ring" explore models/token-ring.json --json
  expect service "$target/debug/service" gate app-scenarios/notes.json --seeds 10 --no-shrink --no-reports --json
  build "seedstorm::check in tests" test --quiet --manifest-path code/Cargo.toml
}

check_state_machines() {
  for file in scenarios/*.json; do
    name=$(basename "$file" .json)
    expect "run-$name" "$seedstorm" run "$file" --seed 1 --json
  done
  expect gate "$seedstorm" gate scenarios --seeds 10 --no-shrink --no-reports --json
  expect frequencies "$seedstorm" gate counted --seeds 300 --json
  expect reproducer-holds "$seedstorm" replay reproducers/everything-holds.reproducer.json --json
  expect reproducer-fails "$seedstorm" replay reproducers/raft-incomplete-leader.reproducer.json --json
  expect reproducer-0.5 "$seedstorm" replay reproducers/raft-0.5.reproducer.json --json
  expect reproducer-0.6 "$seedstorm" replay reproducers/paxos-0.6.reproducer.json --json
  expect reproducer-0.7 "$seedstorm" replay reproducers/raft-0.7.reproducer.json --json
  expect reproducer-0.8 "$seedstorm" replay reproducers/ring-0.8.reproducer.json --json
  expect corpus "$seedstorm" gate --corpus corpus --json
  expect merge "$seedstorm" merge shards --json
  expect history-kv "$seedstorm" history histories/kv.edn --json
  expect history-stale-read "$seedstorm" history histories/stale-read.jsonl --json
  expect history-write-skew "$seedstorm" history histories/lost-append.edn --json
  expect history-strongest "$seedstorm" history histories/lost-append.edn --level strongest --json
  expect history-own "$seedstorm" history histories/own-operations.jsonl --operations histories/own-operations.model.json \
    --initial 100 --json
  expect sweep "$seedstorm" sweep sweep/loss.json --out sweep/new --baseline sweep/results/cells.json --json
  expect sweep-in-turn "$seedstorm" sweep sweep/in-turn.json --out sweep/new-in-turn --baseline sweep/in-turn/cells.json --json
  expect sweep-spread "$seedstorm" sweep sweep/spread.json --out sweep/new-spread --baseline sweep/spread/cells.json --json
  expect sweep-sizes "$seedstorm" sweep sweep/sizes.json --out sweep/new-sizes --baseline sweep/sizes/cells.json --json
  expect resume "$seedstorm" sweep sweep/loss.json --out sweep/results --json
  expect model-holds "$seedstorm" explore models/small-model-holds.json --json
  expect reproducer-model "$seedstorm" replay models/small-model.reproducer.json --json
  expect reproducer-raft "$seedstorm" replay models/raft-95.reproducer.json --json
  expect run-counted "$seedstorm" run models/counted-losses.json --seed 1 --json
}

# check_store DIRECTORY: checks the files of `cluster` in a directory beside the current one.
check_store() {
  cd "../$1" || exit 1
  expect "reproducer-program-$1" "$seedstorm" replay ./*.reproducer.json --json
  expect "program-$1-corpus" "$seedstorm" gate --corpus regressions --json
  expect "program-$1-merge" "$seedstorm" merge results.json --json
}

check_programs() {
  require "x86-64 Linux" test "$(uname -sm)" = "Linux x86_64" && require /usr/bin/python3 || return
  cd programs || exit 1
  expect program-store "$seedstorm" gate store.json --seeds 3 --no-shrink --no-reports --json
  expect program-counter "$seedstorm" run counter.json --seed 1 --json
  expect program-maelstrom "$seedstorm" maelstrom --bin ./echo.py -w echo --node-count 1 --time-limit 2 --seed 1 --json
  expect reproducer-program-store "$seedstorm" replay store-forgets.reproducer.json --json
  expect reproducer-program-counter "$seedstorm" replay counter-twice.reproducer.json --json
  if require redis-server; then
    expect program-redis "$seedstorm" run redis.json --seed 1 --json
  fi
  cd ../applications || exit 1
  export SEEDSTORM_CACHE=$work/cache
  for name in durable harsh forgets in-memory; do
    expect "program-compose-$name" "$seedstorm" gate "$name.yaml" --seeds 8 --no-shrink --no-reports
  done
  for name in forgets assertion; do
    expect "reproducer-program-compose-$name" "$seedstorm" replay "$name.reproducer.json" --json
  done
  tar -xf packed.tar
  expect reproducer-program-packed "$seedstorm" replay p/run.reproducer.json --json
  check_store cluster
  expect program-cluster "$seedstorm" run cluster.yaml --seed 0 --json
  for store in members:curl transactions:/usr/lib/postgresql; do
    require "${store#*:}" || continue
    check_store "${store%:*}"
    expect "program-${store%:*}" "$seedstorm" gate cluster.yaml --seeds 20 --fail-fast --recheck-every 0 --no-shrink --no-reports
  done
  cd ../suites || exit 1
  if require redis-server && require /usr/lib/python3/dist-packages/redis; then
    expect reproducer-program-suite "$seedstorm" replay lost-note.reproducer.json --json
    expect program-suite-corpus "$seedstorm" test --corpus regressions --corpus-only
    expect program-suite-merge "$seedstorm" merge shards --json
    expect program-suite-accepted "$seedstorm" test --faults calls --accept-file accepted.txt --recheck-every 0
    expect program-suite-sweep "$seedstorm" sweep --vary db.latency=1ms,20ms --seeds 2 --out new --baseline sweep/cells.json
    cd ../races || exit 1
    expect reproducer-program-race "$seedstorm" replay lost-like.reproducer.json --json
    expect program-race-corpus "$seedstorm" test --corpus regressions --corpus-only
    expect program-race-merge "$seedstorm" merge results.json --json
    expect reproducer-program-race-0.7 "$seedstorm" replay lost-like-0.7.reproducer.json --json
    expect program-race-merge-0.7 "$seedstorm" merge results-0.7.json --json
    expect reproducer-program-race-0.8 "$seedstorm" replay lost-like-0.8.reproducer.json --json
    expect program-race-corpus-0.8 "$seedstorm" test --corpus regressions-0.8 --corpus-only
    expect program-race-merge-0.8 "$seedstorm" merge results-0.8.json --json
    expect program-race-accepted "$seedstorm" test --faults races --accept-file accepted.txt --recheck-every 0
  fi
}

case "$#:${1:-}" in
  2:files) seedstorm=$(realpath "$2") || exit 2 ;;
  1:code) ;;
  *) echo "usage: check.sh files PROGRAM | check.sh code" >&2; exit 2 ;;
esac
require python3 || exit 0
cp -R "$here/." "$work" && cd "$work" || exit 1
if [ "$1" = code ]; then
  check_code
else
  check_state_machines
  check_programs
fi

if [ "$failed" -gt 0 ]; then
  echo "$failed of $checks checks failed"
  exit 1
fi
echo "all $checks checks passed"
