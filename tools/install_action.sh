#!/usr/bin/env bash
# The GitHub action's step: puts seedstorm into a directory, and adds that to the path of the job's later steps.
#
#     tools/install_action.sh DIRECTORY [TARBALL]
#
# TARBALL is the path or the HTTPS URL of a tarball from tools/package.sh. Without it, the program is built from this
# checkout, unless the directory has it already.
set -euo pipefail
directory=${1:?usage: tools/install_action.sh DIRECTORY [TARBALL]} tarball=${2:-}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

if [[ $tarball == https://* ]]; then
  curl --fail --silent --show-error --location --retry 3 --output "$work/download" "$tarball"
  tarball=$work/download
elif [ -z "$tarball" ] && [ ! -x "$directory/seedstorm" ]; then
  command -v maturin >/dev/null || pipx install maturin
  "$(dirname "$0")/package.sh" "$work"
  tarball=$(echo "$work"/*.tar.gz)
fi
if [ -n "$tarball" ]; then
  if [ ! -f "$tarball" ]; then
    echo "tarball: there is no file $tarball; give the path or the HTTPS URL of a tarball from tools/package.sh" >&2
    exit 2
  fi
  mkdir -p "$directory"
  tar -C "$directory" --strip-components=1 -xzf "$tarball"
fi
"$directory/seedstorm" --version
realpath "$directory" >>"$GITHUB_PATH"
