#!/usr/bin/env bash
# Takes docs/src/images/play.png: three-phase commit after one partition. It needs chromium and curl.
#
#     tools/record_play.sh PROGRAM
set -euo pipefail
program=$(realpath "${1:?usage: tools/record_play.sh PROGRAM}")
out=$(realpath "$(dirname "$0")/../docs/src/images")/play.png
work=$(mktemp -d)
cd "$work"

exec 3< <(exec "$program" play three_phase --no-open)
server=$!
trap 'kill "$server"; rm -r "$work"' EXIT
read -r _ _ address <&3

curl --fail --silent --noproxy '*' --output /dev/null "${address}change" --data '{"turn": 0, "action": {"at": ["747.967966ms", {"isolate": 3}]}}'
chromium --headless --no-sandbox --disable-gpu --hide-scrollbars --user-data-dir=profile --window-size=1300,830 \
  --virtual-time-budget=4000 --screenshot="$out" "$address#t=748ms" >/dev/null 2>&1
echo "$out has $(wc -c <"$out") bytes"
