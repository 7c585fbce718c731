#!/usr/bin/env bash
# Records docs/src/images/replay.gif: the cluster view of a failing run of Raft. It needs chromium and ffmpeg.
#
#     tools/record_replay.sh PROGRAM
set -euo pipefail
program=$(realpath "${1:?usage: tools/record_replay.sh PROGRAM}")
out=$(realpath "$(dirname "$0")/../docs/src/images")/replay.gif
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
cd "$work"

"$program" run raft --seed 95 --bug length-only-check --report run.html >/dev/null || [ $? -eq 1 ]

# frame MICROSECONDS SECONDS: takes a picture at an instant of the run, to be shown for this long.
frame() {
  chromium --headless --no-sandbox --disable-gpu --hide-scrollbars --user-data-dir=profile --window-size=1400,504 \
    --virtual-time-budget=4000 --screenshot="$1.png" "file://$work/run.html#t=$1us" >/dev/null 2>&1
  printf 'file %s.png\nduration %s\n' "$1" "$2" >>frames
}

# The entry is committed, and later n2 wins the election without it.
for at in $(seq 834000 400 840400); do frame "$at" 0.15; done
frame 840672.285 2
for at in $(seq 1810000 250 1818000); do frame "$at" 0.15; done
frame 1818132.017 4
echo "file 1818132.017.png" >>frames

ffmpeg -loglevel error -y -f concat -i frames -fps_mode vfr \
  -vf 'split[a][b];[a]palettegen=max_colors=64:stats_mode=diff[palette];[b][palette]paletteuse=dither=none' "$out"
echo "$out has $(wc -c <"$out") bytes"
