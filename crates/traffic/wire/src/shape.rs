//! What the shapes of all protocols share: their limit, and the test for words that are values and not names.

use std::sync::Arc;

use crate::digest::Digest;

/// How many bytes of a route, a statement or a command are kept.
const MAX_SHAPE_BYTES: usize = 200;
/// Stands between the start of a long shape and its hash.
pub(crate) const CLIPPED: &str = " ...~";

const NAMES_WITH_DIGITS: &str = "2fa 3ds a11y auth0 b2b b2c base64 e2e ec2 fido2 h2 http2 i18n ipv4 ipv6 k8s l10n m3u8 \
    md5 mp3 mp4 oauth1 oauth2 p2p s3 saml2 sha1 sha256 sha512 u2f utf8 web3 x509";

/// Whether a list of words, separated by spaces, has this one.
pub(crate) fn is_among(word: &str, list: &str) -> bool {
    let is_gap = |at: usize| list.as_bytes().get(at).is_none_or(|&byte| byte == b' ');
    !word.is_empty() && list.match_indices(word).any(|(at, _)| is_gap(at.wrapping_sub(1)) && is_gap(at + word.len()))
}

/// Puts a shape on one line of limited length. A hash keeps long shapes with the same start apart.
pub(crate) fn bounded(text: &str) -> Arc<str> {
    let is_break = |char: char| char.is_control() || char.is_whitespace();
    let end = (0..=text.len().min(MAX_SHAPE_BYTES)).rfind(|&end| text.is_char_boundary(end)).unwrap_or(0);
    let start = text[..end].replace(is_break, " ");
    if end == text.len() {
        return start.into();
    }
    let words = start.rsplit_once([' ', '/']).map_or(&*start, |(words, _)| words);
    let hash = Digest::of(text).0;
    format!("{words}{CLIPPED}{:08x}", (hash ^ hash >> 32) as u32).into()
}

/// A shape that is too long for [`bounded`]. If it has thousands of bytes, it loses its middle.
pub(crate) fn long(text: &str) -> Option<Arc<str>> {
    const KEPT_BYTES: usize = 4_000;
    if text.len() <= 2 * KEPT_BYTES {
        return (text.len() > MAX_SHAPE_BYTES).then(|| text.into());
    }
    let boundary = |at: usize| (at..).find(|&at| text.is_char_boundary(at)).unwrap_or(at);
    let (start, end) = (boundary(KEPT_BYTES), boundary(text.len() - KEPT_BYTES));
    Some(format!("{} ... {}", &text[..start], &text[end..]).into())
}

/// Whether it is a version of an API, such as `v1`, `v2.1` or `v1beta1`.
pub(crate) fn is_version(word: &str) -> bool {
    let Some(number) = word.strip_prefix(['v', 'V']) else { return false };
    let is_number = |char: char| char.is_ascii_digit() || char == '.';
    let stage = number.trim_start_matches(is_number);
    (1..=4).contains(&(number.len() - stage.len()))
        && matches!(stage.trim_end_matches(is_number), "" | "alpha" | "beta")
}

/// Whether a word is too long or too hard to pronounce for a name, or is hexadecimal.
fn looks_random(word: &[u8]) -> bool {
    let count = |test: fn(&u8) -> bool| word.iter().filter(|byte| test(byte)).count();
    let is_vowel = |byte: &u8| b"aeiouy".contains(&byte.to_ascii_lowercase());
    let humps = word.windows(2).filter(|pair| pair[0].is_ascii_lowercase() && pair[1].is_ascii_uppercase()).count();
    let length = word.len();
    length >= 7 && count(u8::is_ascii_hexdigit) == length
        || length >= 8 && humps >= 2 && count(u8::is_ascii_uppercase) * 5 >= length * 2
        || length >= 10 && count(is_vowel) * 6 < length
        || humps == 0 && (length >= 28 || word.split(is_vowel).any(|consonants| consonants.len() >= 7))
        || count(|byte| b"jqxz".contains(&byte.to_ascii_lowercase())) >= 3
}

/// Whether a segment of a path or a key is a value, such as an id, a token or an e-mail address.
pub(crate) fn is_value(segment: &str) -> bool {
    let is_value_word = |word: &str| {
        if word.bytes().all(|byte| byte.is_ascii_alphabetic()) {
            return looks_random(word.as_bytes());
        }
        !is_version(word) && !is_among(&word.to_ascii_lowercase(), NAMES_WITH_DIGITS)
    };
    !is_version(segment) && segment.split(['-', '_', '.', '$', '*', ':']).any(is_value_word)
}

/// Replaces the generated end of a name, as in `celery-task-meta-#`.
pub(crate) fn without_generated_end(name: &str) -> String {
    if !is_value(name) {
        return name.to_owned();
    }
    let is_fixed =
        |word: &&str| word.bytes().all(|byte| byte.is_ascii_lowercase() || b"-_.".contains(&byte)) && !is_value(word);
    let words = name.split_inclusive(['-', '_', '.']).take_while(is_fixed);
    let length: usize = words.map(str::len).sum();
    // A random token may begin with a few small letters and a hyphen.
    format!("{}#", if length < 4 || name.contains('@') { "" } else { &name[..length] })
}
