//! Fates of messages on every kind of link.

use super::*;
use crate::sim::trace::Verbatim;
use seedstorm_base::ids::ClientId;
use seedstorm_base::rng::RandomSource;

fn envelope(from: u32, to: u32, sent: u64, hash: u64) -> Envelope {
    let (from, to) = (NodeId(from), NodeId(to));
    Envelope {
        from: Endpoint::Node(from),
        to: Endpoint::Node(to),
        from_node: Some(from),
        to_node: Some(to),
        sent: Time(sent),
        hash,
        ordinal: 0,
        place: None,
    }
}

fn network(config: NetworkConfig) -> Network {
    Network::new(config, Seed(1), Noise::Scenario, &[])
}

const PING: &ClientMessage<'_> = &ClientMessage("ping", &"0123456");

fn active(entry: u32, from: u32, to: u32, effect: LinkEffect) -> ActiveLinkFault {
    let cut = Cut { from: NodeSet::from_iter([NodeId(from)]), to: NodeSet::from_iter([NodeId(to)]) };
    ActiveLinkFault { entry: Some(entry), key: u64::from(entry), cuts: vec![cut], effect }
}

#[test]
fn a_fate_depends_on_its_message_alone() {
    let mut one = network(NetworkConfig::default());
    let mut other = network(NetworkConfig::default());
    let _ = one.fate(&envelope(3, 4, 5, 6), PING);
    let fates = [&mut one, &mut other].map(|network| network.fate(&envelope(0, 1, 7, 9), PING));
    assert_eq!(fates[0], fates[1]);
    assert_ne!(fates[0], one.fate(&envelope(1, 0, 7, 9), PING));
    assert_ne!(fates[0], one.fate(&envelope(0, 1, 8, 9), PING));
    assert_ne!(fates[0], one.fate(&envelope(0, 1, 7, 8), PING));
}

#[test]
fn a_fault_on_another_link_does_not_change_a_fate() {
    let mut network = network(NetworkConfig::default());
    let before = network.fate(&envelope(0, 1, 7, 9), PING);
    network.push(active(1, 2, 1, LinkEffect::Cut));
    network.push(active(2, 0, 2, LinkEffect::Lose(Ratio::ALWAYS)));
    assert_eq!(network.fate(&envelope(0, 1, 7, 9), PING), before);
    assert_eq!(network.fate(&envelope(2, 1, 7, 9), PING), Fate::Cut);
    assert_eq!(network.fate(&envelope(0, 2, 7, 9), PING), Fate::Lost);
    assert!(network.remove(1) && !network.remove(1));
    assert!(matches!(network.fate(&envelope(2, 1, 7, 9), PING), Fate::Deliver(_)));
}

#[test]
fn slow_and_duplicating_links_change_the_ordinary_fate() {
    let mut network = network(NetworkConfig::default());
    let Fate::Deliver(before) = network.fate(&envelope(0, 1, 7, 9), PING) else { panic!("no loss here") };
    network.push(active(1, 0, 1, LinkEffect::Slow(Distribution::Constant(Span::ms(5)))));
    assert_eq!(network.fate(&envelope(0, 1, 7, 9), PING), Fate::Deliver(before + Span::ms(5)));
    network.push(active(2, 0, 1, LinkEffect::Repeat(Ratio::ALWAYS)));
    assert!(
        matches!(network.fate(&envelope(0, 1, 7, 9), PING), Fate::Twice(first, copy) if first == before + Span::ms(5) && copy >= Span::ms(6))
    );
}

#[test]
fn a_fixed_fate_respects_the_limits_of_a_healed_core() {
    let fixed = MessageOverride {
        from: seedstorm_model::fault::LinkEnd::Node(NodeId(0)),
        to: seedstorm_model::fault::LinkEnd::Node(NodeId(1)),
        kind: "ping".to_owned(),
        nth: 1,
        sent_at: None,
        fate: FixedFate::Drop,
    };
    let mut network = Network::new(NetworkConfig::default(), Seed(1), Noise::Scenario, &[fixed]);
    network.heal(Time(5), NodeSet::range(0..2), Span::ms(3));
    assert_eq!(network.fate(&envelope(0, 1, 7, 9), PING), Fate::Deliver(Span::ms(3)));
}

#[test]
fn a_fifo_link_delivers_in_order() {
    let mut network = network(NetworkConfig { fifo: true, ..NetworkConfig::default() });
    let mut last = Time::ZERO;
    for sent in 0..200 {
        let Fate::Deliver(delay) = network.fate(&envelope(0, 1, sent * 100_000, sent), PING) else {
            panic!("no loss here")
        };
        let arrives = Time(sent * 100_000) + delay;
        assert!(arrives >= last);
        last = arrives;
    }
    // After a crash at either end, no message waits for earlier ones.
    network.queues.link_states.values_mut().for_each(|state| state.last_arrival = Time::MAX);
    network.reset_links(NodeId(1));
    assert!(matches!(network.fate(&envelope(0, 1, last.0, 7), PING), Fate::Deliver(delay) if delay <= Span::ms(10)));
}

#[test]
fn states_of_idle_links_are_removed() {
    let mut network = network(NetworkConfig { fifo: true, ..NetworkConfig::default() });
    for n in 0..100_000 {
        let _ = network.fate(&envelope(0, 1 + n, u64::from(n) * 1_000_000, 7), PING);
    }
    assert!(network.queues.link_states.len() <= queues::MIN_PRUNE_SIZE + 1, "{}", network.queues.link_states.len());
}

#[test]
fn the_last_setting_of_a_link_counts() {
    let link = |from, latency: Option<u64>, loss| LinkConfig {
        from: NodeId(from),
        to: NodeId(1),
        latency: latency.map(|ms| Distribution::Constant(Span::ms(ms))),
        loss,
        duplicate: None,
        capacity: None,
        fifo: None,
    };
    let links = vec![link(2, Some(5), None), link(0, Some(7), Some(Ratio::ALWAYS)), link(0, None, Some(Ratio::NEVER))];
    let mut network = network(NetworkConfig { links, ..NetworkConfig::default() });
    let fates = [0, 2].map(|from| network.fate(&envelope(from, 1, 0, 0), PING));
    assert_eq!(fates, [7, 5].map(|ms| Fate::Deliver(Span::ms(ms))));
}

#[test]
fn a_limited_capacity_queues_messages() {
    let latency = Distribution::Constant(Span::ms(1));
    let mut network =
        network(NetworkConfig { latency, capacity: Some(Capacity::Messages(1_000)), ..NetworkConfig::default() });
    let delays: Vec<Fate> = (0..3).map(|hash| network.fate(&envelope(0, 1, 0, hash), PING)).collect();
    assert_eq!(delays, [2, 3, 4].map(|ms| Fate::Deliver(Span::ms(ms))));
}

#[test]
fn loss_can_be_limited_to_links_between_nodes_or_to_those_of_clients() {
    let between_nodes = envelope(0, 1, 0, 0);
    let of_a_client = Envelope { from: Endpoint::Client(ClientId(0)), from_node: None, ..between_nodes };
    for (loss_on, lost) in
        [(LossOn::All, [true, true]), (LossOn::Nodes, [true, false]), (LossOn::Clients, [false, true])]
    {
        let mut network = network(NetworkConfig { loss: "100%".parse().unwrap(), loss_on, ..NetworkConfig::default() });
        let fates = [between_nodes, of_a_client].map(|envelope| network.fate(&envelope, PING) == Fate::Lost);
        assert_eq!(fates, lost, "{loss_on:?}");
    }
}

#[test]
fn one_kind_of_message_can_take_longer() {
    let constant = |ms| Distribution::Constant(Span::ms(ms));
    let extra_latency = [("vote".to_owned(), constant(7))].into();
    let mut network = network(NetworkConfig { latency: constant(1), extra_latency, ..NetworkConfig::default() });
    let delays = ["ping", "vote"].map(|kind| network.fate(&envelope(0, 1, 0, 0), &ClientMessage(kind, &())));
    assert_eq!(delays, [1, 8].map(|ms| Fate::Deliver(Span::ms(ms))));
}

#[test]
fn zone_latency_applies_in_both_directions() {
    let constant = |ms| Distribution::Constant(Span::ms(ms));
    let zones = [("eu", 0..2), ("us", 2..4)].map(|(name, nodes)| (name.to_owned(), NodeSet::range(nodes)));
    let row = BTreeMap::from([("us".to_owned(), constant(80))]);
    let mut network = network(NetworkConfig {
        latency: constant(1),
        zones: zones.into(),
        zone_latency: BTreeMap::from([("eu".to_owned(), row)]),
        ..NetworkConfig::default()
    });
    let delays = [(0, 1), (0, 2), (3, 1)].map(|(from, to)| network.fate(&envelope(from, to, 0, 0), PING));
    assert_eq!(delays, [1, 80, 80].map(|ms| Fate::Deliver(Span::ms(ms))));
}

#[test]
fn fixed_fates_match_by_instant_then_by_ordinal() {
    let fixed = |sent_at, nth, fate| MessageOverride {
        from: seedstorm_model::fault::LinkEnd::Node(NodeId(0)),
        to: seedstorm_model::fault::LinkEnd::Node(NodeId(1)),
        kind: "ping".to_owned(),
        nth,
        sent_at,
        fate,
    };
    let overrides = [
        fixed(Some(Time(50)), 9, FixedFate::Drop),
        fixed(None, 2, FixedFate::Deliver(Span(3))),
        fixed(None, 77, FixedFate::Drop),
        // The first message does not match an override for a later instant. The fourth message is sent after the
        // instant of the last override has passed, and matches it by its number.
        fixed(Some(Time(50)), 1, FixedFate::Drop),
        fixed(Some(Time(55)), 4, FixedFate::Deliver(Span(4))),
    ];
    let mut network = Network::new(NetworkConfig::default(), Seed(1), Noise::Scenario, &overrides);
    assert!(matches!(network.fate(&envelope(0, 1, 10, 0), PING), Fate::Deliver(_)));
    assert_eq!(network.fate(&envelope(0, 1, 20, 0), PING), Fate::Deliver(Span(3)));
    assert_eq!(network.fate(&envelope(0, 1, 50, 0), PING), Fate::Lost);
    assert_eq!(network.fate(&envelope(0, 1, 60, 0), PING), Fate::Deliver(Span(4)));
    assert_eq!(network.unmatched().map(|fixed| fixed.nth).collect::<Vec<_>>(), [77, 1]);
}

#[test]
fn a_link_with_a_capacity_in_bytes_takes_longer_for_longer_messages() {
    let latency = Distribution::Constant(Span::ms(1));
    let capacity = Some(Capacity::Bytes(1_000));
    let mut network = network(NetworkConfig { latency, capacity, ..NetworkConfig::default() });
    let texts = ["12345678", "", "123"];
    let delays = texts.map(|text| network.fate(&envelope(0, 1, 0, 0), &ClientMessage("ping", &Verbatim(text))));
    assert_eq!(delays, [Span::ms(9), Span::ms(9), Span::ms(12)].map(Fate::Deliver));
}

#[test]
fn a_link_is_cut_exactly_if_a_search_of_all_faults_says_so() {
    const NODES: u32 = 70;
    let mut rng = RngKey::new(Seed(1)).stream();
    for _ in 0..8 {
        let mut network = network(NetworkConfig::default());
        for step in 0..10 {
            let [from, to] = [(); 2].map(|()| (0..NODES).map(NodeId).filter(|_| rng.below(3) == 0).collect());
            match rng.below(5) {
                0 => _ = network.remove(step / 2),
                1 => network.heal(Time::ZERO, from, Span::ZERO),
                2 => {
                    network.restrict(&from);
                    network.heal(Time::ZERO, from, Span::ZERO);
                }
                _ => network
                    .push(ActiveLinkFault { cuts: vec![Cut { from, to }], ..active(step, 0, 0, LinkEffect::Cut) }),
            }
            for [from, to] in (0..NODES * NODES).map(|link| [link / NODES, link % NODES].map(NodeId)) {
                let is_cut = from != to && network.active.iter().any(|fault| covers(&fault.cuts, from, to));
                assert_eq!(network.is_cut(Some(from), Some(to)), is_cut, "{from} to {to}");
            }
        }
    }
}
