//! Reads the instructions of a Dockerfile, and finds its stages and the images that it uses.

use std::collections::{BTreeMap, BTreeSet};

/// The most bytes in the name of an image. Variables that are made of each other could otherwise grow without limit.
const LONGEST_NAME: usize = 255;

/// A line of a Dockerfile, together with the lines that continue it.
#[derive(Clone, Debug)]
pub struct Instruction {
    /// Its name in upper case, such as `COPY`.
    pub name: String,
    /// The options before its arguments, such as `--from=build`.
    pub options: Vec<String>,
    /// The rest of the line. Variables in it are not substituted.
    pub arguments: String,
}

impl Instruction {
    fn parse(line: &str) -> Option<Self> {
        let (name, rest) = line.split_once([' ', '\t'])?;
        let (mut arguments, mut options) = (rest.trim(), Vec::new());
        while arguments.starts_with("--") {
            let (option, rest) = arguments.split_once([' ', '\t']).unwrap_or((arguments, ""));
            options.push(option.to_owned());
            arguments = rest.trim_start();
        }
        Some(Self { name: name.to_ascii_uppercase(), options, arguments: arguments.to_owned() })
    }

    /// The base of the stage that this `FROM` begins, and the stage's name in lower case.
    fn stage(&self) -> (&str, Option<String>) {
        let mut words = self.arguments.split_whitespace();
        (words.next().unwrap_or_default(), words.nth(1).map(str::to_ascii_lowercase))
    }
}

/// A stage of a Dockerfile, together with the stages that it is based on.
#[derive(Debug, Default)]
pub struct Stage {
    /// The base image of the earliest stage. Variables in it are not substituted.
    pub base: String,
    /// The instructions other than `FROM`, in the order of the file.
    pub instructions: Vec<Instruction>,
}

/// The images that a Dockerfile names after `FROM` and `from=`, apart from its own stages.
#[derive(Debug)]
pub struct Images {
    /// Their names, in the order of the file. A variable without a value counts as empty.
    pub names: Vec<String>,
    /// Whether all variables in these names have values. The builder sets some itself, such as `TARGETARCH`.
    pub are_certain: bool,
}

/// A word whose variables have been substituted.
#[derive(Clone, Default)]
struct Substituted {
    text: String,
    /// Whether all of them had values.
    is_certain: bool,
}

/// Replaces `$NAME`, `${NAME}` and `${NAME:-DEFAULT}` in the name of an image, or in a part of it.
fn substitute(word: &str, variables: &BTreeMap<&str, Substituted>) -> Substituted {
    let mut parts = word.trim_matches(['"', '\'']).split('$');
    let (mut text, mut is_certain) = (parts.next().unwrap_or_default().to_owned(), true);
    for part in parts {
        let end = part.find(|it: char| !it.is_ascii_alphanumeric() && it != '_').unwrap_or(part.len());
        let (name, rest) = part.strip_prefix('{').and_then(|it| it.split_once('}')).unwrap_or(part.split_at(end));
        let (name, default) = name.split_once(":-").unwrap_or((name, ""));
        let value = variables.get(name).cloned().unwrap_or_default();
        text += if value.text.is_empty() { default } else { &value.text };
        text += rest;
        is_certain &= value.is_certain;
        if text.len() > LONGEST_NAME {
            return Substituted { text, is_certain: false };
        }
    }
    Substituted { text, is_certain }
}

/// The instructions of a Dockerfile.
#[derive(Debug)]
pub struct Dockerfile(Vec<Instruction>);

impl Dockerfile {
    /// Reads any text. The builder reports what is wrong with it.
    #[must_use]
    pub fn parse(text: &str) -> Self {
        let lines = text.trim_start_matches('\u{feff}').lines().map(str::trim);
        let lines: Vec<&str> = lines.filter(|line| !line.is_empty() && !line.starts_with('#')).collect();
        Self(lines.join("\n").replace("\\\n", " ").lines().map(str::trim).filter_map(Instruction::parse).collect())
    }

    /// The stage with this name, or by default the last one.
    #[must_use]
    pub fn stage(&self, target: Option<&str>) -> Stage {
        let (mut stage, mut wanted, mut end) = (Stage::default(), target.map(str::to_ascii_lowercase), self.0.len());
        for (start, from) in self.0.iter().enumerate().rev().filter(|(_, it)| it.name == "FROM") {
            let (base, name) = from.stage();
            if wanted.is_none() || wanted == name {
                stage.instructions.splice(..0, self.0[start + 1..end].iter().cloned());
                base.clone_into(&mut stage.base);
                wanted = Some(base.to_ascii_lowercase());
            }
            end = start;
        }
        stage
    }

    /// The images that a build with these arguments may use.
    #[must_use]
    pub fn images(&self, args: &BTreeMap<&str, String>) -> Images {
        let given = args.iter().map(|(&name, text)| (name, Substituted { text: text.clone(), is_certain: true }));
        let mut variables: BTreeMap<&str, Substituted> = given.collect();
        let (mut stages, mut images) = (BTreeSet::new(), Images { names: Vec::new(), are_certain: true });
        for instruction in &self.0 {
            if instruction.name == "ARG" {
                for (name, default) in instruction.arguments.split_whitespace().filter_map(|it| it.split_once('=')) {
                    let default = substitute(default, &variables);
                    variables.entry(name).or_insert(default);
                }
            }
            let (base, stage) = (instruction.name == "FROM").then(|| instruction.stage()).unzip();
            let settings = instruction.options.iter().flat_map(|option| option[2..].split(','));
            for word in base.into_iter().chain(settings.filter_map(|it| it.strip_prefix("from="))) {
                let Substituted { text, is_certain } = substitute(word, &variables);
                images.are_certain &= is_certain;
                if !stages.contains(&text.to_ascii_lowercase()) {
                    images.names.push(text);
                }
            }
            stages.extend(stage.flatten());
        }
        images
    }

    /// Whether an `ADD` may download a file or clone a repository.
    #[must_use]
    pub fn may_download(&self) -> bool {
        let may_be_remote = |sources: &str| sources.contains("://") || sources.contains(['@', '$']);
        self.0.iter().any(|it| it.name == "ADD" && may_be_remote(&it.arguments))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn images(text: &str) -> (String, bool) {
        let Images { names, are_certain } = Dockerfile::parse(text).images(&[("TAG", "2".to_owned())].into());
        (names.join(" "), are_certain)
    }

    #[test]
    fn images_have_their_variables_substituted_and_are_no_stages() {
        let text = "ARG TAG=1 BASE=a\nfrom --platform=x ${BASE}:$TAG AS B\nRUN \\\r\n\
                    # cache\n --mount=type=bind,from=c x\nFROM b\nCOPY --from=d . .\nCOPY --from=b . .";
        assert_eq!(images(text), ("a:2 c d".to_owned(), true));
        assert_eq!(images("FROM a:${OTHER:-1}"), ("a:1".to_owned(), false));
        assert_eq!(images("ARG BASE=a$TARGETARCH\nFROM $BASE"), ("a".to_owned(), false));
        assert_eq!(images("ARG UNUSED=$TARGETARCH\nFROM a AS a"), ("a".to_owned(), true));
    }

    #[test]
    fn a_stage_has_the_instructions_of_its_bases() {
        let file = Dockerfile::parse("FROM a AS one\nENV 1\nFROM b AS two\nENV 2\nFROM One\nENV 3\nCOPY --from=two 4");
        for (target, base, arguments) in [(None, "a", &["1", "3", "4"][..]), (Some("Two"), "b", &["2"])] {
            let stage = file.stage(target);
            assert_eq!(stage.base, base);
            assert_eq!(stage.instructions.iter().map(|it| &it.arguments).collect::<Vec<_>>(), arguments);
        }
    }

    #[test]
    fn only_a_remote_source_is_a_download() {
        assert!(Dockerfile::parse("FROM a\nADD https://example.com/a /a").may_download());
        assert!(!Dockerfile::parse("FROM a\nADD --chown=$USER a /a").may_download());
    }
}
