//! The configuration of a run: everything that was set or drawn from the seed.

use std::collections::BTreeSet;

use seedstorm_campaign::formats::PROJECTS;
use serde_json::{Map, Value};

use crate::report::phrases;
use crate::report::terminal::{Table, TextFormat, TextReport, TextStyle, plural};
use seedstorm_base::distribution::Distribution;
use seedstorm_base::ids::{ClientId, NodeId, NodeNames};
use seedstorm_base::rng::Seed;
use seedstorm_campaign::runner::Runner;
use seedstorm_kernel::scenario::{Expect, Scenario, open_settings, shared_policy};
use seedstorm_kernel::sim::config::{LossOn, Outside};
use seedstorm_model::fault::{FaultEntry, FaultKind, FaultPlan, Noise, Target};
use seedstorm_model::process::{ClusterLayout, Group};

/// Everything that determines a run.
#[derive(Clone, Copy)]
pub struct RunSetup<'a> {
    /// The protocol.
    pub runner: &'a dyn Runner,
    /// The scenario, with all settings resolved.
    pub scenario: &'a Scenario,
    /// The fault plan.
    pub plan: &'a FaultPlan,
    /// The seed, if known.
    pub seed: Option<Seed>,
    /// The name of the scenario's source, such as its file.
    pub source: &'a str,
    /// The paths of the settings that were drawn from the seed.
    pub open: &'a BTreeSet<String>,
}

impl std::fmt::Debug for RunSetup<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("RunSetup").field("source", &self.source).field("seed", &self.seed).finish_non_exhaustive()
    }
}

/// Returns the paths of the settings that are drawn from the seed: those that a scenario file leaves open, and with
/// `faults.swarm` also the faults and the network's loss and duplication.
#[must_use]
pub fn drawn_settings(file: &Value) -> BTreeSet<String> {
    let mut drawn = open_settings(file);
    if file.pointer("/faults/swarm") == Some(&Value::Bool(true)) {
        drawn.extend(["faults", "network.loss", "network.duplicate"].map(str::to_owned));
    }
    drawn
}

/// Formats the configuration of a run as text.
#[must_use]
pub fn text(run: &RunSetup<'_>, format: TextFormat) -> String {
    heading(run, format) + &configuration(run, format)
}

/// The name of the scenario, the seed, what the scenario is about, and which promises it gives up.
pub(crate) fn heading(run: &RunSetup<'_>, format: TextFormat) -> String {
    let mut out = TextReport::new(format);
    let seed = run.seed.map_or_else(String::new, |seed| format!(", seed {seed}"));
    out.line(TextStyle::Heading, &format!("{}{seed}", run.source));
    out.line(TextStyle::Plain, &run.scenario.about);
    for given_up in run.runner.given_up(run.scenario) {
        out.line(TextStyle::Warning, &given_up.to_string());
    }
    out.into_text()
}

/// All that [`text`] has after the heading.
pub(crate) fn configuration(run: &RunSetup<'_>, format: TextFormat) -> String {
    let mut out = TextReport::new(format);
    out.raw("");
    out.line(TextStyle::Heading, "Run configuration");
    run.add_protocol(&mut out);
    run.add_environment(&mut out);
    run.add_clients(&mut out);
    run.add_faults(&mut out);
    run.add_phases(&mut out);
    if !run.open.is_empty() {
        out.row_in(TextStyle::Aside, "", "* chosen at random by the seed");
    }
    out.into_text()
}

impl RunSetup<'_> {
    pub fn names(&self) -> NodeNames {
        self.runner.node_names(self.scenario)
    }

    /// Returns `*` if this setting, or one below it, was drawn from the seed.
    fn drawn_marker(&self, path: &str) -> &'static str {
        let within =
            |open: &String| open.strip_prefix(path).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'));
        if self.open.iter().any(within) { "*" } else { "" }
    }

    fn add_protocol(&self, out: &mut TextReport) {
        out.row("protocol", &format!("{}: {}", self.runner.name(), self.runner.about()));
        if let Some(name) = &self.scenario.bug {
            let about = self.runner.bugs().iter().find(|bug| bug.name == name).map_or("", |bug| bug.about);
            out.row_in(TextStyle::Warning, "injected bug", &format!("{name}: {about}"));
        }
        let layout = self.scenario.nodes.layout(self.runner.groups()).unwrap_or_default();
        out.row(&format!("nodes{}", self.drawn_marker("nodes")), &layout_text(&layout, &self.names()));
        let Ok(Value::Object(mut settings)) = self.runner.params(self.scenario) else { return };
        let images = PROJECTS.get().take_images(self.scenario, &mut settings);
        out.row("settings", &self.settings("params", &settings));
        out.row("images", &images.join(", "));
    }

    fn settings(&self, section: &str, settings: &Map<String, Value>) -> String {
        let star = |name: &str| self.drawn_marker(&format!("{section}.{name}"));
        let setting = |(name, value): (&String, &Value)| format!("{name}{} {}", star(name), phrases::json_text(value));
        settings.iter().map(setting).collect::<Vec<String>>().join(", ")
    }

    fn add_environment(&self, out: &mut TextReport) {
        out.row("network", &self.network_parts().join(", "));
        let Scenario { disk, clock, node, .. } = self.scenario;
        let sync = if disk.sync.is_zero() { "0s".to_owned() } else { phrases::distribution(&disk.sync) };
        out.row("disks", &format!("sync latency {sync}"));
        let clocks = match (clock.drift_ppm, clock.offset) {
            (0, offset) if offset.0 == 0 => "exact".to_owned(),
            (ppm, offset) => format!("drift up to {ppm} ppm, wall clocks off by up to {offset}"),
        };
        out.row("clocks", &clocks);
        if node.service != Distribution::ZERO {
            out.row("processing", &format!("{} per event", phrases::distribution(&node.service)));
        }
    }

    fn network_parts(&self) -> Vec<String> {
        let network = &self.scenario.network;
        let odds = |name: &str, path: &str, odds: seedstorm_base::rng::Ratio| {
            let rounded = odds.as_fraction() * 100.0;
            let exact = odds.to_string();
            let shown = if exact.len() > 8 { format!("{rounded:.3}%") } else { exact };
            format!("{name}{} {shown}", self.drawn_marker(path))
        };
        let mut parts = vec![
            format!("latency{} {}", self.drawn_marker("network.latency"), phrases::distribution(&network.latency)),
            odds("loss", "network.loss", network.loss)
                + match network.loss_on {
                    LossOn::All => "",
                    LossOn::Nodes => " between nodes",
                    LossOn::Clients => " between clients and nodes",
                },
            odds("duplicates", "network.duplicate", network.duplicate),
        ];
        if network.fifo {
            parts.push("FIFO links".to_owned());
        }
        parts.extend(network.capacity.map(|capacity| format!("at most {capacity}/s per link")));
        parts.extend(network.zones.iter().map(|(name, nodes)| format!("zone {name} {nodes}")));
        for (from, row) in &network.zone_latency {
            parts.extend(row.iter().map(|(to, latency)| format!("{from} to {to} {}", phrases::distribution(latency))));
        }
        if !network.links.is_empty() {
            parts.push(format!("{} configured separately", plural(network.links.len() as u64, "link")));
        }
        parts
    }

    fn add_clients(&self, out: &mut TextReport) {
        let (policy, own) = shared_policy(&self.scenario.workload).unwrap_or_default();
        if policy.clients == 0 {
            return out.row("clients", "none");
        }
        let star = |name: &str| self.drawn_marker(&format!("workload.{name}"));
        let mut parts = vec![
            format!(
                "{}{}, {}{} in total",
                plural(policy.clients.into(), "client"),
                star("clients"),
                plural(policy.ops, "operation"),
                star("ops")
            ),
            format!("timeout{} {}", star("timeout"), policy.timeout),
            format!("up to {}{}", plural(policy.attempts.into(), "attempt"), star("attempts")),
        ];
        if !policy.script.is_empty() {
            parts.push(format!("{} scheduled by script", plural(policy.script.len() as u64, "operation")));
        }
        out.row("clients", &parts.join(", "));
        out.row("", &self.settings("workload", &own));
        out.row("", &self.client_placements());
    }

    /// Lists where the first few clients are placed.
    fn client_placements(&self) -> String {
        const SHOWN: usize = 8;
        let place = |(n, place): (u32, &Option<NodeId>)| match place {
            Some(node) => format!("{} co-located with {node}", ClientId(n)),
            None => format!("{} remote", ClientId(n)),
        };
        let places: Vec<String> = (0..).zip(&self.plan.clients).take(SHOWN).map(place).collect();
        let rest = self.plan.clients.len().saturating_sub(SHOWN);
        let rest = if rest > 0 { format!(", {rest} more") } else { String::new() };
        self.names().replace_in(&format!("{}{rest}", places.join(", ")))
    }

    fn add_faults(&self, out: &mut TextReport) {
        let label = format!("faults{}", self.drawn_marker("faults"));
        let mut table = Table::new(&["<kind", "planned", "targeted", "mid-event", "<duration", "<details"]);
        let mut absent = Vec::new();
        for &kind in FaultKind::ALL {
            let entries: Vec<&FaultEntry> =
                self.plan.timeline.iter().filter(|entry| entry.kind.kind() == kind).collect();
            if !entries.is_empty() {
                table.row(TextStyle::Plain, fault_cells(kind, &entries));
            } else if self.scenario.faults.kinds().any(|configured| configured == kind) {
                absent.push(kind.name());
            }
        }
        if table.is_empty() {
            out.row(&label, "none");
        } else {
            out.table(&label, &table);
        }
        if !absent.is_empty() {
            out.row_in(TextStyle::Aside, "", &format!("disabled for this seed: {}", absent.join(", ")));
        }
        self.add_single_members(out);
        self.add_fixed_parts(out);
        self.add_budgets(out);
    }

    /// Says which entries of the timeline strike only one node of their group, as one might expect all.
    pub(super) fn add_single_members(&self, out: &mut TextReport) {
        let layout = self.scenario.nodes.layout(self.runner.groups()).unwrap_or_default();
        let of_one = |entry: &FaultEntry| {
            let Target::Group(name) = &entry.who else { return None };
            let has_several = layout.named(name).is_some_and(|group| group.members.len() > 1);
            let all = Value::from(name.as_str());
            (has_several && ![FaultKind::Power, FaultKind::Start].contains(&entry.kind.kind()))
                .then(|| format!("{{\"group\": {all}}} hits one node of the group; {{\"all_of\": {all}}} hits all"))
        };
        for line in self.scenario.faults.timeline.iter().filter_map(of_one).collect::<BTreeSet<String>>() {
            out.row_in(TextStyle::Aside, "", &line);
        }
    }

    /// Adds the budgets of the faults, and the seeds and the noise that the plan sets explicitly.
    fn add_budgets(&self, out: &mut TextReport) {
        let budgets = &self.plan.budgets;
        let availability =
            budgets.availability.map(|most| format!("at most {most} down, paused or partitioned at a time"));
        let durability = budgets.durability.as_ref().map(|nodes| format!("only {nodes} may lose synced data"));
        out.row("budgets", &availability.into_iter().chain(durability).collect::<Vec<String>>().join(", "));
        let given = &self.scenario.faults.seeds;
        let seeds =
            [("plan", given.plan), ("network", given.network), ("node", given.node), ("workload", given.workload)];
        let seeds = seeds.iter().filter_map(|(name, seed)| seed.map(|seed| format!("{name} {seed}")));
        out.row("seeds", &seeds.collect::<Vec<String>>().join(", "));
        if let Noise::Calm { from, delay } = self.plan.noise {
            out.row("noise", &format!("calm from {from} on: messages take {delay}; none is lost or duplicated"));
        }
    }

    /// Counts the message fates and random draws that the plan fixes, and the operations that it omits.
    fn add_fixed_parts(&self, out: &mut TextReport) {
        let fixed = [
            (self.plan.messages.len(), "message outcome", "message outcomes"),
            (self.plan.draws.len(), "random choice", "random choices"),
            (self.plan.waits.len(), "wait", "waits"),
            (self.plan.omit.len(), "operation omitted", "operations omitted"),
        ];
        let words = fixed
            .iter()
            .filter(|(n, ..)| *n > 0)
            .map(|&(n, one, more)| format!("{n} {}", if n == 1 { one } else { more }));
        out.row("fixed", &words.collect::<Vec<String>>().join(", "));
    }

    fn add_phases(&self, out: &mut TextReport) {
        let Scenario { run_for, settle, .. } = self.scenario;
        let then = match settle {
            Some(settle) if settle.0 == 0 => String::new(),
            Some(settle) => format!(", then {settle} in which the system must recover"),
            None => ", then the system must recover within the protocol's own bound".to_owned(),
        };
        let outside = match self.scenario.outside {
            Outside::Silent => "",
            Outside::AsIs => "; links from other nodes to the nodes that must recover stay as they are",
        };
        let delay =
            self.scenario.settle_delay.map(|delay| format!("; messages between recovering nodes take at most {delay}"));
        let testing = self.runner.testing(self.scenario);
        let at_most = if testing.may_end_faults_early { "at most " } else { "" };
        let phases = format!("{at_most}{run_for} with faults{then}{outside}{}", delay.unwrap_or_default());
        out.row("phases", if testing.is_suite { "the tests decide how long the run lasts" } else { &phases });
        if let Expect::Violates(property) = &self.scenario.expect {
            out.row("expected", &format!("{property} is violated"));
        }
    }
}

fn fault_cells(kind: FaultKind, entries: &[&FaultEntry]) -> Vec<String> {
    let number = |n: usize| if n == 0 { "-".to_owned() } else { n.to_string() };
    let targeted = entries
        .iter()
        .filter(|entry| entry.who.is_late_bound() || (entry.after.is_some() && !entry.follows_test()))
        .count();
    let mid_turn = entries.iter().filter(|entry| phrases::is_mid_turn(entry)).count();
    vec![
        kind.name().to_owned(),
        entries.len().to_string(),
        number(targeted),
        number(mid_turn),
        phrases::duration_range(entries.iter().filter_map(|entry| entry.lasts)),
        phrases::kind_details(entries),
    ]
}

pub(super) fn layout_text(layout: &ClusterLayout, names: &NodeNames) -> String {
    if !names.0.is_empty() {
        return format!("{}: {}", layout.len(), names.0.join(", "));
    }
    let group = |group: &Group| {
        let spares = phrases::node_range(&group.spares);
        let spares = if spares.is_empty() { spares } else { format!(" (spare: {spares})") };
        format!("{} {}{spares}", group.name, phrases::node_range(&group.members))
    };
    let groups: Vec<String> = layout.groups().iter().filter(|group| !group.members.is_empty()).map(group).collect();
    format!("{}: {}", layout.len(), groups.join(", "))
}
