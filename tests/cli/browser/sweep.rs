//! The page of a sweep.

use std::process::Command;

use seedstorm::sweep::axis::Axis;
use serde_json::{Value, json};
use tempfile::TempDir;

use super::driver::{Browser, colours};
use super::run::save_picture;

const SCENARIO: &str = r#"{ "seedstorm": 1, "about": "replicas on a network that loses messages", "protocol": "raft", "nodes": 3,
  "workload": { "kind": "kv", "clients": 2, "ops": 30, "keys": 2 }, "run_for": "3s", "settle": "1s" }"#;

/// Opens the page of a sweep over loss and nodes, with these additional options.
fn open_sweep(browser: &Browser, options: &[&str]) -> TempDir {
    let folder = TempDir::new().unwrap();
    std::fs::write(folder.path().join("lossy.json"), SCENARIO).unwrap();
    let args = ["sweep", "lossy.json", "--vary", "network.loss=0%..20%/10%", "--vary", "nodes=3,5", "--seeds", "20"];
    let output = Command::new(env!("CARGO_BIN_EXE_seedstorm"))
        .current_dir(folder.path())
        .args(args)
        .args(options)
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    browser.open_without_script(&folder.path().join("reports/lossy/index.html"));
    folder
}

#[test]
fn it_shows_charts_figures_and_the_command() {
    let Some(browser) = Browser::start() else { return };
    let _folder = open_sweep(&browser, &[]);
    // Charts are SVG, so their labels are part of the text.
    let text = browser.script("return document.body.textContent").as_str().unwrap().to_owned();
    for words in [
        "Raft: What changes with message loss and nodes?",
        "How long do operations take? 99th percentile",
        "replicas on a network that loses messages",
        "6 cells (3 values of network.loss × 2 values of nodes), 120 runs",
        "seedstorm sweep lossy.json --vary network.loss=0%..20%/10% --vary nodes=3,5 --seeds 20",
        "The share of operations that were answered",
        "5 nodes",
        "Metrics",
        "No run violated a property.",
        "\"protocol\": \"raft\"",
    ] {
        assert!(text.contains(words), "{words:?} is not in\n{text}");
    }
    let picture = browser.screenshot();
    save_picture("sweep.png", &picture);
    let (different, most) = colours(&picture);
    assert!(different > 100 && most < 0.95, "{different} colours, {most} of the picture in one of them");
    assert_eq!(browser.console_errors(), [""; 0]);
}

#[test]
fn four_charts_stand_in_pairs_or_shrink_and_the_rest_is_folded() {
    let Some(browser) = Browser::start() else { return };
    let _folder = open_sweep(&browser, &["--metric", "availability,latency,messages_per_operation"]);
    let charts = "[...document.querySelectorAll('svg')].filter((chart) => chart.checkVisibility())";
    let shown = format!("return {charts}.map((chart) => chart.closest('figure').id)");
    let rows = format!("return new Set({charts}.map((chart) => chart.getBoundingClientRect().top)).size");
    // Text is drawn at 12 pixels, and a unit of the view box is a tenth of a pixel.
    let fit = format!(
        "return {charts}.every((chart) => {{ const {{ right, width }} = chart.getBoundingClientRect(); \
         return right <= innerWidth && 120 * width / chart.viewBox.baseVal.width >= 10; }})"
    );
    for (width, expected) in [(1400, 2), (1000, 2), (700, 4), (420, 4)] {
        browser.emulate_width(width);
        let four = json!(["availability", "availability-heat", "latency-p99", "messages_per_operation"]);
        assert_eq!(browser.script(&shown), four, "{width} pixels");
        assert_eq!(browser.script(&rows), expected, "{width} pixels");
        assert_eq!(browser.script(&fit), true, "{width} pixels");
        assert_eq!(browser.script("return document.documentElement.scrollWidth"), width);
    }
    let scrolls = "const table = document.querySelector('.wide'); table.scrollLeft = 100; return table.scrollLeft";
    assert_eq!(browser.script(scrolls), 100);
    browser.script("document.querySelector('.more summary').click()");
    assert!(browser.script(&shown).as_array().unwrap().len() > 6);
}

const MARKUP: &str = "GET /</text><img src=x>\u{1b}[2J";

/// The results of a default sweep in which the cache is never called, and the load ends before its outage.
fn application_results() -> Value {
    let figure = |value: f64| json!({ "value": value, "low": value, "high": null, "runs": 2 });
    let mut links = [["tests", "api"], ["api", "db"], ["db", "db"], ["api", "mail"], ["mail", "db"], ["db", "api"]]
        .map(|ends| json!(ends))
        .to_vec();
    links.extend((0..16).flat_map(|n| [json!(["api", format!("shard{n}")]), json!([format!("shard{n}"), "db"])]));
    let cell = |number: usize, at: [&str; 2], round_trip: f64| {
        let figures = |calls: f64| {
            json!({ "requests": figure(8.0), "outages": figure(0.0), "availability": figure(1.0),
                "latency.p50": figure(calls * round_trip), "calls_to_db": figure(calls) })
        };
        let route = |name: &str, calls| json!({ "part": { "route": name }, "figures": figures(calls) });
        let mut parts = vec![route(MARKUP, 1.0), route(&format!("SELECT {}id FROM orders", "name, ".repeat(80)), 5.0)];
        parts.extend(links.iter().map(|it| json!({ "part": { "link": it }, "figures": { "requests": figure(1.0) } })));
        json!({ "cell": number, "at": at, "seeds": 2, "digest": "0".repeat(32), "figures": figures(3.0),
            "parts": parts })
    };
    let metrics = [("availability", "share"), ("calls_to_db", "number"), ("latency", "seconds")]
        .map(|(name, unit)| json!({ "name": name, "about": "", "unit": unit, "more_is_better": false }));
    let vary = ["db.latency=0ms,10ms", "cache.outage=0s,5s"].map(|axis| Axis::parse(axis).unwrap());
    json!({
        "seedstorm": 1, "version": env!("CARGO_PKG_VERSION"), "command": "seedstorm sweep", "metrics": metrics,
        "design": { "about": "", "scenario": {}, "vary": vary, "seeds": [0, 2],
            "application": { "one_at_a_time": true } },
        "cells": [cell(0, ["0ms", "0s"], 0.001), cell(1, ["10ms", "0s"], 0.011), cell(2, ["0ms", "5s"], 0.001)],
    })
}

#[test]
fn an_application_has_a_map_routes_as_text_and_notes() {
    let Some(browser) = Browser::start() else { return };
    let folder = TempDir::new().unwrap();
    std::fs::write(folder.path().join("shop.json"), application_results().to_string()).unwrap();
    let args = ["merge", "shop.json", "--out", "shop"];
    let output = Command::new(env!("CARGO_BIN_EXE_seedstorm")).current_dir(folder.path()).args(args).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    browser.open_without_script(&folder.path().join("shop/index.html"));
    let text_of = |selector: &str| {
        browser.script(&format!("return document.querySelector('{selector}').textContent")).as_str().unwrap().to_owned()
    };
    for text in [text_of("body"), String::from_utf8(output.stdout).unwrap()] {
        for words in
            ["db.latency 10ms", "at least 33ms", "cache had no calls", "no outage happened with cache.outage 5s"]
        {
            assert!(text.contains(words), "{words:?} is not in\n{text}");
        }
        assert!(!text.contains("db had no calls"), "{text}");
    }
    for text in [text_of(".routes"), text_of("#latency-p50-by-db-latency")] {
        for words in [&MARKUP.escape_default().to_string(), "id FROM orders", "all requests"] {
            assert!(text.contains(words), "{words:?} is not in\n{text}");
        }
    }
    assert_eq!(browser.script("return document.querySelectorAll('.map rect').length"), 20);
    let crossings = "const boxes = [...document.querySelectorAll('.map rect')]; \
        return [...document.querySelectorAll('.map path')].filter((path) => { \
          for (let at = 2; at < path.getTotalLength() - 2; at += 8) { \
            const point = path.getPointAtLength(at); \
            if (boxes.some((box) => box.isPointInFill(point))) return true; } }).map((path) => path.textContent)";
    assert_eq!(browser.script(crossings), json!([]));
    browser.script("document.querySelectorAll('details').forEach((it) => { it.open = true; })");
    for width in [1400, 420] {
        browser.emulate_width(width);
        assert_eq!(browser.script("return document.documentElement.scrollWidth"), width);
    }
    assert_eq!(browser.console_errors(), [""; 0]);
}
