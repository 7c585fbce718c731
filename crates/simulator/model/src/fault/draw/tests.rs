//! Drawn plans are reproducible, independent for each kind, as frequent as stated, and always valid.

use proptest::prelude::*;
use serde_json::{Value, json};

use super::bind::cuts_around;
use super::*;
use crate::fault::FaultKind;
use crate::fault::links::{Shape, covers};

fn faults(section: Value) -> Faults {
    serde_json::from_value(section).unwrap()
}

fn seeds(seed: u64) -> Seeds {
    Seeds::derive(Seed(seed))
}

struct Setting {
    layout: ClusterLayout,
    zones: BTreeMap<String, NodeSet>,
}

impl Setting {
    fn new() -> Self {
        let zones = [("eu", 0..2), ("us", 2..5)].map(|(name, nodes)| (name.to_owned(), NodeSet::range(nodes)));
        Self { layout: ClusterLayout::new(&[("replica", 5, 2)]), zones: BTreeMap::from(zones) }
    }

    fn context(&self) -> PlanContext<'_> {
        PlanContext {
            layout: &self.layout,
            zones: &self.zones,
            horizon: Span::secs(60),
            clients: 4,
            placement: Placement::Drawn,
            tolerated_losses: 2,
            leader: Some("leader"),
        }
    }

    fn draw(&self, seed: u64, section: Value) -> FaultPlan {
        let faults = faults(section);
        faults.check(&self.context()).unwrap();
        draw(None, seeds(seed), &faults, &self.context())
    }
}

#[test]
fn a_share_is_drawn_among_members_and_is_at_least_one() {
    let setting = Setting::new();
    let targets = |share: &str, seed| {
        let section = json!({ "crash": { "every": "5s", "down": "1s", "who": { "share": share } } });
        let plan = setting.draw(seed, section);
        assert!(!plan.timeline.is_empty());
        plan.timeline.into_iter().map(|entry| match entry.who {
            Target::Nodes(nodes) => nodes,
            other => panic!("{other:?}"),
        })
    };
    let mut seen = NodeSet::new();
    for seed in 0..20 {
        for (share, count) in [("0.1%", 1), ("39%", 1), ("40%", 2), ("100%", 5)] {
            for nodes in targets(share, seed) {
                assert_eq!(nodes.len(), count, "{share}: {nodes:?}");
                assert!(nodes.iter().all(|node| node.0 < 5), "a spare node is in no share: {nodes:?}");
                if share == "0.1%" {
                    nodes.iter().for_each(|node| seen.insert(node));
                }
            }
        }
    }
    assert_eq!(seen.len(), 5, "any of them may be drawn");
}

#[test]
fn nodes_retire_one_by_one_and_not_as_a_share() {
    let setting = Setting::new();
    for who in [json!({ "share": "40%" }), json!("majority")] {
        let section = faults(json!({ "retire": { "every": "5s", "who": who } }));
        let refused = section.check(&setting.context()).unwrap_err();
        assert_eq!(refused.path, "retire.who");
        assert!(refused.message.contains("limit their number with \"at_most\""), "{refused}");
    }
}

/// Every kind of fault, at a high rate.
fn everything() -> Value {
    json!({
        "crash": { "every": "5s", "down": ["0ms", "2s"] },
        "kill": { "every": "5s", "down": "1s", "per": "node" },
        "power": { "every": "9s", "down": "1s", "unsynced": "none" },
        "wipe": { "every": "9s", "down": "1s" },
        "damage": { "every": "9s", "down": "1s" },
        "pause": { "every": "5s", "lasts": "1s", "strike": "inside" },
        "slow": { "every": "5s", "lasts": "1s", "by": ["1ms", "9ms"] },
        "partition": { "every": "4s", "lasts": ["1s", "3s"], "who": { "role": "leader" } },
        "clog": { "every": "4s", "lasts": "1s", "who": { "zone": "eu" } },
        "loss": { "every": "4s", "lasts": "1s", "odds": "20%" },
        "delay": { "every": "4s", "lasts": "1s", "by": { "pareto": { "min": "1ms", "alpha_milli": 1500 } } },
        "duplicate": { "every": "4s", "lasts": "1s", "odds": "1/3", "flaps": "80ms" },
        "sync_fail": { "every": "8s", "down": "1s" },
        "disk_full": { "every": "8s", "lasts": "1s", "down": "100ms" },
        "drift": { "every": "8s", "lasts": "5s", "ppm": [-500, 500] },
        "jump": { "every": "8s", "by": ["1ms", "2s"] },
        "start": { "every": "10s" },
        "retire": { "every": "20s", "at_most": 2 },
        "upgrade": { "every": "10s", "down": "100ms", "params": { "version": 2 } },
        "disk_stall": { "every": "8s", "lasts": "1s" },
        "read_error": { "every": "8s", "lasts": "1s" },
        "read_only": { "every": "8s", "lasts": "1s" },
        "too_many_files": { "every": "8s", "lasts": "1s" },
        "dns": { "every": "8s", "lasts": "1s", "how": { "slow": "2s" } },
        "reset": { "every": "8s", "silent": true, "odds": "50%" },
        "terminate": { "every": "8s", "down": "1s", "grace": "2s" },
        "kill_child": { "every": "8s" },
        "short_write": { "every": "8s", "lasts": "1s" },
        "interrupt": { "every": "8s", "lasts": "1s" },
        "preempt": { "every": "8s", "lasts": "1s" },
        "jitter": {},
        "new_address": { "every": "8s", "down": "1s" },
    })
}

fn of_kind(plan: &FaultPlan, kind: FaultKind) -> Vec<FaultEntry> {
    plan.timeline.iter().filter(|entry| entry.kind.kind() == kind).cloned().collect()
}

#[test]
fn every_kind_is_drawn_and_named() {
    let plans: Vec<FaultPlan> = (0..8).map(|seed| Setting::new().draw(seed, everything())).collect();
    for &kind in FaultKind::ALL.iter().filter(|kind| !kind.is_orchestrated()) {
        let entries: Vec<FaultEntry> = plans.iter().flat_map(|plan| of_kind(plan, kind)).collect();
        assert!(!entries.is_empty(), "no {kind}");
        assert!(entries.iter().all(|entry| entry.id.starts_with(&format!("{kind}-"))), "{kind}");
    }
    assert!(plans[0].timeline.iter().any(|entry| entry.id.starts_with("kill-n3-")));
    assert!(plans.iter().all(|plan| plan.timeline.is_sorted_by_key(|entry| entry.at)));
}

#[test]
fn the_same_seed_draws_the_same_plan() {
    let setting = Setting::new();
    assert_eq!(setting.draw(7, everything()), setting.draw(7, everything()));
    assert_ne!(setting.draw(7, everything()).timeline, setting.draw(8, everything()).timeline);
}

#[test]
fn removing_one_kind_does_not_change_another() {
    let setting = Setting::new();
    for swarm in [false, true] {
        let mut section = everything();
        section["swarm"] = swarm.into();
        let whole = setting.draw(11, section.clone());
        for &removed in FaultKind::ALL {
            let mut rest = section.clone();
            rest.as_object_mut().unwrap().remove(removed.name());
            let plan = setting.draw(11, rest);
            for &kind in FaultKind::ALL.iter().filter(|&&kind| kind != removed) {
                assert_eq!(of_kind(&plan, kind), of_kind(&whole, kind), "{kind} without {removed}");
            }
        }
    }
}

#[test]
fn a_setting_changes_only_what_it_controls() {
    let setting = Setting::new();
    let with = |down: &str| setting.draw(5, json!({ "jump": { "every": "1s", "by": down } })).timeline;
    let (short, long) = (with("1ms"), with("1s"));
    let times = |entries: &[FaultEntry]| entries.iter().map(|entry| (entry.at, entry.who.clone())).collect::<Vec<_>>();
    assert_eq!(times(&short), times(&long));
}

#[test]
fn rates_are_as_stated() {
    let setting = Setting::new();
    let count =
        |section: Value| -> usize { (0..200).map(|seed| setting.draw(seed, section.clone()).timeline.len()).sum() };
    // 200 runs of 60 s with a crash every 2 s of 1 s each: 4000. Its standard deviation is below 60.
    let together = count(json!({ "crash": { "every": "2s", "down": "1s" } }));
    assert!((3_800..4_200).contains(&together), "{together}");
    let each = count(json!({ "crash": { "every": "20s", "down": "0s", "per": "node" } }));
    assert!((3_950..4_450).contains(&each), "{each}");
}

#[test]
fn spread_faults_have_the_rate_of_the_whole_cluster_and_overlap() {
    let crashes = |every: &str| json!({ "crash": { "every": every, "down": "3s", "per": "spread" } });
    let plans: Vec<FaultPlan> = (0..200).map(|seed| Setting::new().draw(seed, crashes("2s"))).collect();
    let per_minute = plans.iter().map(|plan| plan.timeline.len()).sum::<usize>() as f64 / 200.0;
    assert!((29.0..31.5).contains(&per_minute), "{per_minute}");
    let overlap = |pair: &[FaultEntry]| pair[1].at < pair[0].at.map(|at| at + Span::secs(3));
    assert!(plans[0].timeline.windows(2).any(overlap));
    let refused = faults(crashes("400ms")).check(&Setting::new().context()).unwrap_err();
    assert!(refused.message.contains("fewer than 140 fit into a minute of 7 nodes"), "{refused:?}");
}

#[test]
fn entries_of_one_process_do_not_overlap() {
    let plan = Setting::new().draw(2, json!({ "pause": { "every": "1s", "lasts": ["0s", "5s"] } }));
    for pair in plan.timeline.windows(2) {
        let end = pair[0].at.unwrap() + pair[0].lasts.unwrap();
        assert!(end <= pair[1].at.unwrap());
    }
}

#[test]
fn a_swarm_draws_a_subset_and_never_exceeds_the_stated_values() {
    let setting = Setting::new();
    let mut section = everything();
    section["swarm"] = true.into();
    let section = faults(section);
    let context = setting.context();
    let mut sizes = Vec::new();
    for seed in 0..200 {
        let swarm = Swarm::new(seeds(seed).plan, &context);
        let chosen = swarm.subset(section.kind_specs());
        sizes.push(chosen.len());
        for spec in &chosen {
            let stated = section.kind_specs().into_iter().find(|stated| stated.kind == spec.kind).unwrap();
            assert!(spec.every >= stated.every && spec.every.0 <= stated.every.0 * 101, "{}", spec.kind);
            let upper = |spec: &KindSpec| spec.lasts.map(|lasts| lasts.upper());
            assert!(upper(spec) <= upper(&stated), "{}", spec.kind);
        }
    }
    assert!(sizes.iter().all(|&size| size > 0));
    let mean = sizes.iter().sum::<usize>() / sizes.len();
    assert!((12..=15).contains(&mean), "{mean} of 28");
    let alone = Swarm::new(seeds(1).plan, &context);
    let crash = faults(json!({ "crash": { "every": "1s", "down": "1s" } }));
    assert_eq!(alone.subset(crash.kind_specs()).len(), 1, "at least one");
}

#[test]
fn the_stated_share_targets_a_role_and_the_rest_any_node() {
    let section =
        |share: &str| json!({ "crash": { "every": "1s", "down": "1s", "who": { "role": "leader" }, "aimed": share } });
    let aimed = |share: &str| {
        let plans = (0..20).map(|seed| Setting::new().draw(seed, section(share)).timeline);
        let entries: Vec<FaultEntry> = plans.flatten().collect();
        entries.iter().filter(|entry| entry.who.is_late_bound()).count() * 100 / entries.len()
    };
    assert!((40..60).contains(&aimed("50%")));
    assert_eq!((aimed("0%"), aimed("100%")), (0, 100));
    let refused = |section| faults(section).check(&Setting::new().context()).unwrap_err().to_string();
    let mut swarm = section("50%");
    swarm["swarm"] = true.into();
    assert!(refused(swarm).starts_with("crash.aimed: a swarm picks this share"));
    let without_role = json!({ "crash": { "every": "1s", "down": "1s", "aimed": "50%" } });
    assert!(refused(without_role).starts_with("crash.aimed: a share needs a role or a fact"));
}

#[test]
fn a_power_loss_in_a_swarm_affects_several_nodes() {
    let section = json!({ "swarm": true, "power": { "every": "1s", "down": "1s" } });
    for seed in 0..20 {
        for entry in Setting::new().draw(seed, section.clone()).timeline {
            assert!(matches!(&entry.who, Target::Nodes(nodes) if nodes.len() > 1), "{entry:?}");
        }
    }
}

#[test]
fn a_swarm_draws_the_shares_of_targeted_faults_and_of_faults_inside_turns() {
    let setting = Setting::new();
    let section = json!({ "swarm": true, "crash": { "every": "1s", "down": ["1s", "2s"] } });
    let entries: Vec<FaultEntry> = (0..200).flat_map(|seed| setting.draw(seed, section.clone()).timeline).collect();
    let share =
        |is: &dyn Fn(&FaultEntry) -> bool| entries.iter().filter(|entry| is(entry)).count() * 100 / entries.len();
    let late = share(&|entry| entry.who == Target::Role("leader".to_owned()));
    let inside = share(&|entry| matches!(entry.kind, Fault::Crash { strike: StrikePoint::Inside, .. }));
    let instant = share(&|entry| entry.lasts == Some(Span::ZERO));
    assert!(
        (30..70).contains(&late) && (30..70).contains(&inside) && (10..40).contains(&instant),
        "{late} {inside} {instant}"
    );
    let scaled: Vec<f64> = (0..100).map(|seed| swarm_odds(Seed(seed), "network.loss", HALF).as_fraction()).collect();
    assert!(scaled.iter().all(|odds| (0.00499..=0.5).contains(odds)));
}

#[test]
fn data_loss_stays_within_the_budget() {
    let setting = Setting::new();
    let section = json!({
        "budget": { "durability": true, "availability": 2 },
        "wipe": { "every": "2s", "down": "1s" },
        "damage": { "every": "2s", "down": "1s", "who": { "group": "replica" } },
    });
    for seed in 0..20 {
        let plan = setting.draw(seed, section.clone());
        let may_lose_data = plan.budgets.durability.clone().unwrap();
        assert_eq!((may_lose_data.len(), plan.budgets.availability), (2, Some(2)));
        for entry in &plan.timeline {
            let Target::Nodes(nodes) = &entry.who else { panic!("{entry:?}") };
            assert!(nodes.iter().all(|node| may_lose_data.contains(node)), "{entry:?} outside {may_lose_data}");
        }
    }
}

#[test]
fn shapes_are_drawn_around_their_target() {
    let all_nodes = NodeSet::range(0..7);
    for &shape in Shape::PARTITIONS {
        let cuts = cuts_around(shape, &NodeSet::range(3..4), &all_nodes, entry_rng_key(Seed(1), "partition-1"));
        assert!(!cuts.is_empty() && cuts.iter().all(|cut| !cut.from.is_empty() && !cut.to.is_empty()), "{shape:?}");
    }
    let block = cuts_around(Shape::Isolate, &NodeSet::range(0..2), &all_nodes, entry_rng_key(Seed(1), "x"));
    assert!(covers(&block, NodeId(0), NodeId(5)) && covers(&block, NodeId(5), NodeId(1)));
    assert!(!covers(&block, NodeId(0), NodeId(1)) && !covers(&block, NodeId(5), NodeId(6)));
    let few = cuts_around(Shape::Ring, &NodeSet::range(0..1), &NodeSet::range(0..3), entry_rng_key(Seed(1), "x"));
    assert!(covers(&few, NodeId(0), NodeId(2)), "a ring of three leaves nothing to cut: isolated instead");
    assert!(
        cuts_around(Shape::Isolate, &NodeSet::range(0..1), &NodeSet::range(0..1), entry_rng_key(Seed(1), "x"))
            .is_empty()
    );
}

#[test]
fn only_roles_and_facts_stay_unresolved_until_the_run() {
    let plan = Setting::new().draw(1, everything());
    for entry in &plan.timeline {
        match (&entry.who, entry.kind.links()) {
            (Target::Role(_), Some(links)) => assert!(links.cut.is_empty()),
            (Target::Nodes(nodes), links) => {
                assert!(!nodes.is_empty() && links.is_none_or(|links| !links.cut.is_empty()));
            }
            _ => panic!("{entry:?}"),
        }
    }
}

#[test]
fn entries_given_by_hand_stay_and_use_their_own_random_draws() {
    let setting = Setting::new();
    let by_hand = json!([
        { "id": "first", "at": "2s", "lasts": "1s", "kind": { "crash": {} } },
        { "id": "second", "after": { "fact": "elected", "plus": "3ms" }, "kind": { "pause": {} }, "who": { "role": "leader" } },
        { "id": "third", "at": "5s", "lasts": "2s", "kind": { "partition": { "links": { "shape": "flapping" } } }, "who": "majority" },
        { "id": "fourth", "at": "6s", "kind": { "start": {} } },
    ]);
    let alone = setting.draw(9, json!({ "timeline": by_hand }));
    let mut both = everything();
    both["timeline"] = by_hand;
    let both = setting.draw(9, both);
    for entry in &alone.timeline {
        assert!(both.timeline.contains(entry), "{entry:?}");
    }
    let [first, third, fourth, second] = alone.timeline.as_slice() else { panic!("{:?}", alone.timeline) };
    assert!(matches!(&first.who, Target::Nodes(nodes) if nodes.len() == 1));
    assert!(second.who.is_late_bound() && second.at.is_none());
    let links = third.kind.links().unwrap();
    assert_eq!((links.cut.len(), links.flaps), (2, Some(Span::ms(200))));
    assert!(matches!(&fourth.who, Target::Nodes(nodes) if nodes.iter().all(|node| node.0 >= 5)));
}

#[test]
fn clients_are_placed_as_stated() {
    let setting = Setting::new();
    let mut context = PlanContext { clients: 1_000, ..setting.context() };
    let placements = |context: &PlanContext<'_>| draw(None, seeds(1), &Faults::default(), context).clients;
    let drawn = placements(&context).iter().flatten().count();
    assert!((400..600).contains(&drawn), "{drawn}");
    context.placement = Placement::Remote;
    assert!(placements(&context).iter().all(Option::is_none));
    context.placement = Placement::CoLocated;
    assert_eq!(placements(&context)[..2], [Some(NodeId(0)), Some(NodeId(1))]);
}

#[test]
fn a_plan_is_read_back_as_it_was_written() {
    let plan = Setting::new().draw(4, everything());
    let text = serde_json::to_string(&plan).unwrap();
    assert_eq!(serde_json::from_str::<FaultPlan>(&text).unwrap(), plan);
    let section = faults(everything());
    assert_eq!(faults(serde_json::to_value(&section).unwrap()), section);
}

#[test]
fn a_plan_for_a_million_nodes_is_drawn_quickly() {
    let (layout, setting) = (ClusterLayout::single("node", 1_000_000), Setting::new());
    let context = PlanContext { layout: &layout, horizon: Span::secs(30), ..setting.context() };
    let section = faults(json!({
        "crash": { "every": "100s", "down": "1s", "per": "node" },
        "pause": { "every": "10ms", "lasts": "1ms", "who": { "group": "node" } },
        "partition": { "every": "15s", "lasts": "1s" },
    }));
    section.check(&context).unwrap();
    let plan = draw(None, seeds(1), &section, &context);
    assert!(plan.timeline.len() > 200_000, "{}", plan.timeline.len());
    validate(&plan, &layout, &BTreeMap::new(), Span::secs(30)).unwrap();
}

proptest! {
    #[test]
    fn drawn_plans_are_valid(seed: u64, swarm: bool, members in 1u32..9, spares in 0u32..3, every in 200u64..5_000) {
        let layout = ClusterLayout::new(&[("replica", members, spares)]);
        let mut section = everything();
        for kind in FaultKind::ALL.iter().filter(|kind| **kind != FaultKind::Jitter && !kind.is_orchestrated()) {
            section[kind.name()]["every"] = Span::ms(every).to_string().into();
        }
        section["swarm"] = swarm.into();
        section["clog"]["who"] = "any".into();
        if spares == 0 {
            section.as_object_mut().unwrap().remove("start");
        }
        let section = faults(section);
        let zones = BTreeMap::new();
        let setting = Setting::new();
        let context = PlanContext { layout: &layout, zones: &zones, ..setting.context() };
        prop_assert_eq!(section.check(&context), Ok(()));
        let plan = draw(None, seeds(seed), &section, &context);
        prop_assert_eq!(validate(&plan, &layout, &zones, context.horizon), Ok(()));
    }
}

#[test]
fn faults_are_drawn_after_a_shared_boot() {
    let setting = Setting::new();
    let faults = faults(json!({ "crash": { "every": "1s", "down": "1s" }, "retire": { "every": "1s" } }));
    let boot = SharedBoot { until: Time::ZERO + Span::secs(30), seed: Seed(0) };
    let plan = draw(Some(boot), seeds(1), &faults, &setting.context());
    assert!(plan.timeline.len() > 5 && plan.timeline.iter().all(|entry| entry.at > Some(boot.until)), "{plan:?}");
}

#[test]
fn the_listed_kinds_are_those_that_are_drawn() {
    let all = everything();
    let alone = all.as_object().unwrap().iter().map(|(name, spec)| serde_json::json!({ name: spec }));
    for section in alone.chain([all.clone()]).map(faults) {
        // Jitter has no rate, so it is drawn by a module of its own.
        let with_rate = section.kinds().filter(|&kind| kind != FaultKind::Jitter);
        assert!(with_rate.eq(section.kind_specs().iter().map(|spec| spec.kind)), "{section:?}");
    }
}
