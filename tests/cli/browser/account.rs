//! The reports of a run of programs, and of a gate.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

use super::driver::{Browser, colours};
use super::run::save_picture;
use crate::compose::stories::{HOSTILE, counter, shop};
use crate::lab::Sandbox;

#[track_caller]
fn assert_shows(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "{part:?} is not in\n{text}");
    }
}

/// Checks that the page needs no horizontal scrolling, and that it has a dark theme. Saves a picture of each look.
fn look_at(browser: &Browser, name: &str) {
    for (width, scheme) in [(1400, "light"), (1400, "dark"), (380, "light"), (380, "dark")] {
        browser.emulate_width(width);
        browser.emulate_scheme(scheme);
        let picture = browser.screenshot();
        save_picture(&format!("{name}-{width}-{scheme}.png"), &picture);
        assert!(colours(&picture).0 > 100);
        assert_eq!(browser.script("return document.documentElement.scrollWidth"), width);
        let is_dark = browser.script("return getComputedStyle(document.body).color.match(/\\d+/)[0] > 128");
        assert_eq!(is_dark, scheme == "dark");
    }
    assert_eq!(browser.console_errors(), [""; 0]);
}

/// Sets a control of the log, and returns the rows that are then shown.
fn filtered(browser: &Browser, id: &str, value: &str) -> Vec<String> {
    let rows = browser.script(&format!(
        "const it = document.getElementById('{id}');
         it.value = [...(it.options ?? [])].find((option) => option.text === '{value}')?.value ?? '{value}';
         it.dispatchEvent(new Event('input'));
         return [...document.querySelectorAll('.row')].map((row) => row.textContent)"
    ));
    serde_json::from_value(rows).unwrap()
}

#[test]
fn the_report_of_programs_opens_at_the_decisive_fault_and_its_log_can_be_searched() {
    let Some((browser, lab)) = Browser::start().zip(shop()) else { return };
    assert_eq!(lab.run(&["run", "compose.yaml", "--report", "run.html", "--chances=12"]).code, 1);
    browser.open(&lab.path("run.html"), "");
    assert_shows(
        &browser.text(),
        &["order 72 is lost", "test → shop POST /72 => no answer", "Chance of failure", HOSTILE],
    );
    assert_shows(&browser.text_of("detail"), &["cut: SIGKILL to shop"]);
    assert_shows(&browser.text_of("commands"), &["--at cut --exec shop", "--at cut --gdb shop"]);
    assert_eq!(browser.script("return document.images.length"), 0);
    assert_shows(&browser.text_of("evidence"), &["order 72 is lost", "SIGKILL to shop", " replay failures/"]);
    assert_shows(&browser.text_of("runs"), &["POST /72 => 201 Created", "POST /72 => no answer"]);
    browser.emulate_width(1400);
    let is_in_view = "const it = document.getElementById('parting');
                      return it.checkVisibility() && it.getBoundingClientRect().bottom < innerHeight";
    assert_eq!(browser.script(is_in_view), true);
    look_at(&browser, "account");

    assert_eq!(filtered(&browser, "kind", "requests").len(), 3);
    let found = filtered(&browser, "search", "post 73");
    assert!(matches!(&found[..], [row] if row.ends_with("POST /73 => 201 Created")), "{found:?}");
    browser.script("document.querySelector('.row').click()");
    assert_shows(&browser.text_of("detail"), &["HTTP on port 80, arrived after", "the response arrived after"]);
    let click_time = || {
        browser.script("document.querySelector('#told a').click()");
        browser.text_of("detail")
    };
    let address = browser.script("return location.hash");
    let told = click_time();
    browser.script("document.getElementById('to-violation').click()");
    assert!(browser.text_of("detail") != told && click_time() == told, "{told}");
    browser.open(&lab.path("run.html"), address.as_str().unwrap());
    assert_shows(&browser.text_of("detail"), &["POST /73"]);
    assert_eq!(browser.console_errors(), [""; 0]);
}

#[test]
fn the_report_of_a_gate_has_its_findings_with_links_and_what_was_reached() {
    let Some((browser, lab)) = Browser::start().zip(counter()) else { return };
    std::fs::create_dir(lab.path("reports")).unwrap();
    let said = lab.run(&["gate", "compose.yaml", "raft/default", "--seeds", "2", "--report", "reports/gate.html"]);
    assert_eq!(said.code, 1, "{}{}", said.out, said.err);
    browser.open_without_script(&lab.path("reports/gate.html"));
    assert_shows(
        &browser.text(),
        &[
            "app crashed with SIGSEGV",
            "in 2 of 2 seeds",
            "#0 store at source.c:10",
            "leader_completeness",
            "took effect",
            "Operations",
        ],
    );
    look_at(&browser, "gate");
    let links = browser.script("return [...document.links].filter((it) => !it.hash).map((it) => it.pathname)");
    let links: Vec<String> = serde_json::from_value(links).unwrap();
    assert!(links.len() == 4 && links.iter().all(|path| std::path::Path::new(path).is_file()), "{links:?}");
    browser.open(links.iter().find(|path| path.ends_with(".report.html")).unwrap().as_ref(), "");
    assert_shows(&browser.text(), &["crashed with SIGSEGV at address 0x0"]);
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_page_of_a_hundred_thousand_requests_works() {
    let Some(browser) = Browser::start() else { return };
    let (lab, scenario) = (Sandbox::new(), include_str!("../../../benches/report/requests.json"));
    lab.write("requests.json", scenario);
    assert_eq!(lab.run(&["run", "requests.json", "--report", "run.html"]).code, 0);
    let took = browser.open(&lab.path("run.html"), "");
    filtered(&browser, "kind", "requests");
    let shown = browser.text_of("shown");
    println!("{shown}, {took:?} to open");
    assert!(shown.starts_with("100,"));
}
