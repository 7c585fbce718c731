//! Draws a number and makes three assertions. With the argument `fail`, the first one fails.

use antithesis_sdk::{antithesis_init, assert_always, assert_sometimes, random};
use serde_json::json;

fn main() {
    antithesis_init();
    let (number, args) = (random::get_random(), std::env::args().collect::<Vec<_>>());
    println!("draw {number}");
    assert_always!(args[1] != "fail", "the balance is never negative", &json!({ "draw": number.to_string() }));
    assert_sometimes!(number % 2 == 0, "the draw is even", &json!({}));
    if args.len() > 2 {
        assert_sometimes!(true, "a refund happens", &json!({}));
    }
}
