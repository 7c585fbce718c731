//! The pages and their code blocks.

use std::fs;
use std::ops::Range;
use std::path::{Path, PathBuf};

use pulldown_cmark::{CodeBlockKind, Event, Options, Parser, Tag};

/// The skill for coding agents.
pub(crate) const SKILL: &str = "skills/seedstorm/SKILL.md";

pub(crate) fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// Whether outputs and the reference are written instead of compared.
pub(crate) fn updates() -> bool {
    std::env::var_os("UPDATE_GUIDE").is_some()
}

/// A page of the guide, the README, the skill, or the notes for contributors.
pub(crate) struct Page {
    /// The path below the root of the repository.
    pub(crate) name: PathBuf,
    pub(crate) text: String,
}

/// A fenced block of code.
pub(crate) struct Block {
    /// What follows the fence, such as `console` or `rust file=src/main.rs`.
    pub(crate) info: String,
    pub(crate) code: String,
    /// Where the code is in the text of its page.
    pub(crate) range: Range<usize>,
}

impl Page {
    /// All pages, in order of their paths.
    pub(crate) fn all() -> Vec<Self> {
        let mut names = vec![root().join("README.md"), root().join("CONTRIBUTING.md"), root().join(SKILL)];
        collect(&root().join("docs/src"), &mut names);
        names.sort();
        names.iter().map(|path| Self::read(path)).collect()
    }

    pub(crate) fn read(path: &Path) -> Self {
        Self { name: path.strip_prefix(root()).unwrap().to_owned(), text: fs::read_to_string(path).unwrap() }
    }

    /// What the page consists of, with the place of each part.
    pub(crate) fn events(&self) -> impl Iterator<Item = (Event<'_>, Range<usize>)> {
        Parser::new_ext(&self.text, Options::ENABLE_TABLES).into_offset_iter()
    }

    /// The file and the line of a place, as editors and terminals understand it.
    pub(crate) fn place(&self, at: usize) -> String {
        format!(
            "{}:{}",
            self.name.display(),
            self.text[..at].lines().count().max(1) + usize::from(self.begins_line(at))
        )
    }

    fn begins_line(&self, at: usize) -> bool {
        at > 0 && self.text.as_bytes()[at - 1] == b'\n'
    }

    pub(crate) fn blocks(&self) -> Vec<Block> {
        let mut blocks: Vec<Block> = Vec::new();
        let mut open = false;
        for (event, range) in self.events() {
            match event {
                Event::Start(Tag::CodeBlock(CodeBlockKind::Fenced(info))) => {
                    blocks.push(Block { info: info.to_string(), code: String::new(), range: range.end..range.end });
                    open = true;
                }
                Event::Text(text) if open => {
                    let block = blocks.last_mut().expect("a block was opened");
                    block.range = block.range.start.min(range.start)..range.end;
                    block.code.push_str(&text);
                }
                Event::End(pulldown_cmark::TagEnd::CodeBlock) => open = false,
                _ => {}
            }
        }
        blocks
    }
}

fn collect(folder: &Path, pages: &mut Vec<PathBuf>) {
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            collect(&path, pages);
        } else if path.extension().is_some_and(|ending| ending == "md") {
            pages.push(path);
        }
    }
}
