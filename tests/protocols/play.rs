//! Random actions of `play` on each protocol.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::path::Path;
use std::rc::Rc;

use seedstorm::process::{NodeId, Span};
use seedstorm::rng::{RandomSource, RngKey, Seed};
use seedstorm::runner::{self, BUILT_IN, RunOptions, Runner, runner_for};
use seedstorm::scenario::Document;
use seedstorm::sim::{Ending, Record, RecordKind};
use seedstorm::time::Time;
use seedstorm_cli::commands::play::action::{Action, Message, Move};
use seedstorm_cli::commands::play::board::{Board, Position};
use serde_json::{Value, json};

use crate::scaled;

const RUN_FOR: Span = Span::secs(3);

/// A protocol's starting scenario with these faults, or with its own. Every third seed has links that keep the order.
fn board(protocol: &str, faults: Option<Value>, seed: u64) -> Board<'static> {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("scenarios/{protocol}/start.json"));
    let mut document = Document::load(&path).unwrap();
    document.value_mut()["run_for"] = RUN_FOR.to_string().into();
    document.value_mut()["network"] = json!({ "fifo": seed % 3 == 2 });
    if let Some(faults) = faults {
        document.value_mut()["faults"] = faults;
    }
    let runner = runner_for(BUILT_IN, &document).unwrap();
    let (scenario, plan) = runner::prepare(runner, &document, Seed(seed)).unwrap();
    Board::new(runner, Position::of(&scenario, &plan, Seed(seed))).unwrap()
}

/// What nodes and clients do and see. A trace also says how long a fault lasts, and has a loss at the sending.
fn events(board: &Board<'_>) -> Vec<(Time, String)> {
    let events = Rc::new(RefCell::new(Vec::new()));
    let seen = Rc::clone(&events);
    let tracer = Box::new(move |record: &Record| {
        if !matches!(record.what, RecordKind::Fault | RecordKind::Lost | RecordKind::Twice) {
            seen.borrow_mut().push((record.at, record.to_string()));
        }
    });
    let options = RunOptions { tracer: Some(tracer), ..RunOptions::default() };
    board.runner.run(&board.now.scenario, board.now.plan.clone(), options).unwrap();
    events.take()
}

/// A move at about this instant, and its exact instant. Few nodes are chosen, so that repairs often find a fault.
fn random_move(board: &Board<'_>, at: Time, kinds: u64, random: &mut dyn RandomSource) -> (Time, Move) {
    let [a, b] = [0; 2].map(|_| NodeId(random.below(3) as u32));
    let fates = &board.now.fates;
    let message = fates.iter().find(|it| it.sent_at >= Some(at)).map(|it| {
        let beside = fates.iter().filter(|other| (other.from, other.to, other.sent_at) == (it.from, it.to, it.sent_at));
        let place = random.below(beside.count() as u64) as usize;
        Message { from: it.from, to: it.to, sent_at: it.sent_at.unwrap(), place }
    });
    match (random.below(kinds), message) {
        (0, _) => (at, Move::Crash(a)),
        (1, _) => (at, Move::Restart(a)),
        (2, _) => (at, Move::Pause(a)),
        (3, _) => (at, Move::Resume(a)),
        (4, _) => (at, Move::Isolate(a)),
        (5, _) => (at, Move::Rejoin(a)),
        (6, _) => (at, Move::Cut(a, b)),
        (7, Some(message)) => (message.sent_at + Span(random.below(Span::ms(8).0)), Move::Drop(message)),
        (8, Some(message)) => (message.sent_at + Span::us(1), Move::Delay(message, Span::ms(300))),
        _ => (at, Move::Heal(a, b)),
    }
}

fn saved_digest(board: &Board<'_>) -> seedstorm::rng::Digest {
    let folder = tempfile::tempdir().unwrap();
    let document = Document::load(Path::new(&board.save(folder.path()).unwrap().file)).unwrap();
    let (scenario, plan) = runner::prepare(board.runner, &document, board.now.position.seed).unwrap();
    board.runner.run(&scenario, plan, RunOptions::default()).unwrap().outcome.digest
}

#[test]
fn actions_keep_the_past_the_promises_and_the_saved_digest() {
    let has_states = |runner: &&&dyn Runner| !runner.capabilities().has_opaque_nodes;
    let mut made = BTreeSet::new();
    for protocol in BUILT_IN.iter().filter(has_states).map(|runner| runner.name()) {
        // Three-phase commit promises agreement only under crashes.
        let kinds = if protocol == "three_phase" { 2 } else { 10 };
        for seed in 0..scaled(3) {
            let mut board = board(protocol, (seed % 2 == 0).then(|| json!({})), seed);
            let (first, mut before) = (board.now.outcome.digest, events(&board));
            let mut random = RngKey::new(Seed(seed)).fold_in_str(protocol).stream();
            for _ in 0..20 {
                let (at, what) = random_move(&board, Time(random.below(RUN_FOR.0)), kinds, &mut random);
                if board.apply(Action::At(at, what)).is_err() {
                    continue;
                }
                made.insert(format!("{what:?}").split('(').next().unwrap().to_owned());
                let (after, case) = (events(&board), format!("{protocol}, seed {seed}, {what:?} at {at}"));
                let past = |events: &[(Time, String)]| events.partition_point(|event| event.0 < at);
                assert!(before[..past(&before)] == after[..past(&after)], "{case}: the past has changed");
                assert_ne!(board.now.outcome.ending, Ending::Safety, "{case}: {:?}", board.now.outcome.violation);
                before = after;
            }
            assert_eq!(saved_digest(&board), board.now.outcome.digest, "{protocol}, seed {seed}");
            while board.apply(Action::Undo).is_ok() {}
            assert_eq!(board.now.outcome.digest, first, "{protocol}, seed {seed}");
        }
    }
    assert_eq!(made.len(), 10, "{made:?}");
}

#[test]
fn healing_one_link_leaves_the_others_of_its_partition_cut() {
    let (mut board, at) = (board("heartbeat", Some(json!({})), 0), |ms| Time::ZERO + Span::ms(ms));
    board.apply(Action::At(at(500), Move::Isolate(NodeId(0)))).unwrap();
    board.apply(Action::At(at(1_000), Move::Heal(NodeId(0), NodeId(1)))).unwrap();
    let events = events(&board);
    let senders = |from, to| -> BTreeSet<&str> {
        let within = events.iter().filter(|event| (at(from)..at(to)).contains(&event.0));
        within.filter_map(|event| event.1.strip_prefix("deliver n0 ")?.split(' ').next()).collect()
    };
    assert_eq!((senders(501, 1_000), senders(1_000, 3_000)), (BTreeSet::new(), BTreeSet::from(["n1"])));
    let refused = board.apply(Action::At(at(2_000), Move::Heal(NodeId(0), NodeId(1)))).unwrap_err();
    assert_eq!(refused.message, "no fault cuts this link");
}

#[test]
fn a_dropped_or_delayed_message_is_the_chosen_one() {
    let mut board = board("heartbeat", Some(json!({})), 0);
    let chosen = board.now.fates[20].clone();
    let message = Message { from: chosen.from, to: chosen.to, sent_at: chosen.sent_at.unwrap(), place: 0 };
    let fate = |board: &Board<'_>| serde_json::to_value(board.now.fates[20].fate).unwrap();
    let delay = |board: &Board<'_>| serde_json::from_value::<Span>(fate(board)["deliver"].clone()).unwrap();
    let usual = delay(&board);
    board.apply(Action::At(message.sent_at, Move::Delay(message, Span::secs(1)))).unwrap();
    assert_eq!(delay(&board), usual + Span::secs(1));
    board.apply(Action::At(message.sent_at + Span::ms(500), Move::Drop(message))).unwrap();
    assert_eq!((fate(&board), board.now.position.scenario.faults.messages.len()), (json!("drop"), 1));
    assert!(board.apply(Action::At(message.sent_at, Move::Drop(message))).is_err());
    board.apply(Action::RemoveFate(0)).unwrap();
    assert_eq!(board.now.fates[20], chosen);
}
