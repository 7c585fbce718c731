#!/usr/bin/env bash
# Runs a small program for each SDK of Antithesis under seedstorm. It checks that a failed `always` is found, that a
# `sometimes` which no run reaches is reported, and that draws repeat with the seed.
#
#     tests/sdks/run.sh SEEDSTORM [DIRECTORY]
#
# The SDKs come from the registries of their languages, and are kept in DIRECTORY.
set -euo pipefail
seedstorm=$(realpath "$1") here=$(realpath "$(dirname "$0")")
# shellcheck source=tests/require/require.sh
source "$here/../require/require.sh"
mkdir -p "${2:-target/sdks}"
cd "${2:-target/sdks}"

build_python() {
  [ -d venv ] || { /usr/bin/python3 -m venv venv && venv/bin/pip install --quiet antithesis==0.4.0; }
  cp "$here/app.py" .
  venv/bin/python -m antithesis.catalog app.py --output catalog.jsonl
}

build_go() {
  local sdk=github.com/antithesishq/antithesis-sdk-go
  rm -rf go
  mkdir go
  cp "$here/main.go" go
  (
    cd go
    go mod init app
    go get "$sdk@v0.9.0" "$sdk/tools/antithesis-go-instrumentor@v0.9.0"
    go run "$sdk/tools/antithesis-go-instrumentor" -assert_only .
    go mod tidy
    CGO_ENABLED=1 go build -o ../go-cgo .
    CGO_ENABLED=0 go build -o ../go-static .
  )
}

build_rust() {
  mkdir -p rust/src
  cp "$here/app.rs" rust/src/main.rs
  printf '%s\n' '[package]' 'name = "app"' 'edition = "2021"' '[workspace]' '[dependencies]' \
    'antithesis_sdk = "=0.4.0"' 'serde_json = "1"' >rust/Cargo.toml
  cargo build --quiet --manifest-path rust/Cargo.toml --target-dir rust/target
}

build_java() {
  local jar
  for jar in com.antithesis:{sdk,ffi}:1.4.4 com.fasterxml.jackson.core:jackson-{core,databind,annotations}:2.17.2; do
    mvn --quiet dependency:copy -Dartifact="$jar" -DoutputDirectory=java
  done
  javac -classpath 'java/*' -d java "$here/App.java"
}

# expect CODE TEXT ARGUMENT...: seedstorm must exit with this code and print this text.
expect() {
  local code=0
  "$seedstorm" "${@:3}" >"$out" 2>&1 || code=$?
  if [ $code != "$1" ] || ! tr -s ' \n' ' ' <"$out" | grep --quiet --fixed-strings "$2"; then
    cat "$out"
    echo "error: expected the exit code $1 and \"$2\" from: ${*:3}" >&2
    exit 1
  fi
}

draw() {
  MODE=pass "$seedstorm" run compose.yaml --seed "$1" --logs 2>&1 | grep --only-matching 'test draw .*'
}

# check NAME COMMAND CODE TEXT: the last two are what a gate says about the `sometimes` that no run reaches.
check() {
  printf '%s\n' 'services:' '  test:' "    command: $2 \${MODE}" \
    '    environment: {ANTITHESIS_ASSERTION_CATALOG: catalog.jsonl}' >compose.yaml
  MODE=fail expect 1 "VIOLATED: the balance is never negative" gate compose.yaml --seeds 2 --no-shrink --no-reports
  MODE=pass expect "$3" "$4" gate compose.yaml --seeds 12
  if [ "$(draw 1)" != "$(draw 1)" ] || [ "$(draw 1)" = "$(draw 2)" ]; then
    echo "error: $1: the seed does not decide the draws" >&2
    exit 1
  fi
  echo "$1: passed"
}

out=$(mktemp)
trap 'rm -f "$out"' EXIT
unreached="an assertion was never reached: a refund happens"
if require /usr/bin/python3; then
  build_python
  check Python "venv/bin/python app.py" 5 "$unreached"
fi
if require go; then
  build_go
  check "Go with cgo" ./go-cgo 5 "$unreached"
  check "Go without cgo" ./go-static 5 "$unreached"
fi
build_rust
check Rust rust/target/debug/app 5 "$unreached"
if require mvn; then
  build_java
  check Java "java -classpath java:java/* App" 0 "there is no catalog of assertions"
fi
