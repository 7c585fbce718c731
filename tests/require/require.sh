# shellcheck shell=bash
# Checks what a test script needs from the machine, by the rules of mod.rs. Scripts load this file with `source`.

optional_requirements=$(cut -d: -f1 "$(dirname "${BASH_SOURCE[0]}")/optional.txt")

# require NAME [COMMAND...]: succeeds if the command does. Without a command, NAME is a program on the path, or a file
# if it has a slash. In CI, a missing requirement ends the calling shell, so do not call this in a pipeline.
require() {
  local name=$1
  shift
  if [ $# -gt 0 ]; then
    "$@" && return
  elif [[ $name == */* ]]; then
    [ -e "$name" ] && return
  else
    command -v "$name" >/dev/null && return
  fi
  if [ "${SEEDSTORM_TEST_STRICT:-}" = 1 ] && ! grep -qxF "$name" <<<"$optional_requirements"; then
    echo "error: $0 needs $name, and SEEDSTORM_TEST_STRICT is 1" >&2
    exit 1
  fi
  echo "skipped: a check in $0 needs $name" >&2
  return 1
}
