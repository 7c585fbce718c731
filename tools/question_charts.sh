#!/usr/bin/env bash
# Draws the charts that scenarios/README.md links, with the commands of their rows. A link to
# reports/questions/SWEEP-CHART.svg stands for the chart CHART of sweeps/SWEEP. This takes about two processor minutes.
#
#     tools/question_charts.sh PROGRAM
set -euo pipefail
program=$(realpath "${1:?usage: tools/question_charts.sh PROGRAM}")
root=$(realpath "$(dirname "$0")/..")
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
cd "$scratch"

mkdir -p "$root/reports/questions"
row='seedstorm sweep sweeps/([a-z-]+) --seeds ([0-9]+).*reports/questions/([a-z0-9-]+\.svg)'
while read -r line; do
  [[ $line =~ $row ]] || continue
  sweep=${BASH_REMATCH[1]} seeds=${BASH_REMATCH[2]} file=${BASH_REMATCH[3]}
  "$program" sweep "sweeps/$sweep" --seeds "$seeds" </dev/null
  cp "reports/$sweep/${file#"$sweep"-}" "$root/reports/questions/$file"
done <"$root/scenarios/README.md"
