//! Properties that hold for any traffic. The seed is fixed, so each run tests the same cases.

use std::sync::LazyLock;

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::Index;
use proptest::string::string_regex;
use proptest::test_runner::RngSeed;
use seedstorm_wire::{Connection, Pattern, Protocol, Routes};

use crate::{Decoded, Turns, calls, examples, recordings, shapes};

static CONVERSATIONS: LazyLock<Vec<Turns>> =
    LazyLock::new(|| recordings::all().into_values().chain(examples::all()).collect());

/// Texts with many quotes, brackets and keywords.
const TEXTS: &str = r"(A /graphql query=)?(SELECT | FROM |VALUES\(|IN\(|ARRAY\[|SET |[ -/:-@\[-`{}(),eé1\n]){0,60}";

/// A change at one place of a conversation.
#[derive(Clone, Debug)]
enum Damage {
    Overwrite(u8),
    Truncate,
    Insert(Vec<u8>),
}

fn damage() -> impl Strategy<Value = Damage> {
    prop_oneof![
        any::<u8>().prop_map(Damage::Overwrite),
        Just(Damage::Overwrite(0)),
        Just(Damage::Overwrite(0xff)),
        Just(Damage::Truncate),
        vec(any::<u8>(), 1..200).prop_map(Damage::Insert),
    ]
}

/// A conversation with up to three changes.
fn damaged_conversation() -> impl Strategy<Value = Turns> {
    (any::<Index>(), vec((any::<Index>(), any::<Index>(), damage()), 0..4)).prop_map(|(conversation, changes)| {
        let mut turns = conversation.get(&CONVERSATIONS).clone();
        for (turn, place, damage) in changes {
            let bytes = &mut turn.get_mut(&mut turns).1;
            let at = place.index(bytes.len() + 1);
            match damage {
                Damage::Overwrite(byte) if at < bytes.len() => bytes[at] = byte,
                Damage::Overwrite(_) | Damage::Truncate => bytes.truncate(at),
                Damage::Insert(inserted) => _ = bytes.splice(at..at, inserted),
            }
        }
        turns
    })
}

#[test]
fn single_bytes_give_the_same_messages() {
    for turns in CONVERSATIONS.iter() {
        assert_eq!(Decoded::in_pieces(turns, &[1]), Decoded::whole(turns));
    }
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 500,
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn any_split_gives_the_same_messages(
        turns in damaged_conversation(),
        sizes in vec(prop_oneof![1..10_usize, 1..3_000_usize], 1..8),
    ) {
        calls::follow(&turns);
        let whole = Decoded::whole(&turns);
        prop_assert!(whole.lines().iter().all(|line| line.len() < 20_000));
        prop_assert_eq!(Decoded::in_pieces(&turns, &sizes), whole);
    }

    #[test]
    fn any_text_is_a_request_and_a_pattern(
        text in string_regex(TEXTS).unwrap(),
    ) {
        for protocol in [Protocol::Http1, Protocol::Http2, Protocol::Postgres, Protocol::Mysql, Protocol::Redis] {
            let call = shapes::call(protocol, &text, &mut Routes::default());
            let _ = Pattern::new(&text).matches(&call);
            prop_assert!(Pattern::new(&call.shape).matches(&call) && !call.shape.contains('\n'));
        }
    }

    /// Repeated random bytes follow the start of a conversation, so that they reach a decoder.
    #[test]
    fn random_streams_leave_less_than_one_frame_in_each_buffer(
        conversation: Index,
        length: Index,
        noise in vec(any::<u8>(), 1..50),
    ) {
        let turns = conversation.get(&CONVERSATIONS);
        let (start, rest) = turns.split_at(length.index(turns.len()));
        let mut connection = Connection::default();
        for (side, bytes) in start {
            connection.push(*side, bytes);
        }
        for (side, _) in rest.iter().take(2) {
            connection.push(*side, &noise.repeat(200_000 / noise.len()));
            prop_assert!(connection.buffered_bytes(*side) < 64 << 10);
        }
    }
}
