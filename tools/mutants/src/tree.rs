//! A copy of the project in which every mistake can be switched on by its number.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::{BufRead, BufReader};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use serde_json::Value;

use crate::sites::{Piece, Site};
use crate::{KV, PROTOCOLS};

/// The variable that names the mistake that is on.
pub const VARIABLE: &str = "SEEDSTORM_MUTANT";

/// The variable that names a file for the numbers of all mistakes whose place a run comes by.
pub const REACHED: &str = "SEEDSTORM_MUTANTS_REACHED";

const SWITCH: &str = r#"
#[doc(hidden)]
pub mod mutant {
    use std::fs::File;
    use std::io::Write;
    use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
    use std::sync::{LazyLock, Mutex};

    static ON: LazyLock<Option<u32>> = LazyLock::new(|| std::env::var("SEEDSTORM_MUTANT").ok()?.parse().ok());
    static SEEN: [AtomicBool; 1 << 16] = [const { AtomicBool::new(false) }; 1 << 16];
    static REACHED: LazyLock<Option<Mutex<File>>> = LazyLock::new(|| {
        let file = File::create(std::env::var("SEEDSTORM_MUTANTS_REACHED").ok()?);
        Some(Mutex::new(file.expect("the list can be written")))
    });

    #[inline(never)]
    pub fn is_on(mutant: u32) -> bool {
        let seen = &SEEN[mutant as usize];
        if !seen.load(Relaxed) && !seen.swap(true, Relaxed) && let Some(file) = &*REACHED {
            writeln!(file.lock().expect("nothing panics here"), "{mutant}").expect("the list can be written");
        }
        *ON == Some(mutant)
    }
}
"#;

/// A mistake, with its place.
#[derive(Clone, Debug)]
pub struct Mutant {
    pub file: PathBuf,
    pub site: Site,
    /// The line, what is there, and what the mistake makes of it.
    pub about: String,
}

impl Mutant {
    /// Creates a mistake at a place in this source.
    pub fn new(file: &Path, source: &str, site: Site) -> Self {
        let line = source[..site.range.start].matches('\n').count() + 1;
        let flat = |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ");
        let before = flat(&source[site.range.clone()]);
        let change = if site.is_statement {
            format!("without `{before}`")
        } else {
            let after: String = site.mutated.iter().map(|piece| piece_text(piece, source)).collect();
            format!("`{}` for `{before}`", flat(&after))
        };
        Self { file: file.to_owned(), site, about: format!("{}:{line}: {change}", file.display()) }
    }
}

fn piece_text<'a>(piece: &'a Piece, source: &'a str) -> &'a str {
    match piece {
        Piece::Source(range) => &source[range.clone()],
        Piece::Text(text) => text,
    }
}

/// Copies the project, with these mistakes, and builds its program. Mistakes that do not compile are removed.
pub fn build(root: &Path, tree: &Path, mutants: &mut BTreeMap<u32, Mutant>) -> PathBuf {
    let target = tree.with_file_name("build");
    let changed: BTreeSet<PathBuf> = mutants.values().map(|mutant| mutant.file.clone()).collect();
    copy_project(root, tree, &changed);
    // The project may be edited in the meantime.
    let read = |file: &PathBuf| fs::read_to_string(root.join(file)).expect("it was read before");
    let sources: Vec<(&PathBuf, String)> = changed.iter().map(|file| (file, read(file))).collect();
    loop {
        sources.iter().for_each(|(file, source)| write_mutants(source, tree, file, mutants));
        let failed = compile(tree, &target);
        if failed.is_empty() {
            return target.join("release/seedstorm");
        }
        let before = mutants.len();
        mutants.retain(|number, _| !failed.contains(number));
        assert!(mutants.len() < before, "the copy does not compile, whatever the mistakes");
        eprintln!("{} mistakes do not compile, {} are left", before - mutants.len(), mutants.len());
    }
}

/// The project's files, in order.
pub fn files(root: &Path) -> Vec<PathBuf> {
    let listed = Command::new("git").args(["ls-files"]).current_dir(root).output().expect("git runs").stdout;
    String::from_utf8(listed).expect("paths are UTF-8").lines().map(PathBuf::from).collect()
}

/// Copies all files but those that get mistakes, and adds the switch to the protocols.
fn copy_project(root: &Path, tree: &Path, changed: &BTreeSet<PathBuf>) {
    for file in files(root).into_iter().filter(|file| !changed.contains(file)) {
        let to = tree.join(&file);
        fs::create_dir_all(to.parent().expect("a file is in a directory")).expect("directories can be created");
        let mut content = fs::read(root.join(&file)).unwrap_or_default();
        if file == Path::new(KV).join("lib.rs") {
            content.extend(SWITCH.as_bytes());
        } else if file == Path::new(PROTOCOLS).join("lib.rs") {
            content.extend(b"use seedstorm_kv::mutant;\n");
        }
        write_if_changed(&to, &content);
    }
}

/// Cargo compiles again what has a new date.
fn write_if_changed(path: &Path, content: &[u8]) {
    if fs::read(path).ok().as_deref() != Some(content) {
        fs::write(path, content).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    }
}

fn write_mutants(source: &str, tree: &Path, file: &Path, mutants: &BTreeMap<u32, Mutant>) {
    let here = mutants.iter().filter(|(_, mutant)| mutant.file == file);
    let mut sites: Vec<(u32, &Site)> = here.map(|(&number, mutant)| (number, &mutant.site)).collect();
    // Outer ones first. Of two that cover the same text, the statement is the outer one.
    sites.sort_by_key(|(_, site)| (site.range.start, usize::MAX - site.range.end, !site.is_statement));
    let to = tree.join(file);
    fs::create_dir_all(to.parent().expect("a file is in a directory")).expect("directories can be created");
    write_if_changed(&to, render(source, 0..source.len(), &sites).as_bytes());
}

/// The text of this range with all sites in it, which are sorted.
fn render(source: &str, range: Range<usize>, sites: &[(u32, &Site)]) -> String {
    let inside = |site: &Site| range.start <= site.range.start && site.range.end <= range.end;
    let mut text = String::new();
    let mut at = range.start;
    for (place, &(number, site)) in sites.iter().enumerate().filter(|(_, (_, site))| inside(site)) {
        if site.range.start < at {
            continue;
        }
        let inner = &sites[place + 1..];
        text += &source[at..site.range.start];
        let original = render(source, site.range.clone(), inner);
        text += &if site.is_statement {
            format!("if crate::mutant::is_on({number}) {{}} else {{ {original}; }}")
        } else {
            let mutated: String = site
                .mutated
                .iter()
                .map(|piece| match piece {
                    Piece::Source(part) => render(source, part.clone(), inner),
                    Piece::Text(text) => text.clone(),
                })
                .collect();
            format!("(if crate::mutant::is_on({number}) {{ {mutated} }} else {{ {original} }})")
        };
        at = site.range.end;
    }
    text + &source[at..range.end]
}

/// Builds the program. Returns the mistakes in the lines that do not compile.
fn compile(tree: &Path, target: &Path) -> Vec<u32> {
    let mut cargo = Command::new("cargo")
        .args(["build", "--locked", "--release", "--bin", "seedstorm", "--message-format=json"])
        .env("CARGO_TARGET_DIR", target)
        .current_dir(tree)
        .stdout(Stdio::piped())
        .spawn()
        .expect("cargo runs");
    let mut failed = Vec::new();
    for line in BufReader::new(cargo.stdout.take().expect("it is piped")).lines() {
        let message: Value = serde_json::from_str(&line.expect("cargo writes text")).unwrap_or_default();
        if message["message"]["level"] == "error" {
            collect_numbers(&message["message"], &mut failed);
        }
    }
    let is_built = cargo.wait().expect("cargo ends").success();
    assert!(is_built || !failed.is_empty(), "the copy does not compile: see above");
    failed
}

/// The numbers of all mistakes in the lines that an error message shows.
fn collect_numbers(message: &Value, numbers: &mut Vec<u32>) {
    for span in message["spans"].as_array().into_iter().flatten() {
        for line in span["text"].as_array().into_iter().flatten() {
            let text = line["text"].as_str().unwrap_or_default();
            let after = text.split("mutant::is_on(").skip(1);
            numbers.extend(after.filter_map(|rest| rest.split(')').next()?.parse::<u32>().ok()));
        }
    }
    message["children"].as_array().into_iter().flatten().for_each(|child| collect_numbers(child, numbers));
}
