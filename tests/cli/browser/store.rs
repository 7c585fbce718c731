//! The report of a wrong result of a store.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

use super::driver::Browser;
use crate::cluster::wrong_results::stale_read;

#[test]
fn it_opens_at_the_write_and_the_read_and_a_click_selects_the_fault_between_them() {
    let Some((browser, lab)) = Browser::start().zip(stale_read()) else { return };
    assert_eq!(lab.run(&["run", "s.json", "--report", "run.html"]).code, 1);
    browser.open(&lab.path("run.html"), "");
    let (evidence, text) = (browser.text_of("evidence"), browser.text());
    for part in [r#"put k1 "newxxx…" => acknowledged"#, r#"get k1 => "old""#, "c was cut off from a, b"] {
        assert!(evidence.contains(part), "{evidence}");
    }
    assert!(["Value(", "Put(", "Get(", "xxxx"].iter().all(|it| !text.contains(it)), "{text}");
    let read = browser.text_of("detail");
    assert!(read.contains("client → c: GET"), "{read}");

    // The lanes are those of the client, a, b and c, and only that of c has a band.
    let size = browser.script(
        "const it = document.getElementById('diagram'); it.scrollIntoView(); return [it.clientWidth, it.clientHeight]",
    );
    let [width, height]: [f64; 2] = serde_json::from_value(size).unwrap();
    for (lane, is_struck) in [(2.5, false), (3.5, true)] {
        browser.click("diagram", [width * 0.7, 38.0 + (height - 38.0) / 4.0 * lane]);
        let detail = browser.text_of("detail");
        assert_eq!(detail.contains("cut: partition"), is_struck, "{detail}");
    }

    let click = |selector: &str| {
        browser.script(&format!("document.querySelector('{selector}').click()"));
        browser.text_of("detail")
    };
    for _ in 0..2 {
        assert!(click("[data-kind=acknowledged] a").contains("client → a: SET"));
        assert_eq!(click("#to-violation"), read);
    }
    assert_eq!(browser.console_errors(), [""; 0]);
}
