//! A user's program runs its protocol by name, without a scenario file. The program is `examples/token_ring`.

use crate::lab::{ProgramOutput, Sandbox};

/// Runs a command that must end with this exit code, and returns what it prints.
fn ends_with(code: i32, lab: &Sandbox, args: &str) -> ProgramOutput {
    let words: Vec<&str> = args.split(' ').collect();
    let said = ProgramOutput::of(&lab.example("token_ring", &words).output().unwrap());
    assert_eq!(said.code, code, "{args}\n{}{}", said.out, said.err);
    for text in [&said.out, &said.err] {
        assert!(!text.contains("list questions") && !text.contains("raft"), "{args}\n{text}");
    }
    said
}

#[test]
fn a_protocol_is_tested_and_measured_by_its_name() {
    let lab = Sandbox::new();
    let gate = ends_with(0, &lab, "gate token-ring --seeds 40");
    assert!(gate.out.contains("in another process: identical") && gate.out.contains("clog"), "{}", gate.out);
    for command in ["run", "replay"] {
        let said = ends_with(1, &lab, &format!("{command} token-ring --seed 0 --bug duplicate-token"));
        assert!(said.out.contains("VIOLATED: mutual_exclusion"), "{}", said.out);
    }
    let sweep = ends_with(0, &lab, "sweep token-ring --vary loss=0%,30% --seeds 2 --out swept");
    assert!(lab.files_in("swept").iter().any(|file| file.ends_with(".svg")), "{}", sweep.out);

    lab.write("mine.json", &ends_with(0, &lab, "new token-ring").out);
    ends_with(0, &lab, "run mine.json --seed 0");
    assert!(ends_with(0, &lab, "list").out.contains("list scenarios"));
    assert!(ends_with(2, &lab, "run vr").err.contains("token-ring"));
}

/// The main help, and that of each command that it lists.
fn whole_help(run: impl Fn(&str) -> String) -> (Vec<String>, String) {
    let main = run("--help");
    let groups = main.split("\nExamples:").next().unwrap().lines();
    let names = groups.filter_map(|line| line.strip_prefix("  ")?.split(' ').next()).filter(|name| *name != "help");
    let names: Vec<String> = names.map(str::to_owned).collect();
    let pages: String = names.iter().map(|name| run(&format!("{name} --help"))).collect();
    (names, main + &pages)
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn the_help_shows_only_what_the_program_can_do() {
    let lab = Sandbox::new();
    let (own_names, own) = whole_help(|args| ends_with(0, &lab, args).out);
    let (names, whole) = whole_help(|args| lab.run(&Vec::from_iter(args.split(' '))).out);
    let hidden: Vec<&String> = names.iter().filter(|name| !own_names.contains(name)).collect();
    assert_eq!(hidden, ["cluster", "test", "init", "images", "skill", "crashes", "maelstrom", "pack", "guide"]);
    for word in ["raft", "Compose", "unmodified", "application", "questions", "`guide", "--gdb", "--pcap", "--accept"] {
        assert!(whole.contains(word) && !own.contains(word), "{word}: {own}");
    }
    let mark = regex_lite::Regex::new(r"\{(programs?|protocol|services|scenarios|own|built-in|guide)\b").unwrap();
    assert_eq!(mark.find(&(whole + &own)).map(|it| it.as_str()), None);

    let examples = own.lines().filter_map(|line| line.strip_prefix("  token_ring ")).collect::<Vec<_>>();
    let [gate, _replay, sweep] = examples[..] else { panic!("{examples:?}") };
    for example in [gate, sweep] {
        ends_with(0, &lab, &format!("{example} --seeds 20"));
    }
}
