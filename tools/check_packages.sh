#!/usr/bin/env bash
# Installs each package into an empty directory, and runs it there without Rust on the path. Its runs must have the
# digests of a program that was built from the same source.
#
#     tools/check_packages.sh DIRECTORY PROGRAM
set -euo pipefail
if [ $# -ne 2 ] || [ ! -f "$1/SHA256SUMS" ] || [ ! -x "$2" ]; then
  echo "usage: tools/check_packages.sh DIRECTORY PROGRAM, with the output of tools/package.sh and a built seedstorm" >&2
  exit 2
fi
packages=$(realpath "$1") reference=$(realpath "$2") root=$(cd "$(dirname "$0")/.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
# shellcheck source=tests/require/require.sh
source "$root/tests/require/require.sh"

fail() { echo "$*" >&2 && exit 1; }

# package ENDING: the package of the last build whose name ends so.
package() {
  echo "$packages/$(awk '{ print $2 }' "$packages/SHA256SUMS" | grep "[.]$1\$")"
}

# The path has nothing but the server.
mkdir "$work/path"
scenarios=(raft)
if require x86-64 test "$(uname -m)" = x86_64 && require redis-server; then
  ln -s "$(command -v redis-server)" "$work/path/"
  scenarios+=(program/redis)
fi

# digest PROGRAM SCENARIO: runs the scenario in an empty directory, where it must hold.
digest() {
  (cd "$(mktemp -d -p "$work")" && env -i PATH="$work/path" "$1" run "$2" --seed 7) | awk '$1 == "digest" { print $2 }'
}

declare -A expected
for scenario in "${scenarios[@]}"; do
  expected[$scenario]=$(digest "$reference" "$scenario")
  [ -n "${expected[$scenario]}" ] || fail "$reference prints no digest for $scenario"
done

# check NAME PROGRAM
check() {
  local scenario got headers
  headers=$(readelf --program-headers "$2")
  [[ $headers != *INTERP* ]] || fail "$1: the program is not linked statically"
  for scenario in "${scenarios[@]}"; do
    got=$(digest "$2" "$scenario")
    [ "$got" = "${expected[$scenario]}" ] || fail "$1: $scenario has the digest $got; expected ${expected[$scenario]}"
    printf '%-8s %-14s %s\n' "$1" "$scenario" "$got"
  done
}

(cd "$packages" && sha256sum --quiet --check SHA256SUMS)

python3 -m venv "$work/wheel"
first_verdict() {
  env -i PATH="$work/path" "$work/wheel/bin/pip" install --quiet --no-index --disable-pip-version-check "$(package whl)"
  digest "$work/wheel/bin/seedstorm" raft >/dev/null
}
TIMEFORMAT='from the wheel to the first verdict: %1R s'
time first_verdict
check wheel "$work/wheel/bin/seedstorm"

# says TEXT ARGUMENT...: the wheel's program must print this text. It runs beside a store that does not replicate.
says() {
  local printed
  printed=$(cd "$work/store" && env -i PATH=/usr/bin:/bin HOME="$work" "$work/wheel/bin/seedstorm" "${@:2}" 2>&1) || true
  [[ $printed == *"$1"* ]] || fail "wheel: \`${*:2}\` has not printed \`$1\`, but: $printed"
}
cp -R "$root/tests/stored/cluster" "$work/store"
says reports/raft-crashes/index.html sweep raft --vary crashes=0,30 --seeds 2
if require x86-64 test "$(uname -m)" = x86_64 && require /usr/bin/python3; then
  says "VIOLATED: linearizable" cluster Procfile --ports 7000,7001 --seeds 1 --no-shrink --put 'PUT /{key} {value}' --get 'GET /{key}'
  says "HOLDS: no failure in 1 seed" test --seeds 1 -- true
fi

mkdir "$work/tarball"
tar -C "$work/tarball" --strip-components=1 -xzf "$(package tar.gz)"
check tarball "$work/tarball/seedstorm"

mkdir -p "$work/deb/var/lib/dpkg"
PATH=/usr/sbin:/usr/bin:/sbin:/bin dpkg --root="$work/deb" --log="$work/dpkg.log" --force-not-root --install "$(package deb)" >/dev/null
check deb "$work/deb/usr/bin/seedstorm"

# The step of the GitHub action that installs a tarball.
GITHUB_PATH=$work/github_path "$root/tools/install_action.sh" "$work/action" "$(package tar.gz)"
check action "$(cat "$work/github_path")/seedstorm"
