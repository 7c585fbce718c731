//! The advice of errors runs.
//!
//! Each case provokes an error and follows all its advice. The source code is searched for errors that advise a command
//! or an option, so a new one needs a case here.

mod sources;

use std::collections::{BTreeMap, BTreeSet};

use crate::lab::{ProgramOutput, Sandbox};
use sources::{Message, option, quoted};

const PROGRAM: &str = env!("CARGO_BIN_EXE_seedstorm");

/// Commands that write the files for the cases.
const SETUP: &[&str] = &[
    "run calm.json --keep --out kept.reproducer.json --trace trace.txt",
    "gate calm.json --seeds 1 --results results.json",
    "bugs paxos/duels --bug duel --seeds 1 --out matrix.json",
    "sweep calm.json --vary nodes=3,5 --seeds 1 --out swept",
];

/// Commands whose errors or notes have advice. The commands in backticks, and the options `--set` and `--vary`, are
/// taken from the message. Other options follow here after ` | `, each without the words after its ` - `.
const CASES: &[&str] = &[
    "rnu raft",
    "frobnicate",
    "sweeps",
    "list raft",
    "gate rumor --seeds 1",
    "list metrics",
    "list questions --protocol maelstrom",
    "list sweeps --protocol paxos",
    "guide zzzzzzzz",
    "guide linearizability",
    "init",
    "new raft --workload queue",
    "run locks",
    "run rafr",
    "run raft/partition",
    "run raft --nodes 5",
    "run raft --at 1s | --until 3s --node n1 - --at 1s",
    "run raft --bug double-vote",
    "run raft --set quorum=2",
    "run rumor --set timeout=1s",
    "run raft --set crashes=1",
    "run raft --set crashes=10",
    "run raft --set nodes=3 --set crashes=60 --set repair=20s",
    "run raft --set nodes=3 --set crashes=60 --set repair=2s",
    "run raft --set crashes=20000 --set repair=20ms",
    "run aimed.json --set crashes=60 --set repair=2s",
    "run 2pc --set partitions=60 --set faults.partition.lasts=2s",
    "run raft --faults mild | --set loss=10% - --faults mild",
    "run raft --set network.latency=0s --set budget.events=50 | --keep",
    "run calm.json --chances | --report chances.html",
    "run calm.json --trace trace.txt | --force",
    "run sweep.json",
    "run kept.reproducer.json",
    "run results.json",
    "run matrix.json",
    "replay calm.json",
    "replay kept.reproducer.json --seed 1",
    "replay unknown.reproducer.json | --ignore-unknown",
    "shrink calm.json --seed 1",
    "shrink paxos --bug acceptor-amnesia --seed 0 --no-report --budget 1s | --for 1min - --budget 1s",
    "explore ring",
    "gate calm.json --bug duel",
    "gate paxos/calm --bug ballot-reuse --seeds 1",
    "bugs calm.json --bug duel",
    "cluster scenario.yaml",
    "merge swept/cells.json | --out merged",
    "skill --install | --force",
    "sweep raft nodes=3,5 | --vary nodes=3,5 - nodes=3,5",
    "sweep raft calm.json",
    "sweep raft --vary nodes=3 --metric throughput --out load",
    "sweep calm.json --vary nodes=3,7 --seeds 1 --out swept | --force | --out other",
];

/// Advice without a case, by a part of its text, with the reason.
const WITHOUT_CASE: &[(&str, &str)] = &[
    ("as --initial says", NO_ERROR),
    ("does not fail for these known findings", NO_ERROR),
    ("The settings of `seedstorm test`", NO_ERROR),
    ("has bugs to inject", NO_ERROR),
    ("`{search}` searches for it", "only JSON has this note, and `bugs` shows that the command finds each bug"),
    ("also for one protocol", NO_ERROR),
    ("no finding has an HTML report", NO_ERROR),
    ("; change that with --seeds", NO_ERROR),
    ("which flatters long repairs", NO_ERROR),
    ("there was no time for the report", NO_ERROR),
    ("to measure anew", NO_ERROR),
    ("has no metrics from the traffic", NO_ERROR),
    ("this program does not contain", "only a program of the user's own raises it"),
    ("no scenarios are built in", "only a program of the user's own prints it"),
    ("measured it{why}; use --force", "it needs the results of another version"),
    ("no longer gives the saved result", "it needs the results of another version"),
    ("use --recheck-every 0", "it needs a protocol that is not deterministic"),
    ("it would become a case of the corpus", "it needs a corpus case of which only a variation fails"),
    ("use --yes to run them", "the advice runs more than 10,000 cells"),
    ("write the reproducer with `run --out`", "it needs a directory that even root cannot write to"),
    ("no reproducer was written", "it needs a directory that even root cannot write to"),
    ("not a reproducer; run it with `seedstorm run`", "`replay` and `shrink` have a longer error in its place"),
    ("write a scenario with `new {name}", NEEDS_OWN_PROGRAM),
    ("so they crash only with --set", NEEDS_OWN_PROGRAM),
    ("prints it for you to edit", NEEDS_OWN_PROGRAM),
    ("cannot express all of its plan", "it needs a reproducer whose clients were placed by hand"),
    ("`play` is for protocols", NEEDS_PROGRAMS),
    ("this is a Procfile", NEEDS_PROGRAMS),
    ("this is a workflow", NEEDS_PROGRAMS),
    ("give a fault or a setting and its values", NEEDS_PROGRAMS),
    ("a Compose file or a cluster needs --seeds", NEEDS_PROGRAMS),
];

const NO_ERROR: &str = "it is other text in a file that also has errors";
const NEEDS_OWN_PROGRAM: &str = "only a program with protocols of its own gives this advice";
const NEEDS_PROGRAMS: &str = "the advice runs installed programs";

/// How many pieces of advice are for installed programs and images, by where they are. They need such programs, and
/// often a broken machine, so only their options are checked.
const FOR_PROGRAMS: &[(&str, usize)] = &[
    ("applications/", 19),
    ("linux/", 4),
    ("traffic/", 2),
    ("commands/program_cli/src/sweep", 2),
    ("commands/program_cli/src/cluster", 9),
    ("commands/diagnosis/src/crashes", 1),
    ("commands/program_cli/src/maelstrom", 1),
    ("commands/program_cli/src/pack", 1),
    ("commands/program_cli/src/project/procfile", 2),
    ("commands/program_cli/src/test", 2),
    ("commands/diagnosis/src/visit", 7),
];

/// The options of other programs that messages name.
const FOREIGN_OPTIONS: &str = "--config --doc --exact --get-server-public-key --health-cmd --include-ignored --load \
    --mount --no-daemon --no-run --noreload --offline --output --pause --platform --security-opt --skip-grant-tables \
    --test --unpause --workspace";

/// The options of each command, as its help has them.
fn options_by_command(lab: &Sandbox) -> BTreeMap<String, BTreeSet<String>> {
    let help = lab.run(&["--help"]).out;
    let groups = help.split("\nExamples:").next().unwrap();
    let names = groups.lines().filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
    let options = |name: &str| {
        let help = lab.run(&[name, "--help"]).out;
        let definitions = help.lines().filter(|line| line.trim_start().starts_with('-'));
        definitions.flat_map(str::split_whitespace).filter_map(option).map(str::to_owned).collect()
    };
    names.map(|name| (name.to_owned(), options(name))).collect()
}

fn sandbox() -> Sandbox {
    let lab = Sandbox::calm();
    for command in SETUP {
        assert_eq!(run(&lab, &words(command)).code, 0, "{command}");
    }
    let mut aimed = lab.json("calm.json");
    aimed["faults"] = serde_json::json!({ "crash": { "every": "1s", "down": "1s", "who": { "role": "leader" } } });
    lab.write("aimed.json", &aimed.to_string());
    let mut unknown = lab.json("kept.reproducer.json");
    unknown["scenario"]["of_a_later_version"] = true.into();
    lab.write("unknown.reproducer.json", &unknown.to_string());
    lab.write(
        "sweep.json",
        r#"{ "seedstorm": 1, "scenario": "calm.json", "vary": [{ "path": "nodes", "values": [3] }] }"#,
    );
    lab.write("scenario.yaml", "seedstorm: 1\nprotocol: raft\n");
    std::fs::create_dir_all(lab.path(".agents/skills/seedstorm")).unwrap();
    lab.write(".agents/skills/seedstorm/SKILL.md", "edited");
    lab
}

fn words(command: &str) -> Vec<String> {
    command.split_whitespace().map(|word| word.trim_matches('\'').to_owned()).collect()
}

/// Runs a command. One seed is enough to see that a campaign starts.
fn run(lab: &Sandbox, words: &[String]) -> ProgramOutput {
    let mut words: Vec<&str> = words.iter().map(String::as_str).collect();
    if ["gate", "sweep"].contains(&words[0]) && !words.contains(&"--seeds") {
        words.extend(["--seeds", "1"]);
    }
    lab.run(&words)
}

/// The whole commands that a message has in backticks. The bare name of a command is only a mention.
fn advised_commands(message: &str, commands: &[String]) -> Vec<Vec<String>> {
    let command = |text: &str| {
        let full = text.strip_prefix(PROGRAM).or(text.strip_prefix("seedstorm"));
        let has_arguments = text.split_once(' ').is_some_and(|(name, _)| commands.iter().any(|it| it == name));
        full.or(has_arguments.then_some(text)).map(words)
    };
    quoted(message).filter_map(command).collect()
}

/// The settings that a message advises. Options that directly follow each other belong together.
fn advised_settings(message: &str) -> Vec<String> {
    let unquoted: String = message.split('`').step_by(2).collect();
    // What comes before the first semicolon is the problem, which may repeat the user's options.
    let advice = unquoted.lines().flat_map(|line| line.split("; ").skip(1)).flat_map(|part| part.split(", "));
    let settings = |clause: &str| {
        let start = clause.find("--set ").or(clause.find("--vary "))?;
        let words: Vec<&str> = clause[start..].split(' ').collect();
        let options = words.chunks_exact(2).take_while(|pair| option(pair[0]).is_some());
        Some(options.flatten().copied().collect::<Vec<_>>().join(" "))
    };
    advice.filter_map(settings).collect()
}

/// A command with these options in place of its own for the same purpose, and without the words after ` - `.
fn with_options(command: &str, options: &str) -> Vec<String> {
    let (added, removed) = options.split_once(" - ").unwrap_or((options, ""));
    let (mut all, added) = (words(&command.replace(removed, "")), words(added));
    let purpose = |pair: &[String]| match pair[0].as_str() {
        "--set" | "--vary" => pair[1].split('=').next().unwrap().to_owned(),
        other => other.to_owned(),
    };
    for replaced in added.chunks(2).map(purpose) {
        if let Some(at) = all.windows(2).position(|pair| purpose(pair) == replaced) {
            all.drain(at..at + 2);
        }
    }
    [all, added].concat()
}

/// Runs a case and all its advice. Returns its messages, and adds what is wrong.
fn follow(lab: &Sandbox, case: &str, commands: &[String], wrong: &mut Vec<String>) -> String {
    let mut parts = case.split(" | ");
    let (command, mut options) = (parts.next().unwrap(), parts.map(str::to_owned).collect::<Vec<_>>());
    let message = run(lab, &words(command)).err;
    if let Some(missing) = options.iter().find(|it| !message.contains(it.split(' ').next().unwrap())) {
        wrong.push(format!("{command} does not advise {missing}: {message}"));
    }
    if options.is_empty() {
        options = advised_settings(&message);
    }
    let mut advised = advised_commands(&message, commands);
    advised.extend(options.iter().map(|options| with_options(command, options)));
    if advised.is_empty() {
        wrong.push(format!("{command} has no advice: {message}"));
    }
    for words in advised {
        let said = run(lab, &words);
        if said.err.contains("error: ") || [2, 101].contains(&said.code) {
            wrong.push(format!("{command} advises {}, which fails: {}", words.join(" "), said.err));
        }
    }
    message
}

#[test]
fn the_advice_of_every_error_runs() {
    let (lab, mut wrong) = (sandbox(), Vec::new());
    let commands: Vec<String> = options_by_command(&lab).into_keys().collect();
    let outputs: Vec<String> = CASES.iter().map(|case| follow(&lab, case, &commands, &mut wrong)).collect();

    let mut untested = Message::all();
    untested.retain(|it| it.is_advice(&commands) && !outputs.iter().any(|output| it.is_in(output)));
    for (part, _) in WITHOUT_CASE {
        if untested.extract_if(.., |it| it.text.contains(part)).count() == 0 {
            wrong.push(format!("remove {part:?} from WITHOUT_CASE"));
        }
    }
    for &(place, expected) in FOR_PROGRAMS {
        let found: Vec<String> = untested.extract_if(.., |it| it.file.starts_with(place)).map(|it| it.text).collect();
        if found.len() != expected {
            wrong.push(format!("{place}: try this advice, and count {} in FOR_PROGRAMS: {found:#?}", found.len()));
        }
    }
    wrong.extend(untested.iter().map(|it| format!("{}: add a case for {:?}", it.file, it.text)));
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn every_option_that_a_message_names_exists() {
    let known = options_by_command(&Sandbox::new());
    let mut wrong = BTreeSet::new();
    for Message { file, text, .. } in Message::all() {
        let is_known = |name: &str| {
            FOREIGN_OPTIONS.split(' ').any(|it| it == name) || known.values().any(|own| own.contains(name))
        };
        let unknown = text.split_whitespace().filter_map(option).filter(|name| !is_known(name));
        wrong.extend(unknown.map(|name| format!("{file}: no command has {name}")));
        for command in quoted(&text).map(|it| it.trim_start_matches("seedstorm ")) {
            let mut words = command.split_whitespace().take_while(|word| *word != "--");
            let Some(own) = words.next().and_then(|name| known.get(name)) else { continue };
            let foreign = words.filter_map(option).filter(|name| !own.contains(*name));
            wrong.extend(foreign.map(|name| format!("{file}: `{command}` has no {name}")));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}
