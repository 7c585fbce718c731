//! The reports in `reports/runs`.

use std::path::Path;

use crate::lab::Sandbox;

fn story(page: &str) -> &str {
    page.split_once("<section class=\"explanation\"").unwrap().1.split_once("</section>").unwrap().0
}

#[test]
fn each_command_gives_the_story_of_its_stored_report() {
    let stored = |name: &str| {
        std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("reports/runs").join(name)).unwrap()
    };
    let (lab, readme) = (Sandbox::new(), stored("README.md"));
    let commands: Vec<&str> = readme.lines().filter_map(|line| line.strip_prefix("seedstorm ")).collect();
    assert_eq!(commands.len(), 4);
    for command in commands {
        let args: Vec<&str> = command.split(' ').collect();
        lab.run(&args);
        let file = args.last().unwrap();
        assert_eq!(story(&lab.read(file)), story(&stored(file)), "run it again in reports/runs: seedstorm {command}");
    }
}
