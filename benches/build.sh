#!/usr/bin/env bash
# Measures build times on two cores, and prints each as a ratio to a baseline commit.
#
#     benches/build.sh [--baseline COMMIT] [--baseline-only] [ROW]...
#
#   first       the README's first command, from an empty target directory to its verdict
#   tests       `cargo test`, from an empty target directory. It needs everything that `first` builds, so this row
#               implies `first`, continues in its target directory, and adds both times
#   install     `cargo install`
#   supervisor  an edit in the supervisor, until an optimised build has run Redis
#   gates       the instructions that the installed program executes in `gate`, for raft, paxos and ring
#   etcd        the processor time that the installed program needs for a gate of etcd
#   report      the processor time that the installed program needs for a run and its HTML report
#   tutorial    the first debug build of the Rust tutorial's crate with charts, as each side's tutorial sets it up
#   profile     the same, with the profile of the current tutorial on both sides
#
# These are measured by default, and the following only if they are named:
#
#   again       `cargo test --no-run` after the first command; it also lists dependencies that were compiled twice
#   protocol    an edit of one protocol, until its unit tests have run
#   history     the same for the history checkers
#   kernel      the same for the scheduler
#   cluster     `cargo build` after an edit of the command `cluster`
#   own         a protocol in a crate of its own, rebuilt after an edit
#   docs        `cargo test --no-run` after a commit that changes only documentation
#   turmoil     the current side of `tutorial`, with an empty program on turmoil in place of the baseline: in the same
#               profile, and as `turmoil-dev` in Cargo's default profile
#
# Times are processor seconds (user and system). Both sides are built in copies, so the checkout and its target
# directory do not change; uncommitted changes are included. The baseline's results are kept for the rest of the day in
# ~/.cache/seedstorm, and --baseline-only measures nothing else. The speed of a shared machine can drift by a third, so
# the rows that begin with an empty target directory, `etcd` and `report` always measure both sides, at the same time.
# shellcheck disable=SC2317 # Functions are passed to others by name.
set -euo pipefail

root=$(cd "$(dirname "$0")/.." && pwd)
baseline=69f71c85 sides=(baseline current) rows=()
while [ $# -gt 0 ]; do
  case $1 in
    --baseline) baseline=${2:?--baseline needs a commit} && shift ;;
    --baseline-only) sides=(baseline) ;;
    first | install | supervisor | tests | gates | etcd | report | tutorial | profile) rows+=("$1") ;;
    again | protocol | history | kernel | cluster | own | docs | turmoil) rows+=("$1") ;;
    *) echo "$1 is not a row; the top of benches/build.sh lists them" >&2 && exit 2 ;;
  esac
  shift
done
[ ${#rows[@]} -gt 0 ] || rows=(first tests install supervisor gates etcd report tutorial profile)
# No other row may touch the target directory between `first` and `tests`.
if [[ " ${rows[*]} " == *" tests "* ]]; then
  mapfile -t rows < <(printf '%s\n' first tests "${rows[@]}" | awk '!seen[$0]++')
fi

baseline=$(git -C "$root" rev-parse --verify "$baseline^{commit}")
work=$(mktemp -d)
# Each background job gets a process group, so that its compilers end with this script.
set -m
trap 'for job in $(jobs -p); do kill -- "-$job" 2>/dev/null || true; done; rm -rf "$work"' EXIT
declare -A results=([current]=$work/results [baseline]=${XDG_CACHE_HOME:-$HOME/.cache}/seedstorm/build-$baseline-$(date +%F))
mkdir -p "${results[@]}"
export CARGO_BUILD_JOBS=2 RUST_TEST_THREADS=2
unset CARGO_TARGET_DIR

git clone --quiet --no-checkout "$root" "$work/baseline"
git -C "$work/baseline" checkout --quiet "$baseline"
git clone --quiet --no-checkout "$root" "$work/current"
(cd "$root" && git ls-files -z --cached --others --exclude-standard) |
  tar --null --ignore-failed-read -C "$root" -T - -cf - 2>/dev/null | tar -xf - -C "$work/current"
git -C "$work/current" add --all
# Tests that read recorded histories look for them beside the checkout.
if [ -d "$root/../shared" ]; then ln -s "$(cd "$root/../shared" && pwd)" "$work/shared"; fi
for side in "${sides[@]}"; do cargo fetch --locked --quiet --manifest-path "$work/$side/Cargo.toml"; done

# quietly COMMAND...: keeps the output in $log, and shows its end only if the command fails.
quietly() {
  if ! "$@" >"$log" 2>&1 </dev/null; then
    tail -n 40 "$log" >&4
    echo "$row, $side: failed: $*" >&4
    exit 1
  fi
}
exec 4>&2

# seconds COMMAND...: prints the command's processor time.
seconds() {
  local TIMEFORMAT='%U %S'
  { time quietly "$@"; } 2>&1 | awk -v name="$row" '{ print name, $1 + $2, "s" }'
}

# plus ROW: adds this side's result for an earlier row to the measurement on standard input.
plus() {
  awk -v earlier="$(cut -d' ' -f2 "${results[$side]}/$1")" '{ print $1, $2 + earlier, $3 }'
}

# edit PATH: changes the first method of the file whose path ends like this. A baseline may have it in another folder.
edit() {
  set -- "$(find . -name target -prune -o -path "*/$1" -print)"
  awk -v number="$RANDOM" \
    '{ print } !done && /fn .*&(mut )?self.*[{]$/ { print "std::hint::black_box(" number ");"; done = 1 }' "$1" >"$1.new"
  if cmp -s "$1" "$1.new"; then
    echo "$1 has no method to edit" >&2
    exit 1
  fi
  mv "$1.new" "$1"
}

# unit_tests CRATE FILE TESTS: edits a file of a crate, and runs these of its unit tests.
unit_tests() {
  quietly cargo test --locked --package "seedstorm-$1" --lib "$3"
  edit "$1/src/$2"
  seconds cargo test --locked --package "seedstorm-$1" --lib "$3"
}

first_command() {
  sed -n '/^## /,$ { /^cargo run/ { p; q } }' README.md
}

# dependencies: those that the last command compiled, with their versions.
dependencies() {
  grep -oE 'Compiling [^ ]+ v[^ ]+' "$log" | grep -v seedstorm | sort -u
}

install() {
  cargo install --locked --force --path . --root "${results[$side]}"
}

# installed: sets $program to this side's release build.
installed() {
  program=${results[$side]}/bin/seedstorm
  [ -x "$program" ] || quietly install
}

# The scenarios are the baseline's, so that both sides do the same work.
gates() {
  local protocol
  for protocol in raft paxos ring; do
    quietly valgrind --tool=callgrind --callgrind-out-file=/dev/null "$program" gate \
      "$work/baseline/scenarios/$protocol/default.json" --seeds 100 --jobs 1 --no-reports
    awk -v name="gate-$protocol" '/Collected/ { print name, $NF / 1e6, "million" }' "$log"
  done
}

reports() {
  local seed
  for seed in $(seq 30); do
    "$program" run "$work/baseline/scenarios/raft/flapping.json" --seed "$seed" --report "$work/$side.html" --force || return
  done
}

own() {
  mkdir -p "$work/own-$side/src"
  cp examples/token_ring/*.rs "$work/own-$side/src/"
  cp Cargo.lock "$work/own-$side/"
  cd "$work/own-$side"
  cat >Cargo.toml <<END
[package]
name = "token-ring"
version = "0.1.0"
edition = "2024"

[dependencies]
seedstorm = { path = "../$side", default-features = false }
serde = { version = "1", features = ["derive"] }
END
  quietly cargo build
  edit src/protocol.rs
  seconds cargo build
}

# block SIDE INFO: the first code block of that side's tutorial whose info string matches INFO.
block() {
  awk -v start="^\`\`\`$2" 'inside && /^```/ { exit } inside; $0 ~ start { inside = 1 }' \
    "$work/$1/docs/src/tutorials/first-protocol.md"
}

# first_build SETUP [SIDE]: builds a new crate, with the profile of that side's tutorial. SETUP fills in the crate.
first_build() (
  cd "$work"
  quietly cargo new --vcs none "crate-$side"
  cd "crate-$side"
  if [ $# -gt 1 ]; then block "$2" 'diff file=Cargo.toml' | sed -n 's/^+//p' >>Cargo.toml; fi
  "$1"
  quietly cargo fetch
  seconds cargo build
  rm -rf "$PWD"
)

tutorial() {
  local words
  cp "../$side/Cargo.lock" .
  block "$side" rust >src/main.rs
  block "$side" console | sed -n "s|[.][.]/seedstorm|../$side --features charts|; s/^[$] cargo add //p" |
    while read -ra words; do quietly cargo add "${words[@]}"; done
}

turmoil() {
  echo 'fn main() { turmoil::Builder::new().build().run().unwrap(); }' >src/main.rs
  quietly cargo add turmoil
}

# measure: prints a name, a number and a unit for each measurement of $row.
# shellcheck disable=SC2046 # The words of the README's command are meant to be split.
measure() {
  cd "$work/$side"
  case $row in
    first) rm -rf target/debug && seconds $(first_command) ;;
    install) rm -rf target/release && seconds install ;;
    tests) seconds cargo test --locked | plus first ;;
    supervisor)
      # The profile that the tests of installed servers use.
      local profile=release
      if grep -q '^\[profile\.quick\]' Cargo.toml; then profile=quick; fi
      quietly cargo build --locked --profile $profile
      edit supervisor/src/calls/paths.rs
      seconds cargo run --locked --profile $profile -- run program/redis --seed 1
      ;;
    gates) installed && gates ;;
    etcd) installed && seconds "$program" gate "$work/baseline/scenarios/program/etcd.json" --seeds 12 --jobs 1 --no-reports ;;
    report) installed && for _ in 1 2 3 4 5; do seconds reports; done | sort -k2n | sed -n 1p ;;
    again)
      rm -rf target/debug
      quietly $(first_command)
      dependencies >"$work/first"
      seconds cargo test --locked --no-run
      echo "again, $side: compiled twice: $(dependencies | comm -12 "$work/first" - | paste -sd' ')" >&2
      ;;
    protocol) unit_tests protocols raft/election.rs raft ;;
    history) unit_tests history linearizability/search.rs linearizability ;;
    kernel) unit_tests kernel sim/network.rs sim ;;
    cluster) quietly cargo build --locked && edit cluster/nodes.rs && seconds cargo build --locked ;;
    own) own ;;
    tutorial) first_build tutorial "$side" ;;
    profile) first_build tutorial current ;;
    turmoil)
      if [ "$side" = current ]; then
        first_build tutorial current | sed p
      else
        first_build turmoil current
        row=turmoil-dev first_build turmoil
      fi
      ;;
    docs)
      SEEDSTORM_REVISION=before quietly cargo test --locked --no-run
      SEEDSTORM_REVISION=after seconds cargo test --locked --no-run
      ;;
  esac
}

record() {
  (measure) >"$result.new"
  mv "$result.new" "$result"
}

for row in "${rows[@]}"; do
  running=()
  # Neither side may be timed while the other is still being built.
  if [[ $row == etcd || $row == report ]]; then
    for side in "${sides[@]}"; do (cd "$work/$side" && log=${results[$side]}/$row.log && installed); done
  fi
  for side in "${sides[@]}"; do
    result=${results[$side]}/$row log=${results[$side]}/$row.log
    if [[ $row =~ ^(first|tests|install|etcd|report|tutorial|profile|turmoil)$ ]]; then
      record &
      running+=($!)
    elif [ ! -s "$result" ]; then
      record
    fi
  done
  for job in "${running[@]}"; do wait "$job"; done
  if [ ${#sides[@]} -eq 1 ]; then
    cat "${results[baseline]}/$row"
    continue
  fi
  paste "${results[baseline]}/$row" "${results[current]}/$row" |
    awk '{ printf "%-12s %8.1f to %8.1f %-7s  ratio %.3f\n", $1, $2, $5, $3, $5 / $2 }'
done
