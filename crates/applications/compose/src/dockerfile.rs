//! Reads the instructions of a Dockerfile that say how its image runs. Variables in them are not substituted.

/// A stage of a Dockerfile, together with the stages that it is based on.
#[derive(Debug, Default)]
pub(crate) struct Stage {
    /// The base image of the earliest stage.
    pub(crate) base: String,
    /// The name of each instruction in upper case, and its arguments. The last instruction comes first.
    instructions: Vec<(String, String)>,
}

fn words(arguments: &str) -> Vec<String> {
    serde_json::from_str(arguments).ok().or_else(|| shlex::split(arguments)).unwrap_or_default()
}

impl Stage {
    /// Reads the stage with this name, or by default the last one.
    pub(crate) fn read(dockerfile: &str, target: Option<&str>) -> Self {
        let lines = dockerfile.trim_start_matches('\u{feff}').lines().map(str::trim);
        let lines: Vec<&str> = lines.filter(|line| !line.is_empty() && !line.starts_with('#')).collect();
        let text = lines.join("\n").replace("\\\n", " ");
        let (mut stage, mut wanted, mut pending) = (Self::default(), target, Vec::new());
        for (name, arguments) in text.lines().rev().filter_map(|line| line.trim().split_once([' ', '\t'])) {
            if !name.eq_ignore_ascii_case("FROM") {
                pending.push((name.to_ascii_uppercase(), arguments.trim().to_owned()));
                continue;
            }
            let words: Vec<&str> = arguments.split_whitespace().filter(|word| !word.starts_with("--")).collect();
            if let Some(&base) = words
                .first()
                .filter(|_| wanted.is_none_or(|name| words.get(2).is_some_and(|it| it.eq_ignore_ascii_case(name))))
            {
                stage.instructions.append(&mut pending);
                (stage.base, wanted) = (base.to_owned(), Some(base));
            }
            pending.clear();
        }
        stage
    }

    /// The arguments of the instructions with one of these names, in the order of the file.
    fn arguments(&self, names: &[&str]) -> Vec<&str> {
        self.instructions.iter().rev().filter(|(name, _)| names.contains(&&**name)).map(|(_, it)| &**it).collect()
    }

    /// The words of the last `CMD` or `ENTRYPOINT`.
    pub(crate) fn command(&self, name: &str) -> Option<Vec<String>> {
        let text = self.arguments(&[name]).pop()?;
        Some(serde_json::from_str(text).unwrap_or_else(|_| ["sh", "-c", text].map(str::to_owned).into()))
    }

    /// The names and the values that `ENV` sets.
    pub(crate) fn variables(&self) -> Vec<(String, String)> {
        let mut variables = Vec::new();
        for words in self.arguments(&["ENV"]).into_iter().map(words) {
            match &words[..] {
                [name, value @ ..] if !name.contains('=') => variables.push((name.clone(), value.join(" "))),
                pairs => variables.extend(
                    pairs.iter().filter_map(|it| it.split_once('=')).map(|(name, value)| (name.into(), value.into())),
                ),
            }
        }
        variables
    }

    /// The source and the destination of everything that is copied. A source in another stage begins with `--from`.
    pub(crate) fn copies(&self) -> Vec<(String, String)> {
        let mut copies = Vec::new();
        for mut arguments in self.arguments(&["COPY", "ADD"]) {
            let mut origin = String::new();
            while let Some((option, rest)) = arguments.split_once(' ').filter(|_| arguments.starts_with("--")) {
                if option.starts_with("--from") {
                    origin = format!("{option} ");
                }
                arguments = rest.trim_start();
            }
            let mut paths = words(arguments);
            let destination = paths.pop().unwrap_or_default();
            copies.extend(paths.into_iter().map(|source| (origin.clone() + &source, destination.clone())));
        }
        copies
    }
}
