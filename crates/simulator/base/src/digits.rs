//! Formats numbers for people, alone or with a noun.

/// Formats a number with commas between thousands.
#[must_use]
pub fn count(n: u64) -> String {
    let digits = n.to_string();
    let mut text = String::with_capacity(digits.len() + digits.len() / 3);
    for (place, digit) in digits.chars().enumerate() {
        if place > 0 && (digits.len() - place).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// Formats a number and its noun, which gets an `s` unless the number is one.
#[must_use]
pub fn plural(n: u64, thing: &str) -> String {
    format!("{} {thing}{}", count(n), one_or_many(n, "", "s"))
}

/// Chooses the words that agree with a number, such as "crash" or "crashes", and "is" or "are".
#[must_use]
pub const fn one_or_many(n: u64, one: &'static str, many: &'static str) -> &'static str {
    if n == 1 { one } else { many }
}
