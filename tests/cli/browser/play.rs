//! The exercises of the tutorial of `play`, with the mouse and with the keyboard alone.

use super::driver::Browser;
use crate::lab::Sandbox;
use crate::play::{Playing, run_shown};

const TAB: &str = "\u{e004}";
const ENTER: &str = "\u{e007}";

struct User<'a> {
    browser: &'a Browser,
    has_mouse: bool,
}

impl User<'_> {
    fn is(&self, condition: &str) -> bool {
        self.browser.script(&format!("return {condition}")) == true
    }

    fn focus(&self, id: &str) {
        let has_focus = || self.is(&format!("document.activeElement.id === '{id}'"));
        for _ in 0..300 {
            if has_focus() {
                return;
            }
            self.browser.press(TAB);
        }
        panic!("the tab key does not reach {id}");
    }

    fn await_page(&self) {
        self.browser.wait("return document.documentElement.ariaBusy !== 'true'");
    }

    fn push(&self, id: &str) {
        if self.has_mouse {
            self.browser.click(id, [8.0, 8.0]);
        } else {
            self.focus(id);
            self.browser.press(ENTER);
        }
        self.await_page();
    }

    /// Goes from change to change until a node's row has these words.
    fn step_until(&self, node: usize, words: &str) {
        let row = format!("document.querySelectorAll('#nodes tr')[{}].innerText", node + 1);
        for _ in 0..40 {
            if self.is(&format!("{row}.includes('{words}')")) {
                return;
            }
            self.push("change-on");
        }
        panic!("n{node} never shows {words}");
    }

    /// Plays until the playback stops, and returns the headline.
    fn play(&self) -> String {
        self.browser.script("document.getElementById('speed').value = 64");
        self.push("play");
        self.browser.wait("return document.getElementById('play').textContent === 'play'");
        assert!(self.is("document.getElementById('cluster').classList.contains('violated')"));
        self.browser.script("return document.querySelector('h1').textContent").as_str().unwrap().to_owned()
    }

    fn open(&self, lab: &Sandbox, protocol: &str, fragment: &str) -> Playing {
        let playing = Playing::start(lab, &[protocol]);
        self.browser.visit(&format!("{}{fragment}", playing.address));
        playing
    }
}

fn do_the_exercises(has_mouse: bool) {
    let Some(browser) = &Browser::start() else { return };
    let (user, lab) = (User { browser, has_mouse }, Sandbox::new());

    let _two_phase = user.open(&lab, "two_phase", "");
    user.step_until(2, "uncertain");
    user.push("power-0");
    assert!(user.play().starts_with("VIOLATED: never_blocks") && browser.text().contains("n0 crashed"));

    let _three_phase = user.open(&lab, "three_phase", "");
    user.step_until(2, "pre-committed");
    user.push("links-3");
    assert_eq!((browser.text_of("clock"), browser.text_of("links-3")), ("0.747967s".into(), "rejoin".into()));
    assert!(user.play().starts_with("VIOLATED: agreement"));
    user.push("save");
    browser.wait("return document.querySelector('#saved code') !== null");
    let command = browser.script("return document.querySelector('#saved code').textContent");
    assert_eq!(run_shown(&lab, command.as_str().unwrap()).json()["outcome"]["digest"], browser.text_of("digest"));

    let _raft = user.open(&lab, "raft", "");
    if has_mouse {
        // A headless browser has no list to click into.
        browser.script("const bug = document.getElementById('bug'); bug.value = 'local-read'; bug.dispatchEvent(new Event('change'))");
    } else {
        user.focus("bug");
        browser.press(&format!(" local-read{ENTER}"));
    }
    user.await_page();
    // By then, the leader has committed an entry.
    (0..30).for_each(|_| user.push("change-on"));
    user.push("links-4");
    assert!(user.play().starts_with("VIOLATED: fresh_reads"));
    user.push("undo");
    assert!(browser.text().starts_with("HOLDS") && browser.text_of("faults").is_empty());
    assert_eq!(browser.console_errors(), [""; 0]);
}

#[test]
fn the_exercises_work_with_the_mouse() {
    do_the_exercises(true);
}

#[test]
fn the_exercises_work_with_the_keyboard() {
    do_the_exercises(false);
}

#[test]
fn links_and_messages_take_clicks_and_the_playback_goes_on() {
    let Some(browser) = &Browser::start() else { return };
    let (user, lab) = (User { browser, has_mouse: true }, Sandbox::new());
    let _playing = user.open(&lab, "two_phase", "#t=727ms");
    let faults = || browser.script("return [...document.querySelectorAll('#faults span')].map((it) => it.textContent)");
    user.push("drop-0");
    browser.click("link-0-2", [0.0, 20.0]);
    user.await_page();
    assert_eq!(faults(), serde_json::json!(["drop prepare n0 → n3", "cut n0 ↔ n2"]));
    user.push("delay-2");
    assert!(faults().to_string().contains("prepare n0 → n2 takes 504ms"), "{}", faults());

    browser.script("document.getElementById('skip').checked = false");
    user.push("play");
    user.push("pause-1");
    assert_eq!([browser.text_of("play"), browser.text_of("pause-1")], ["pause", "resume"]);
    browser.script("location.hash = '#t=10.01s'");
    browser.wait("return document.getElementById('clock').textContent === '10.010000s'");
    user.push("power-1");
    assert!(browser.text_of("refusal").starts_with("faults end at 10s"));
    browser.emulate_width(360);
    assert!(user.is("document.documentElement.scrollWidth <= innerWidth"));
}
