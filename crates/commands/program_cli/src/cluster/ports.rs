//! Finds out which node has which port of `--ports`, and proposes the ports if the user has given none.

use std::collections::BTreeSet;

use seedstorm_application::spec::Application;
use seedstorm_cli::terminal::error::CliError;
use seedstorm_cli::terminal::shell::{command, quote};
use seedstorm_kernel::scenario::LINE_BREAK;

use super::args::Args;
use super::nodes::{Cluster, Node};
use super::trial::Trials;

/// How many of the ports of a node are tried.
const MOST_TRIED: usize = 4;

fn listed(ports: &[u16], separator: &str) -> String {
    ports.iter().map(u16::to_string).collect::<Vec<_>>().join(separator)
}

impl Cluster {
    fn with_ports(&self, port: impl Fn(usize, &Node) -> Option<u16>) -> Self {
        let nodes = self.nodes.iter().enumerate().map(|(place, node)| Node { port: port(place, node), ..node.clone() });
        Self { nodes: nodes.collect(), ..self.clone() }
    }

    fn describe(&self, ports: &[Vec<u16>]) -> String {
        let line = |(node, ports): (&Node, &Vec<u16>)| match ports[..] {
            [] => format!("{LINE_BREAK}  {} listens on no port", node.name),
            _ => format!("{LINE_BREAK}  {} listens on {}", node.name, listed(ports, ", ")),
        };
        self.nodes.iter().zip(ports).map(line).collect()
    }
}

/// Starts the nodes without clients. Returns the variant that has started, and the ports of each node.
fn listening(trials: &Trials<'_, '_>, cluster: &Cluster) -> Result<(Cluster, Vec<Vec<u16>>), CliError> {
    let (cluster, trial) = trials.first_passing(cluster.variants())?;
    let application = Application::of(&trial.completed)?;
    let of_node =
        |node: &Node| application.services.iter().find(|it| it.group == node.name)?.settings.wait_for_ports.clone();
    let ports = cluster.nodes.iter().map(|node| of_node(node).unwrap_or_default()).collect();
    Ok((cluster, ports))
}

/// The variants of a cluster with the ports of `--ports`. A node without one takes no requests, as a coordinator may.
pub(super) fn assign(trials: &Trials<'_, '_>, cluster: &Cluster) -> Result<Vec<Cluster>, CliError> {
    let given = &trials.args.ports;
    if cluster.launch.is_some() && given.len() == cluster.nodes.len() {
        return Ok(cluster.with_ports(|place, _| Some(given[place])).variants());
    }
    let (cluster, open) = listening(trials, cluster)?;
    let refuse = |why: String| Err(CliError::input(format!("--ports: {why}:{}", cluster.describe(&open))));
    // Services of a Compose file often listen on the same port, and publish it under different ones.
    let own_port = |place: usize, port: &u16| {
        cluster.nodes[place].published.get(port).or(open[place].iter().find(|it| *it == port)).copied()
    };
    let own_ports = |place: usize| BTreeSet::from_iter(given.iter().filter_map(|port| own_port(place, port)));
    let places = || 0..cluster.nodes.len();
    if let Some(port) = given.iter().find(|port| places().all(|place| own_port(place, port).is_none())) {
        return refuse(format!("no node listens on {port}"));
    }
    if places().any(|place| own_ports(place).len() > 1) {
        return refuse(
            "give one port for each node, and start each node in a line of its own, so that faults can separate them"
                .to_owned(),
        );
    }
    let mut assigned = cluster.with_ports(|place, _| own_ports(place).pop_first());
    // The services of a Compose file have no order, but the setup runs on the first.
    let has_first_port = |place: &usize| cluster.nodes[*place].published.contains_key(&given[0]);
    let first = places().find(has_first_port).or(places().find(|&place| own_port(place, &given[0]).is_some()));
    if let Some(first) = first.filter(|_| cluster.launch.is_none()) {
        assigned.nodes[..=first].rotate_right(1);
    }
    Ok(vec![assigned])
}

/// The command line with these ports. Requests that the user has not given are examples.
fn command_with(args: &Args, cluster: &Cluster, ports: &[u16]) -> String {
    let mut words =
        vec!["cluster".to_owned(), quote(&args.file.to_string_lossy()), "--ports".to_owned(), listed(ports, ",")];
    let mut option = |name: &str, value: &str| words.extend([name.to_owned(), quote(cluster.inputs.conceal(value))]);
    option("--put", args.put.as_deref().unwrap_or("PUT /kv/{key} {value}"));
    option("--get", args.get.as_deref().unwrap_or("GET /kv/{key}"));
    args.cas.iter().for_each(|cas| option("--cas", cas));
    args.header.iter().for_each(|header| option("--header", header));
    args.user.iter().for_each(|user| option("--user", user));
    args.password.iter().for_each(|password| option("--password", password));
    args.setup.iter().for_each(|setup| option("--setup", setup));
    if args.promise == "durable" {
        option("--promise", &args.promise);
    }
    let flags = [
        (args.start_together, "--start-together"),
        (args.no_power_failures, "--no-power-failures"),
        (args.no_restarts, "--no-restarts"),
    ];
    words.extend(flags.iter().filter(|(is_given, _)| *is_given).map(|(_, flag)| (*flag).to_owned()));
    command(&words.join(" ")) + &args.options.only.suffix()
}

/// The error for a command without ports or requests. It lists the ports, and has the command to use.
pub(super) fn advise(trials: &Trials<'_, '_>, cluster: &Cluster) -> CliError {
    const REQUESTS: &str = "with the requests of your store in place of these examples";
    let args = trials.args;
    if !args.ports.is_empty() {
        return CliError::input(format!(
            "--put and --get are missing; run this, {REQUESTS}:{LINE_BREAK}  {}",
            command_with(args, cluster, &args.ports)
        ));
    }
    let (cluster, open) = match listening(trials, cluster) {
        Ok(found) => found,
        Err(error) => return error,
    };
    if open.len() == 1 && open[0].len() > 2 {
        let advice = "if this line starts several nodes, give each its own line, so that faults can separate them";
        return CliError::input(format!(
            "--ports is missing; in a trial run,{}{LINE_BREAK}{advice}",
            cluster.describe(&open)
        ));
    }
    // The nodes of a store usually have their ports in the same order.
    let column = |nth: usize| open.iter().filter_map(|ports| ports.get(nth).copied()).collect::<Vec<u16>>();
    let works = |&nth: &usize| {
        let cluster = cluster.with_ports(|place, _| open[place].get(nth).copied());
        args.put.is_some() && cluster.has_ports() && trials.run(&cluster).is_ok()
    };
    let advice = match (0..MOST_TRIED).find(works) {
        Some(nth) => {
            format!(
                "a put could be read back through these, so run:{LINE_BREAK}  {}",
                command_with(args, &cluster, &column(nth))
            )
        }
        None if column(0).is_empty() => "check the start lines, and whether the store needs --setup".to_owned(),
        None => {
            let how = if args.put.is_some() { "which shows why no put could be read back" } else { REQUESTS };
            format!(
                "choose the port for clients of each node, and run a command like this, {how}:{LINE_BREAK}  {}",
                command_with(args, &cluster, &column(0))
            )
        }
    };
    CliError::input(format!("--ports is missing; in a trial run,{}{LINE_BREAK}{advice}", cluster.describe(&open)))
}
