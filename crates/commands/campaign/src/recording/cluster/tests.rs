use super::*;
use seedstorm_model::property::Evidence;

/// The instant at which both nodes crash.
const CRASH: u64 = 1_000;

/// Two nodes. Each event concerns n0, and takes a nanosecond.
struct Run<F> {
    now: u64,
    rows: F,
}

impl<F: Fn(NodeId, u64, &mut Vec<Row>)> ViewedRun for Run<F> {
    fn step(&mut self, until: Time) -> bool {
        let is_due = self.now < until.0;
        self.now += u64::from(is_due);
        is_due
    }

    fn changes(&mut self) -> Changes {
        Changes { nodes: [NodeId(0)].into_iter().collect(), has_faults: false }
    }

    fn now(&self) -> Time {
        Time(self.now)
    }

    fn events(&self) -> u64 {
        self.now
    }

    fn node(&self, _: NodeId) -> (Condition, Option<NodeStatus>) {
        if self.now >= CRASH {
            return (Condition::Down, None);
        }
        (Condition::Up, Some(NodeStatus { role: "member", epoch: 7, progress: self.now }))
    }

    fn link(&self, from: NodeId, to: NodeId) -> LinkCondition {
        if from < to { LinkCondition::Cut } else { LinkCondition::Open }
    }

    fn add_rows(&self, node: NodeId, _: Option<&Violation>, rows: &mut Vec<Row>) {
        (self.rows)(node, self.now, rows);
    }
}

fn recorded([first, end]: [u64; 2], rows: impl Fn(NodeId, u64, &mut Vec<Row>)) -> ClusterRecording {
    let mut recorder = ClusterRecorder::new(vec![NodeId(0), NodeId(1)], None);
    recorder.follow(&mut Run { now: 0, rows }, (first, Time(end)), &AtomicBool::new(false));
    recorder.recording
}

/// The instants of a node's frames, each with its parts.
fn frames(recording: &ClusterRecording, lane: usize) -> Vec<(u64, String)> {
    let mut at = 0;
    let frame = |Frame(since, parts): &Frame| {
        at += since;
        (at, parts.iter().map(|&part| recording.parts[part as usize].as_str()).collect())
    };
    recording.nodes[lane].iter().map(frame).collect()
}

fn instants(recording: &ClusterRecording, lane: usize) -> Vec<u64> {
    frames(recording, lane).into_iter().map(|(at, _)| at).collect()
}

#[test]
fn by_default_a_node_shows_its_status_and_its_links() {
    let recording = recorded([2, 4], |_, _, _| {});
    let header = r#"{"condition":"up","role":"member","epoch":7,"cut":[1],"clogged":[]}"#;
    let rows = r#"["epoch",[["7","",null,0]]]["progress",[["2","",null,0]]]"#;
    assert_eq!(frames(&recording, 0)[0], (2, format!("{header}{rows}")));
    assert_eq!((recording.from, instants(&recording, 0), instants(&recording, 1)), (2, vec![2, 3, 4], vec![2, 4]));
}

#[test]
fn all_nodes_are_recorded_when_the_own_rows_of_one_change() {
    let recording = recorded([0, 5], |_, now, rows| *rows = vec![Row::value("half", now / 2)]);
    assert_eq!([instants(&recording, 0), instants(&recording, 1)], [[0, 2, 4], [0, 2, 4]]);
}

#[test]
fn a_node_whose_crash_reveals_the_violation_keeps_its_marked_rows() {
    let rows = |_, now, rows: &mut Vec<Row>| {
        *rows = vec![Row::new("trusts", (now < CRASH).then(|| Cell { is_marked: true, ..Cell::new("peer") }))];
    };
    for (violated_at, is_kept) in [(CRASH, true), (CRASH + 1, false)] {
        let violation =
            Violation { property: "bound".to_owned(), at: Time(violated_at), evidence: Evidence::new("late") };
        let mut recorder = ClusterRecorder::new(vec![NodeId(0)], Some(&violation));
        recorder.follow(&mut Run { now: 0, rows }, (0, violation.at), &AtomicBool::new(false));
        let (_, last) = frames(&recorder.recording, 0).pop().unwrap();
        assert_eq!((last.contains("down"), last.contains("peer")), (true, is_kept), "{last}");
    }
}

#[test]
fn a_panic_leaves_the_default_rows() {
    let recording = recorded([0, 4], |_, now, rows| {
        rows.push(Row::value("own", now));
        assert!(now != 2, "no rows");
    });
    let has_own: Vec<bool> = frames(&recording, 0).iter().map(|(_, parts)| parts.contains("own")).collect();
    assert_eq!(has_own, [true, true, false, false, false]);
    assert!(matches!(&recording.panic, Some((why, 2)) if why.ends_with(": no rows")), "{:?}", recording.panic);
}

#[test]
fn large_rows_are_shortened_and_only_their_latest_frames_stay() {
    let recording = recorded([0, 300], |node, now, rows| {
        let cell = Cell { is_final: true, is_marked: true, ..Cell::new(format!("{now:é<99}")) };
        let row = |n| Row { label: format!("{node} {n}"), cells: vec![cell.clone(); 40] };
        *rows = (0..13).map(row).collect();
    });
    let (at, parts) = frames(&recording, 0).pop().unwrap();
    assert_eq!((at, parts.matches("é…\",\"\",null,9]").count()), (300, Row::MAX_ROWS * Row::MAX_CELLS));
    assert!(recording.from > 0 && recording.parts.concat().len() <= MAX_BYTES);
    assert_eq!(instants(&recording, 1)[0], recording.from);
}
