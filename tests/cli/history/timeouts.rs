//! Histories in which many writes time out.

use super::unsaid::gives;

/// A history of 3,000 writes, each followed by a read. Every third write times out, and of those every fifth takes
/// effect. At the end, a read returns `last`.
fn history(last: u32) -> String {
    let operation = |process: u32, f: &str, end: &str, value: u32| {
        let event = |kind: &str| format!("{{:process {process}, :type :{kind}, :f :{f}, :value {value}}}\n");
        event("invoke") + &event(end)
    };
    let (mut text, mut held) = (String::new(), 0);
    for value in 1..=3_000 {
        let is_answered = value % 3 != 0;
        if is_answered || value % 5 == 0 {
            held = value;
        }
        text += &operation(value, "write", if is_answered { "ok" } else { "info" }, value);
        text += &operation(0, "read", "ok", held);
    }
    text + &operation(0, "read", "ok", last)
}

#[test]
fn a_write_that_timed_out_may_take_effect_much_later() {
    gives(&history(3), &["--memory", "64MiB"], 0, &["linearizable"]);
}

#[test]
fn a_stale_read_among_many_timeouts_is_explained() {
    // The first of these values was acknowledged. The second timed out, but has been read and overwritten.
    for stale in [2_990, 2_985] {
        let stuck = format!("read → {stale}");
        let texts = ["linearizable up to line 12001, but not up to line 12002", &stuck, "; minimal: "];
        gives(&history(stale), &["--memory", "64MiB"], 1, &texts);
    }
}
