//! Reads randomly corrupted histories: the readers always return a result, and each error has a position in the text.

use super::shared::files;
use super::{Format, SAMPLES, events};
use seedstorm_base::rng::{RandomSource, RngKey, Seed};

const MUTATIONS: usize = 20_000;

/// Longer texts are cut to this size, because an error does not need a thousand lines around it.
const WINDOW: usize = 600;

struct Mutator<D> {
    rng: D,
}

impl<D: RandomSource> Mutator<D> {
    fn below(&mut self, limit: usize) -> usize {
        (self.rng.next() % limit.max(1) as u64) as usize
    }

    fn mutate(&mut self, text: &mut Vec<u8>) {
        let at = self.below(text.len());
        let end = (at + self.below(40)).min(text.len());
        match self.below(6) {
            0 if !text.is_empty() => text[at] ^= 1 << self.below(8),
            1 => text.truncate(at),
            2 => drop(text.drain(at..end)),
            3 => text.extend_from_within(at..end),
            4 => {
                let pieces: [&[u8]; 12] =
                    [b"[", b"]", b"{", b"}", b"(", b")", b"\"", b"\\", b"#", b"#_", b"\n", &[0xff]];
                let piece = pieces[self.below(pieces.len())];
                drop(text.splice(at..at, piece.iter().copied()));
            }
            _ => {
                let mut lines: Vec<&[u8]> = text.split(|&byte| byte == b'\n').collect();
                let (one, other) = (self.below(lines.len()), self.below(lines.len()));
                lines.swap(one, other);
                *text = lines.join(&b'\n');
            }
        }
    }
}

#[test]
fn no_text_causes_a_panic_or_an_error_outside_the_text() {
    let mut texts: Vec<Vec<u8>> = SAMPLES.iter().map(|(_, sample)| sample.as_bytes().to_vec()).collect();
    texts.extend(files().into_iter().map(|(_, text)| text.into_bytes()));
    let mut mutator = Mutator { rng: RngKey::new(Seed(7)).stream() };
    let formats = [None, Some(Format::Edn), Some(Format::Log), Some(Format::Maps), Some(Format::Jsonl)];
    let (mut errors, mut whole) = (0, 0);
    for n in 0..MUTATIONS {
        let text = &texts[n % texts.len()];
        let from = mutator.below(text.len().saturating_sub(WINDOW));
        // Half of the texts start at the beginning of the history. Otherwise almost every error would be at the start
        // of the text.
        let from = if n % 2 == 0 { 0 } else { from };
        let mut text = text[from..(from + WINDOW).min(text.len())].to_vec();
        for _ in 0..=mutator.below(3) {
            mutator.mutate(&mut text);
        }
        let lines = text.split(|&byte| byte == b'\n').count() as u64;
        let format = formats[if n % 4 == 0 { mutator.below(formats.len()) } else { 0 }];
        let mut events = events(&text[..], format);
        let error = events.by_ref().take(text.len() + 1).find_map(Result::err);
        assert_eq!(events.next(), None, "the iterator continues");
        match error {
            Some(error) => {
                let shown = String::from_utf8_lossy(&text);
                assert!((1..=lines).contains(&error.line), "{error}\n{shown}");
                assert!(!error.message.is_empty() && error.column != Some(0), "{error}\n{shown}");
                errors += 1;
            }
            None => whole += 1,
        }
    }
    assert!(errors > MUTATIONS / 2 && whole > MUTATIONS / 50, "{errors} errors, {whole} without");
}
