//! Gives a machine the programs that the user's shell finds, with their libraries and packages.
//!
//! Machines see the system's directories anyway. Of the rest, they get only what `PATH` leads to, and the package
//! caches that the project needs, because a home directory also has credentials.

mod shims;

use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};

use seedstorm_application::settings::{BindMount, Settings};
use serde_json::Value;

use crate::working_tree::{TREE, WorkingTree, entries, is_too_wide, path_variable, real, text};

/// The directories that every machine has, either from the host or for itself.
const SYSTEM: [&str; 12] =
    ["/usr", "/lib", "/lib64", "/bin", "/sbin", "/etc", "/opt", "/nix", "/dev", "/proc", "/sys", "/run"];
/// The directories in which package managers put the programs of a project.
pub(crate) const PROGRAM_DIRECTORIES: [&str; 3] = [".venv/bin", "venv/bin", "node_modules/.bin"];
/// The programs that a command is likely to start without naming them.
const RUNTIMES: [&str; 6] = ["python3", "python", "node", "java", "mvn", "ruby"];
/// The variables that say where a toolchain is installed. They are passed without being named.
pub(crate) const LOCATIONS: [&str; 5] = ["CONDA_PREFIX", "GEM_HOME", "JAVA_HOME", "MAVEN_HOME", "VIRTUAL_ENV"];
/// The files that show that all of their directory is one installation.
const INSTALLATION_MARKS: [&str; 4] = ["pyvenv.cfg", "conda-meta", "release", "package.json"];
/// What belongs to the programs in any other `bin`.
const BESIDE_PROGRAMS: [&str; 6] = ["lib", "lib64", "libexec", "share", "boot", "conf"];
/// The package caches in the home directory, each after the file of the projects that need it.
const CACHES: [(&str, &str); 8] = [
    ("pom.xml", ".m2/repository"),
    ("mvnw", ".m2/wrapper"),
    ("gradlew", ".gradle/caches"),
    ("gradlew", ".gradle/wrapper"),
    ("package.json", ".cache/node/corepack"),
    ("package.json", ".npm/_npx"),
    ("Gemfile", ".gem/ruby"),
    ("Gemfile", ".local/share/gem/ruby"),
];
/// The variables that keep package managers away from the network, each after the file of the projects that need it.
const OFFLINE: [(&str, &str, &str); 6] = [
    ("package.json", "npm_config_offline", "true"),
    ("package.json", "npm_config_update_notifier", "false"),
    // pnpm 11 installs all packages again before it runs a script, because the project has another path in a machine.
    ("pnpm-lock.yaml", "pnpm_config_verify_deps_before_run", "false"),
    ("uv.lock", "UV_NO_SYNC", "1"),
    ("uv.lock", "UV_OFFLINE", "1"),
    // Maven would refuse artifacts from a mirror that only the user's `settings.xml` names. Its own JVM runs too
    // briefly to gain from the optimising compiler.
    ("pom.xml", "MAVEN_OPTS", "-XX:TieredStopAtLevel=1 -Daether.enhancedLocalRepository.trackingFilename=_untracked"),
];
/// The home directory in a machine.
const HOME: &str = "/root";
/// How many links and interpreters are followed from one program.
const MOST_HOPS: u32 = 8;

/// What the commands of one machine need of the host.
pub(crate) struct Toolchain<'a> {
    tree: &'a WorkingTree,
    /// The directories of `PATH`, on the host.
    search_path: Vec<PathBuf>,
    /// What the machine must see besides the system and the working tree.
    visible: Vec<PathBuf>,
    /// The directories of programs whose installations have been added.
    visited: Vec<PathBuf>,
}

fn is_in_system(path: &Path) -> bool {
    SYSTEM.iter().any(|system| path.starts_with(system))
}

fn set_default(settings: &mut Settings, name: &str, value: &str) {
    settings.env.entry(name.to_owned()).or_insert_with(|| value.to_owned());
}

/// Adds a bind mount, or replaces the one that has this target.
pub(crate) fn mount(settings: &mut Settings, source: &Path, target: &str) {
    match settings.mounts.iter_mut().find(|mount| mount.target == target) {
        Some(known) => known.source = text(source),
        None => settings.mounts.push(BindMount { source: text(source), target: target.to_owned(), read_only: false }),
    }
}

/// Lets Git work in a linked worktree or a submodule, whose `.git` is a file that names a directory outside of it.
pub(crate) fn show_repository(tree: &WorkingTree, settings: &mut Settings) {
    let read = |file: PathBuf| file.is_file().then(|| fs::read_to_string(file).ok()).flatten().unwrap_or_default();
    let (pointer, in_guest) = (read(tree.root.join(".git")), format!("{TREE}/.git"));
    settings.files.remove(&in_guest);
    let Some(stated) = pointer.trim().strip_prefix("gitdir: ") else { return };
    let own = real(&tree.root.join(stated));
    let common = real(&own.join(read(own.join("commondir")).trim()));
    for directory in [&common, &own] {
        let is_visible =
            directory.starts_with(&tree.root) || settings.read_only.iter().any(|it| directory.starts_with(it));
        if !is_visible && directory.join("HEAD").is_file() && !tree.root.starts_with(directory) {
            settings.read_only.push(text(directory));
        }
    }
    // A relative path would start from the wrong directory.
    if Path::new(stated).is_relative() {
        settings.files.insert(in_guest, format!("gitdir: {}\n", text(&own)));
    }
}

/// Whether the directory of a program is part of an installation. Any other may have private files.
fn is_installed(directory: &Path) -> bool {
    let is_marked = |it: &Path| !is_too_wide(it) && INSTALLATION_MARKS.iter().any(|name| it.join(name).exists());
    ["bin", "sbin", "shims", "libexec"].iter().any(|name| directory.ends_with(name))
        || directory.iter().any(|name| name == "node_modules")
        || directory.ancestors().take(2).any(is_marked)
}

/// The names of the programs that commands with these words may start.
pub(crate) fn program_names(words: &[String]) -> Vec<&str> {
    let mut names = Vec::from(RUNTIMES);
    for word in words {
        names.extend(word.split([' ', '\n', ';', '&', '|']).filter(|it| !it.is_empty() && !it.starts_with('-')));
    }
    names
}

/// The absolute path in the first line of a script.
fn interpreter_of(script: &Path) -> Option<PathBuf> {
    let mut start = [0; 256];
    let length = File::open(script).ok()?.read(&mut start).ok()?;
    let line = String::from_utf8_lossy(start[..length].strip_prefix(b"#!")?);
    line.split_whitespace().next().map(PathBuf::from).filter(|path| path.is_absolute())
}

impl<'a> Toolchain<'a> {
    /// Looks for what commands with these words need. `stated_path` replaces seedstorm's own `PATH`.
    pub(crate) fn find(tree: &'a WorkingTree, words: &[String], stated_path: Option<&String>) -> Self {
        let names = program_names(words);
        let path = stated_path.map(PathBuf::from).or(path_variable("PATH")).unwrap_or_default();
        let mut listed: Vec<PathBuf> = std::env::split_paths(&path).map(|it| tree.directory.join(it)).collect();
        for level in tree.levels() {
            listed.extend(PROGRAM_DIRECTORIES.map(|name| level.join(name)));
        }
        listed.extend(["/usr/local/bin", "/usr/bin", "/bin"].map(PathBuf::from));
        let mut toolchain = Self { tree, search_path: Vec::new(), visible: Vec::new(), visited: Vec::new() };
        // A version manager runs on the host, and a stated path may come from a stranger's file.
        let own_path = path_variable("PATH").unwrap_or_default();
        for directory in listed.iter().filter(|directory| directory.is_dir()) {
            let is_trusted = std::env::split_paths(&own_path).any(|own| own == *directory);
            match is_trusted.then(|| shims::resolve(directory, &names, &tree.directory)).flatten() {
                // A version manager may select the system's program, whose directory keeps its place.
                Some(found) => found.iter().filter(|it| !listed.contains(it)).for_each(|it| toolchain.search_in(it)),
                None => toolchain.search_in(directory),
            }
        }
        for name in names {
            if let Some(program) = toolchain.program(name).filter(|file| is_executable(file)) {
                toolchain.add_program(&program, MOST_HOPS);
            }
        }
        for level in tree.levels() {
            toolchain.add_linked_packages(&level.join("node_modules"));
        }
        toolchain
    }

    /// The file that a shell would start for this name.
    pub(crate) fn program(&self, name: &str) -> Option<PathBuf> {
        if name.contains('/') {
            return Some(self.tree.directory.join(name)).filter(|file| file.is_file());
        }
        self.search_path.iter().map(|directory| directory.join(name)).find(|file| is_executable(file))
    }

    fn search_in(&mut self, directory: &Path) {
        let resolved = real(directory);
        if self.search_path.contains(&resolved) {
            return;
        }
        self.add_installation(&resolved);
        if !is_in_system(&resolved) {
            for link in entries(&resolved).iter().filter(|file| file.is_symlink() && file.is_file()) {
                self.add_program(link, MOST_HOPS);
            }
        }
        self.search_path.push(resolved);
    }

    fn is_hidden(&self, path: &Path) -> bool {
        !is_in_system(path) && !path.starts_with(&self.tree.root) && !self.visible.iter().any(|it| path.starts_with(it))
    }

    fn may_show(&self, path: &Path) -> bool {
        path.is_absolute() && path.exists() && !is_too_wide(&real(path)) && !self.tree.root.starts_with(path)
    }

    fn show(&mut self, path: &Path) {
        let path = PathBuf::from(crate::paths::clean(&text(path)));
        if self.is_hidden(&path) && self.may_show(&path) {
            self.visible.retain(|known| !known.starts_with(&path));
            self.visible.push(path);
        }
    }

    /// Adds a program, and the one that it links to or names as its interpreter.
    fn add_program(&mut self, program: &Path, hops_left: u32) {
        let Some(directory) = program.parent().filter(|_| hops_left > 0 && program.is_file()) else { return };
        for directory in [directory, &real(directory)] {
            if is_installed(directory) {
                self.add_installation(directory);
            }
        }
        self.show(program);
        if let Some(next) = program.read_link().ok().or_else(|| interpreter_of(program)) {
            let next = crate::paths::clean(&text(&real(directory).join(next)));
            self.add_program(Path::new(&next), hops_left - 1);
        }
    }

    /// Adds a directory of programs, and what is installed with them.
    fn add_installation(&mut self, programs: &Path) {
        if self.visited.iter().any(|known| known == programs) {
            return;
        }
        self.visited.push(programs.to_owned());
        self.show(programs);
        // npm installs the dependencies of a package beside it.
        if let Some(modules) = programs.parent().filter(|_| programs.ends_with("node_modules/.bin")) {
            self.add_linked_packages(modules);
        }
        let has_prefix = ["bin", "sbin", "shims"].iter().any(|name| programs.ends_with(name));
        let Some(prefix) = programs.parent().filter(|prefix| has_prefix && !is_too_wide(prefix)) else { return };
        if programs.ends_with("shims") || INSTALLATION_MARKS.iter().any(|name| prefix.join(name).exists()) {
            self.show(prefix);
        }
        for path in BESIDE_PROGRAMS.map(|name| prefix.join(name)).iter().filter(|it| !it.ends_with(".local/share")) {
            self.show(path);
        }
        // The interpreter of a virtual environment can be a copy instead of a link.
        for line in fs::read_to_string(prefix.join("pyvenv.cfg")).unwrap_or_default().lines() {
            if let Some(base) = line.strip_prefix("home = ") {
                self.add_installation(Path::new(base));
            }
        }
        self.add_editable_packages(prefix);
    }

    /// Adds the sources of the Python packages that were installed with `pip install -e`.
    fn add_editable_packages(&mut self, prefix: &Path) {
        for library in entries(&prefix.join("lib")).iter().filter(|it| text(it).contains("/lib/py")) {
            for entry in entries(&library.join("site-packages")) {
                if entry.extension().is_some_and(|ending| ending == "pth") {
                    fs::read_to_string(&entry).unwrap_or_default().lines().for_each(|line| self.show(Path::new(line)));
                } else if let Ok(origin) = fs::read_to_string(entry.join("direct_url.json"))
                    && let Ok(origin) = seedstorm_base::json::parse(&origin)
                    && origin["dir_info"]["editable"] == Value::Bool(true)
                    && let Some(source) = origin["url"].as_str().and_then(|url| url.strip_prefix("file://"))
                {
                    self.show(Path::new(&source.replace("%20", " ")));
                }
            }
        }
    }

    /// Adds the packages that `node_modules` has only as links, as after `npm link`.
    fn add_linked_packages(&mut self, modules: &Path) {
        self.show(&real(modules));
        for package in entries(modules) {
            if package.is_symlink() {
                self.show(&real(&package));
            } else if package.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"@")) {
                self.add_linked_packages(&package);
            }
        }
    }

    /// Adds the toolchain to the settings of a machine. The variables that these have keep their values.
    pub(crate) fn apply(mut self, words: &[String], settings: &mut Settings) {
        for name in LOCATIONS {
            let stated = settings.env.get(name).map(PathBuf::from);
            if let Some(directory) = stated.or(path_variable(name)).filter(|it| it.is_dir()).map(|it| real(&it)) {
                self.show(&directory);
                self.add_installation(&directory.join("bin"));
                set_default(settings, name, &self.tree.in_guest(&directory));
            }
        }
        if let Some(home) = path_variable("HOME") {
            self.add_caches(&home, settings);
        }
        for (_, name, value) in OFFLINE.iter().filter(|(manifest, ..)| self.tree.has(manifest)) {
            set_default(settings, name, value);
        }
        if self.tree.has("pom.xml") {
            let offline = "<settings><offline>true</offline></settings>\n".to_owned();
            settings.files.entry(format!("{HOME}/.m2/settings.xml")).or_insert(offline);
        }
        set_default(settings, "LANG", "C.UTF-8");
        settings.env.remove("PATH");
        self.mount_named_paths(words, settings);
        let path: Vec<String> = self.search_path.iter().map(|directory| self.tree.in_guest(directory)).collect();
        set_default(settings, "PATH", &path.join(":"));
        self.visible.retain(|path| !settings.read_only.contains(&text(path)));
        settings.read_only.extend(self.visible.iter().map(|path| text(path)));
    }

    fn add_caches(&mut self, home: &Path, settings: &mut Settings) {
        for (manifest, cache) in CACHES {
            if home.join(cache).is_dir() && self.tree.has(manifest) {
                mount(settings, &home.join(cache), &format!("{HOME}/{cache}"));
            }
        }
        let user_base = path_variable("PYTHONUSERBASE").unwrap_or_else(|| home.join(".local"));
        if user_base.join("lib").is_dir() {
            self.show(&user_base.join("lib"));
            self.add_editable_packages(&user_base);
            set_default(settings, "PYTHONUSERBASE", &self.tree.in_guest(&user_base));
        }
    }

    /// Mounts the absolute paths among the arguments, and those in variables such as `PYTHONPATH`.
    fn mount_named_paths(&self, words: &[String], settings: &mut Settings) {
        let mut lists = words.to_vec();
        lists.extend(settings.env.iter().filter(|(name, _)| name.ends_with("PATH")).map(|(_, list)| list.clone()));
        for path in lists.join(":").split(':').map(path_in) {
            let target = crate::paths::clean(path.trim_end_matches('*'));
            let path = Path::new(&target);
            if self.is_hidden(path) && self.may_show(path) && (path.is_file() || path.is_dir()) {
                mount(settings, path, &target);
            }
        }
    }
}

/// The value of an argument such as `--file=/data`, or else the whole argument.
fn path_in(word: &str) -> &str {
    word.split_once('=').filter(|(name, _)| !name.contains(['/', ' '])).map_or(word, |(_, value)| value)
}

pub(crate) fn is_executable(file: &Path) -> bool {
    #[cfg(unix)]
    if file.metadata().is_ok_and(|status| std::os::unix::fs::MetadataExt::mode(&status) & 0o111 == 0) {
        return false;
    }
    file.is_file()
}
