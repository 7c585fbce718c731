//! Single members, driven one turn at a time.

use super::*;
use crate::heartbeat::{DetectorParams, HeartbeatConfig, HeartbeatParams};
use seedstorm_model::process::{ClusterLayout, Effect, Outbox, Process, WallTime};
use seedstorm_model::protocol::{Protocol, Setup};

const PARAMS: SwimParams = SwimParams {
    period: Span::ms(100),
    timeout: Span::ms(30),
    helpers: 1,
    probing: Probing::RoundRobin,
    suspicion: true,
    suspicion_timeout: Span::ms(250),
    piggyback: 4,
    lambda: 2,
    reconnect: 2,
    stagger: false,
    lifeguard: None,
};

const ME: NodeId = NodeId(0);

/// Member 0 of four.
struct Member {
    node: Heartbeat,
    layout: ClusterLayout,
    config: HeartbeatConfig,
    outbox: Outbox<Heartbeat>,
    now: MonotonicTime,
}

fn configured(swim: SwimParams, members: u32) -> Result<HeartbeatConfig, (String, String)> {
    let params = HeartbeatParams { detector: DetectorParams::Swim(swim), ..HeartbeatParams::default() };
    let setup = Setup { params: &params, bug: None, layout: &ClusterLayout::single("member", members) };
    Heartbeat::config(&setup).map_err(|error| (error.field, error.message))
}

impl Member {
    fn new(swim: SwimParams) -> Self {
        let layout = ClusterLayout::single("member", 4);
        let config = configured(swim, 4).unwrap();
        let mut outbox = Outbox::default();
        let node =
            Heartbeat::boot(&(), &mut Io::new(ME, (MonotonicTime(0), WallTime(0)), &layout, &config, &mut outbox));
        Self { node, layout, config, outbox, now: MonotonicTime(0) }
    }

    fn turn(&mut self, turn: impl FnOnce(&mut Heartbeat, &mut Io<'_, Heartbeat>)) -> Vec<Effect<Heartbeat>> {
        self.outbox.effects.clear();
        let clocks = (self.now, WallTime(0));
        turn(&mut self.node, &mut Io::new(ME, clocks, &self.layout, &self.config, &mut self.outbox));
        self.outbox.effects.drain(..).collect()
    }

    fn receives(&mut self, from: u32, message: Message) -> Vec<Effect<Heartbeat>> {
        self.turn(|node, io| node.on_message(NodeId(from), message, io))
    }

    /// Begins the next period.
    fn period(&mut self) -> Vec<Effect<Heartbeat>> {
        let period = self.swim().period;
        self.now = MonotonicTime(period * PARAMS.period.0);
        self.turn(|node, io| node.on_timer(Timer::Period, io))
    }

    fn swim(&self) -> &Swim {
        self.node.swim().unwrap()
    }

    fn view_of(&self, of: u32) -> MemberState {
        self.swim().state_of(NodeId(of))
    }
}

fn header(probe: Option<Probe>, incarnation: u32, you: MemberState, updates: &[Update]) -> Shared<SwimHeader> {
    SwimHeader { probe, incarnation, you, updates: updates.to_vec(), accusations: Vec::new() }.into()
}

fn update(of: u32, status: Status, incarnation: u32) -> Update {
    Update { of: NodeId(of), state: MemberState::new(status, incarnation) }
}

fn probe(origin: u32, target: u32) -> Probe {
    Probe { origin: NodeId(origin), target: NodeId(target), period: 7 }
}

/// The messages sent, with their receivers.
fn sent(effects: &[Effect<Heartbeat>]) -> Vec<(u32, &Message)> {
    let sends = effects.iter().filter_map(|effect| match effect {
        Effect::Send { to, msg } => Some((to.0, msg)),
        _ => None,
    });
    sends.collect()
}

const ALIVE: MemberState = MemberState::INITIAL;

#[test]
fn probes_are_answered_and_forwarded_for_others() {
    let mut member = Member::new(PARAMS);
    let effects = member.receives(1, Message::Probe(header(Some(probe(1, 0)), 0, ALIVE, &[])));
    assert!(matches!(sent(&effects)[..], [(1, Message::Answer(answer))] if answer.probe == Some(probe(1, 0))));
    let effects = member.receives(1, Message::Help(header(Some(probe(1, 2)), 0, ALIVE, &[])));
    assert!(matches!(sent(&effects)[..], [(2, Message::Probe(ping))] if ping.probe == Some(probe(1, 2))));
    let effects = member.receives(2, Message::Answer(header(Some(probe(1, 2)), 0, ALIVE, &[])));
    assert!(matches!(sent(&effects)[..], [(1, Message::Answer(answer))] if answer.probe == Some(probe(1, 2))));
}

#[test]
fn silent_member_is_probed_by_helpers_then_suspected_then_dead() {
    let mut member = Member::new(PARAMS);
    member.period();
    let probe = member.swim().probe().unwrap();
    member.now = MonotonicTime(member.now.0 + PARAMS.timeout.0);
    let effects = member.turn(|node, io| node.on_timer(Timer::Unanswered, io));
    let asked = sent(&effects);
    assert!(matches!(asked[..], [(helper, Message::Help(_))] if helper != probe.target.0 && helper != 0));
    member.period();
    let suspect = Update { of: probe.target, state: MemberState::new(Status::Suspect, 0) };
    assert_eq!(member.swim().state_of(probe.target), suspect.state);
    // Suspected at 200 ms; the suspicion expires at 450 ms and is checked when the period at 500 ms begins.
    let effects: Vec<_> = (0..2).flat_map(|_| member.period()).collect();
    assert!(!effects.contains(&Effect::Fact(Fact::Suspected(probe.target))));
    let effects = member.period();
    assert!(effects.contains(&Effect::Fact(Fact::Suspected(probe.target))));
    assert!(member.node.suspects(&member.config.watch_graph, ME, probe.target));
}

#[test]
fn answer_ends_only_its_own_probe() {
    let mut member = Member::new(PARAMS);
    member.period();
    let probe = member.swim().probe().unwrap();
    let old = Probe { period: probe.period - 1, ..probe };
    member.receives(probe.target.0, Message::Answer(header(Some(old), 0, ALIVE, &[])));
    assert_eq!(member.swim().probe(), Some(probe));
    member.receives(3, Message::Answer(header(Some(probe), 0, ALIVE, &[])));
    assert_eq!(member.swim().probe(), None);
    member.period();
    assert_eq!(member.swim().state_of(probe.target), ALIVE);
}

#[test]
fn failed_probe_means_death_without_suspicion() {
    let mut member = Member::new(SwimParams { suspicion: false, ..PARAMS });
    member.period();
    let target = member.swim().probe().unwrap().target;
    member.period();
    assert!(member.swim().suspects(target));
}

#[test]
fn suspected_member_refutes_once_with_the_next_incarnation() {
    let mut member = Member::new(PARAMS);
    let suspicion = header(Some(probe(1, 0)), 0, MemberState::new(Status::Suspect, 0), &[]);
    let effects = member.receives(1, Message::Probe(suspicion.clone()));
    assert!(matches!(sent(&effects)[..], [(1, Message::Answer(answer))] if answer.incarnation == 1));
    member.receives(1, Message::Probe(suspicion));
    assert_eq!(member.view_of(0), MemberState::new(Status::Alive, 1));
    // A member that has restarted learns its last incarnation and moves past it.
    member.receives(2, Message::Probe(header(Some(probe(2, 0)), 0, MemberState::new(Status::Alive, 5), &[])));
    assert_eq!(member.view_of(0), MemberState::new(Status::Alive, 6));
    member.receives(2, Message::Probe(header(None, 0, ALIVE, &[update(0, Status::Dead, 6)])));
    assert_eq!(member.view_of(0), MemberState::new(Status::Alive, 7));
}

#[test]
fn new_updates_are_passed_on_and_stale_ones_ignored() {
    let mut member = Member::new(PARAMS);
    let updates = [update(1, Status::Alive, 3), update(2, Status::Dead, 0)];
    let effects = member.receives(3, Message::Probe(header(Some(probe(3, 0)), 0, ALIVE, &updates)));
    assert!(matches!(sent(&effects)[..], [(3, Message::Answer(answer))] if answer.updates == updates));
    let stale = [update(1, Status::Suspect, 2), update(1, Status::Dead, 2), update(2, Status::Alive, 0)];
    member.receives(3, Message::Probe(header(Some(probe(3, 0)), 0, ALIVE, &stale)));
    assert_eq!([member.view_of(1), member.view_of(2)], [updates[0].state, updates[1].state]);
}

#[test]
fn dead_members_are_contacted_and_can_refute() {
    let mut member = Member::new(PARAMS);
    member.receives(3, Message::Probe(header(Some(probe(3, 0)), 0, ALIVE, &[update(2, Status::Dead, 0)])));
    let dead = MemberState::new(Status::Dead, 0);
    let effects: Vec<_> = (0..2).flat_map(|_| member.period()).collect();
    assert!(sent(&effects).iter().any(|(to, message)| *to == 2
        && matches!(message, Message::Knock(knock) if knock.you == dead && knock.updates.is_empty())));
    assert!(effects.iter().all(|effect| *effect != Effect::Fact(Fact::Probed(NodeId(2)))));
    // It answers with the members that it knows to be alive beyond the first incarnation, and gets the same in return.
    let effects = member.receives(2, Message::State(header(None, 1, dead, &[update(1, Status::Alive, 1)])));
    assert!(effects.contains(&Effect::Fact(Fact::Trusted(NodeId(2)))));
    let expected = [update(0, Status::Alive, 1), update(1, Status::Alive, 1)];
    assert!(matches!(sent(&effects)[..], [(2, Message::StateBack(back))] if back.updates == expected));
}

#[test]
fn booted_member_asks_until_it_receives_all_states() {
    let mut member = Member::new(PARAMS);
    let joins = |effects: &[Effect<Heartbeat>]| {
        sent(effects).iter().filter(|(_, message)| matches!(message, Message::Join(_))).count()
    };
    assert_eq!([joins(&member.period()), joins(&member.period())], [1, 1]);
    member.receives(2, Message::StateBack(header(None, 0, ALIVE, &[update(1, Status::Dead, 4)])));
    assert_eq!(joins(&member.period()), 0);
    let effects = member.receives(3, Message::Join(header(None, 0, ALIVE, &[])));
    let learned = update(1, Status::Dead, 4);
    assert!(matches!(sent(&effects)[..], [(3, Message::StateBack(back))] if back.updates.contains(&learned)));
}

#[test]
fn invalid_settings_are_rejected() {
    let refused = |swim: SwimParams| configured(swim, 4).map(|_| ()).unwrap_err();
    let timeout = refused(SwimParams { timeout: Span::ms(100), ..PARAMS });
    assert_eq!(timeout.0, "detector.swim.timeout");
    assert_eq!(timeout.1, "100ms is not less than the period, 100ms: no time is left for helpers");
    assert_eq!(refused(SwimParams { timeout: Span::ZERO, ..PARAMS }).0, "detector.swim.timeout");
    let too_short = refused(SwimParams { suspicion_timeout: Span::ms(99), ..PARAMS });
    assert_eq!(
        too_short,
        ("detector.swim.suspicion_timeout".to_owned(), "99ms is less than a period, 100ms".to_owned())
    );
    assert_eq!(refused(SwimParams { reconnect: 0, ..PARAMS }).0, "detector.swim.reconnect");
    assert_eq!(refused(SwimParams { lambda: 101, ..PARAMS }).0, "detector.swim.lambda");
    assert!(configured(SwimParams { suspicion: false, suspicion_timeout: Span::ZERO, ..PARAMS }, 4).is_ok());
    assert_eq!([2, 4, 5, 1_000].map(|members| PARAMS.transmissions(members)), [2, 4, 6, 20]);
}

const LIFEGUARD: SwimParams = SwimParams {
    lifeguard: Some(LifeguardParams { worst_health: 8, confirmations: 2, patience: 4 }),
    suspicion_timeout: Span::ms(200),
    ..PARAMS
};

/// The values are those of the tests of memberlist.
#[test]
fn suspicions_last_shorter_the_more_members_confirm_them() {
    let lifeguard = LifeguardParams { worst_health: 8, confirmations: 3, patience: 15 };
    let params = SwimParams { suspicion_timeout: Span::secs(2), lifeguard: Some(lifeguard), ..PARAMS };
    let seconds = [0, 1, 2, 3, 4].map(|others| params.suspicion_lasts(others, 5).map(|span| span.0 / 1_000_000));
    assert_eq!(seconds, [Some(30_000), Some(16_000), Some(7_810), Some(2_000), None]);
    assert_eq!(params.suspicion_lasts(0, 4), Some(Span::secs(2)), "four members: only two others can confirm");
    assert_eq!(PARAMS.suspicion_lasts(0, 5), None);
}

#[test]
fn helper_reports_that_a_member_is_silent() {
    let mut member = Member::new(LIFEGUARD);
    let help = |target| Message::Help(header(Some(probe(1, target)), 0, ALIVE, &[]));
    member.receives(1, help(2));
    member.receives(1, help(3));
    member.receives(3, Message::Answer(header(Some(probe(1, 3)), 0, ALIVE, &[])));
    member.now = MonotonicTime(Span::ms(24).0);
    let effects = member.turn(|node, io| node.on_timer(Timer::Silence, io));
    assert!(matches!(sent(&effects)[..], [(1, Message::Silent(report))] if report.probe == Some(probe(1, 2))));
}

#[test]
fn member_without_answers_gives_the_others_more_time() {
    let mut member = Member::new(LIFEGUARD);
    let waits = |effects: &[Effect<Heartbeat>], timer| {
        let arm = effects.iter().find_map(|effect| match effect {
            Effect::Arm { timer: armed, after } if *armed == timer => Some(*after),
            _ => None,
        });
        arm.unwrap()
    };
    assert_eq!(waits(&member.period(), Timer::Unanswered), Span::ms(30));
    // One helper is asked, and does not report that the target is silent.
    member.turn(|node, io| node.on_timer(Timer::Unanswered, io));
    let effects = member.period();
    assert_eq!([Timer::Unanswered, Timer::Period].map(|timer| waits(&effects, timer)), [60, 200].map(Span::ms));
    // This time, it does: the fault is not the member's own.
    member.turn(|node, io| node.on_timer(Timer::Unanswered, io));
    let probe = member.swim().probe();
    member.receives(3, Message::Silent(header(probe, 0, ALIVE, &[])));
    assert_eq!(waits(&member.period(), Timer::Unanswered), Span::ms(60));
    // To be suspected is a bad sign, and an answer a good one.
    member.receives(1, Message::Probe(header(None, 0, MemberState::new(Status::Suspect, 0), &[])));
    assert_eq!(waits(&member.period(), Timer::Unanswered), Span::ms(120));
    let probe = member.swim().probe();
    member.receives(3, Message::Answer(header(probe, 0, ALIVE, &[])));
    assert_eq!(waits(&member.period(), Timer::Unanswered), Span::ms(90));
}

#[test]
fn suspicion_is_confirmed_once_by_each_member_and_passed_on() {
    let mut member = Member::new(LIFEGUARD);
    let accused = |by: u32| {
        let updates = vec![update(3, Status::Suspect, 0)];
        let accusations = vec![Accusation { suspicion: updates[0], by: NodeId(by) }];
        Message::Probe(SwimHeader { probe: Some(probe(1, 0)), incarnation: 0, you: ALIVE, updates, accusations }.into())
    };
    let confirmed = |effects: Vec<Effect<Heartbeat>>| {
        effects.iter().filter(|effect| matches!(effect, Effect::Fact(Fact::Confirmed(..)))).count()
    };
    let effects = member.receives(1, accused(1));
    assert!(matches!(sent(&effects)[..], [(1, Message::Answer(answer))]
        if answer.accusations == [Accusation { suspicion: update(3, Status::Suspect, 0), by: NodeId(1) }]));
    assert_eq!(confirmed(effects), 1);
    assert_eq!([1, 2, 1, 2].map(|by| confirmed(member.receives(1, accused(by)))), [0, 1, 0, 0]);
}

/// Six members pass an update on 3 · 3 times, and each member probes the crashed one again after 2 · 5 − 1 periods.
#[test]
fn every_crash_is_noticed_within_a_known_time() {
    let params = SwimParams { lambda: 3, suspicion_timeout: Span::ms(400), ..PARAMS };
    let periods = 2 * 9 * 2 + (2 * 5 - 1) + 2;
    assert_eq!(params.detection(6, Span::ms(5)), Some(Span::ms(periods * 100 + 400 + 4 * 5)));
    let stretched = SwimParams { lifeguard: Some(LifeguardParams::default()), ..params };
    let periods = 4 * 2 * 9 * 2 + (2 * 5 - 1) + 2;
    assert_eq!(stretched.detection(6, Span::ms(5)), Some(Span::ms(periods * 9 * 100 + 6 * 400 + 4 * 5)));
    assert_eq!(SwimParams { probing: Probing::Random, ..params }.detection(6, Span::ms(5)), None);
}
