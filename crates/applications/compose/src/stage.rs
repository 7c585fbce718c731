//! What a stage of a Dockerfile says about how its image runs. Variables are not substituted.

use seedstorm_machine::dockerfile::Stage;

fn words(arguments: &str) -> Vec<String> {
    serde_json::from_str(arguments).ok().or_else(|| shlex::split(arguments)).unwrap_or_default()
}

/// The words of the last `CMD` or `ENTRYPOINT`.
pub(crate) fn command(stage: &Stage, name: &str) -> Option<Vec<String>> {
    let text = &stage.instructions.iter().rfind(|it| it.name == name)?.arguments;
    Some(serde_json::from_str(text).unwrap_or_else(|_| ["sh", "-c", text].map(str::to_owned).into()))
}

/// The names and the values that `ENV` sets.
pub(crate) fn variables(stage: &Stage) -> Vec<(String, String)> {
    let mut variables = Vec::new();
    for instruction in stage.instructions.iter().filter(|it| it.name == "ENV") {
        match &words(&instruction.arguments)[..] {
            [name, value @ ..] if !name.contains('=') => variables.push((name.clone(), value.join(" "))),
            pairs => variables.extend(
                pairs.iter().filter_map(|it| it.split_once('=')).map(|(name, value)| (name.into(), value.into())),
            ),
        }
    }
    variables
}

/// The source and the destination of everything that is copied. A source in another stage begins with `--from`.
pub(crate) fn copies(stage: &Stage) -> Vec<(String, String)> {
    let mut copies = Vec::new();
    for instruction in stage.instructions.iter().filter(|it| it.name == "COPY" || it.name == "ADD") {
        let origin = instruction.options.iter().find(|option| option.starts_with("--from"));
        let origin = origin.map(|option| format!("{option} ")).unwrap_or_default();
        let mut paths = words(&instruction.arguments);
        let destination = paths.pop().unwrap_or_default();
        copies.extend(paths.into_iter().map(|source| (origin.clone() + &source, destination.clone())));
    }
    copies
}
