"""Prints the fields of a JSON result that users' programs may read. What depends on every event begins with "run: "."""

import json
import sys


def show(name: str, value: object) -> None:
    print(name, json.dumps(value, sort_keys=True))


try:
    got = json.load(sys.stdin)
except ValueError:
    # Without --json, only the exit code is compared.
    sys.exit()
for name in ("exit_code", "verdict", "kind", "seed"):
    if name in got:
        show(name, got[name])
if "outcome" in got:
    outcome = got["outcome"]
    show("ending", outcome["ending"])
    show("violated", (outcome["violation"] or {}).get("property"))
    show("properties", sorted(p["name"] for p in outcome["properties"]))
    for name in ("digest", "events", "ended_at", "operations"):
        show("run: " + name, outcome[name])
    show("run: counters", {name: count for name, count in outcome["counters"].items() if count})
    took_effect = {kind["kind"]: kind["took_effect"] for kind in outcome["ledger"] if kind["configured"]}
    show("run: faults", took_effect)
for scenario in got.get("scenarios", []):
    show("scenario", [scenario["file"], scenario["protocol"], scenario["runs"], scenario["missing"]])
    show("  properties", sorted(scenario["evaluated"]))
    show("  findings", len(scenario["findings"]))
    for finding in scenario.get("calls", {}).get("findings", []):
        show("  broken call", [finding["rule"], finding["route"]])
    for name in ("events", "empty", "evaluated", "facts"):
        show("run:   " + name, scenario[name])
for case in got.get("corpus", []):
    show("case", [case["file"], case["now"]])
if "valid" in got:
    for name in ("valid", "model", "level", "operations"):
        if name in got:
            show(name, got[name])
    show("anomalies", [anomaly["name"] for anomaly in got.get("anomalies", [])])
for cell in got.get("cells", []):
    show("cell", [cell["at"], cell["seeds"], sorted(cell["figures"])])
    show("run:   cell", [cell["digest"], cell["figures"]["served_time_share"]["value"]])
if "baseline" in got:
    show("worse than the baseline", got["baseline"]["worse"])
