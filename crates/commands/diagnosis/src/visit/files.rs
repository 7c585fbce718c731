//! `--files`: exports a directory of a node. A program decides the names and the links in it, so nothing that is
//! written may lead out of the chosen directory.

use std::cell::RefCell;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Component, Path, PathBuf};
use std::rc::Rc;

use seedstorm_base::atomic_file::parent_directory;
use seedstorm_base::time::Time;
use seedstorm_campaign::runner::inspection::{Export, FileView};
use seedstorm_cli::report::terminal::{bytes, plural, visible};
use seedstorm_cli::terminal::console::Console;
use seedstorm_cli::terminal::error::CliError;
use seedstorm_cli::terminal::exit::Exit;
use seedstorm_model::process::capture::{Captured, ExportedFile, FileContent, NodeEvent};

use super::instant::{Instant, Route};

/// Writes the files of one export.
#[derive(Default)]
struct Writer {
    root: PathBuf,
    /// The exported directory in the machine.
    source: PathBuf,
    /// The symbolic links with their targets. They are made last, so that nothing is written through one.
    links: Vec<(PathBuf, PathBuf)>,
    files: u64,
    bytes: u64,
    error: Option<io::Error>,
    /// The instant and the result, once the export has ended.
    result: Option<(Time, Result<(), String>)>,
}

#[cfg(unix)]
fn path_of(bytes: &[u8]) -> PathBuf {
    <std::ffi::OsStr as std::os::unix::ffi::OsStrExt>::from_bytes(bytes).into()
}

#[cfg(not(unix))]
fn path_of(bytes: &[u8]) -> PathBuf {
    String::from_utf8_lossy(bytes).into_owned().into()
}

/// The target of a link at this path in the export, if following it cannot lead out.
fn harmless_target(link: &Path, target: &Path, source: &Path) -> Option<PathBuf> {
    let depth = link.components().count() - 1;
    let up = || std::iter::repeat_n("..", depth).collect::<PathBuf>();
    let target =
        if target.has_root() { up().join(".").join(target.strip_prefix(source).ok()?) } else { target.to_owned() };
    let mut parts = target.components().filter(|part| *part != Component::CurDir).peekable();
    let ups = std::iter::from_fn(|| parts.next_if_eq(&Component::ParentDir)).count();
    // After a name, which may be a link, `..` could lead anywhere.
    (ups <= depth && parts.all(|part| matches!(part, Component::Normal(_)))).then(|| target.clone())
}

impl Writer {
    fn write(&mut self, ExportedFile { names, mode, content }: ExportedFile) -> io::Result<()> {
        let relative: PathBuf = names.iter().map(|name| path_of(name)).collect();
        if relative.components().filter(|part| matches!(part, Component::Normal(_))).count()
            != relative.components().count().max(names.len())
        {
            return Err(io::Error::other("a file has an invalid name"));
        }
        let path = self.root.join(&relative);
        fs::create_dir_all(parent_directory(&path))?;
        let own_rights = match content {
            FileContent::Symlink(target) => {
                self.links.push((relative, path_of(&target)));
                return Ok(());
            }
            FileContent::Directory => fs::create_dir_all(&path).map(|()| 0o700)?,
            FileContent::File(data, length) => {
                let mut file = File::create_new(&path)?;
                file.write_all(&data).and_then(|()| file.set_len(length))?;
                (self.files, self.bytes) = (self.files + 1, self.bytes + length);
                0o600
            }
        };
        set_mode(&path, mode & 0o755 | own_rights)
    }

    /// Makes the links. One that would lead out becomes a file with its target. Returns how many of those there are.
    fn make_links(&self) -> io::Result<u64> {
        let mut replaced = 0;
        for (link, target) in &self.links {
            match harmless_target(link, target, &self.source) {
                #[cfg(unix)]
                Some(target) => std::os::unix::fs::symlink(target, self.root.join(link))?,
                _ => {
                    writeln!(File::create_new(self.root.join(link))?, "{}", target.display())?;
                    replaced += 1;
                }
            }
        }
        Ok(replaced)
    }

    fn capture(&mut self, Captured { at, event, .. }: Captured) {
        match event {
            NodeEvent::File(file) if self.error.is_none() => self.error = self.write(file).err(),
            NodeEvent::Exported(result) => self.result = Some((at, result)),
            _ => {}
        }
    }
}

#[cfg(unix)]
fn set_mode(path: &Path, mode: u32) -> io::Result<()> {
    fs::set_permissions(path, std::os::unix::fs::PermissionsExt::from_mode(mode))
}

#[cfg(not(unix))]
fn set_mode(_: &Path, _: u32) -> io::Result<()> {
    Ok(())
}

/// Checks the destination, and returns a temporary directory beside it.
fn prepare(to: &Path) -> Result<tempfile::TempDir, CliError> {
    let is_empty = !to.is_symlink() && fs::read_dir(to).is_ok_and(|mut entries| entries.next().is_none());
    if to.symlink_metadata().is_ok() && !is_empty || to.file_name().is_none() {
        return Err(CliError::input(format!("--to: {} already exists; name a new directory", to.display())));
    }
    tempfile::Builder::new()
        .prefix(".seedstorm")
        .tempdir_in(parent_directory(to))
        .map_err(|error| CliError::unwritable(to, &error))
}

pub(super) fn export(
    route: &Route<'_>,
    instant: &Instant,
    (directory, view): (&str, FileView),
    to: &Path,
    console: &mut Console,
) -> Result<Exit, CliError> {
    let names: Vec<&str> = directory.split('/').filter(|name| !["", "."].contains(name)).collect();
    if !directory.starts_with('/') || names.contains(&"..") {
        return Err(CliError::input(format!(
            "--files: {directory:?} must be an absolute path without \"..\", as in {}:/var/lib",
            route.name
        )));
    }
    let (directory, temporary, mut options) = (format!("/{}", names.join("/")), prepare(to)?, route.options(instant)?);
    let writer = Rc::new(RefCell::new(Writer {
        root: temporary.path().to_owned(),
        source: directory.clone().into(),
        ..Writer::default()
    }));
    let (shared, until) = (Rc::clone(&writer), options.until);
    options.inspection.capture = Some(Box::new(move |captured| shared.borrow_mut().capture(captured)));
    options.inspection.settings.export = Some(Export { node: route.node, directory: directory.clone(), view });
    let (result, mut writer) = (route.request.run(options)?, writer.take());
    let Some((at, exported)) = writer.result.take().filter(|(at, _)| until.is_none_or(|until| *at >= until)) else {
        return Err(Route::missed(instant, &result));
    };
    exported.map_err(|why| CliError::input(format!("--files: {} at {at}: {why}", route.name)))?;
    let replaced = writer
        .error
        .take()
        .map_or_else(|| writer.make_links(), Err)
        .and_then(|replaced| fs::rename(temporary.path(), to).and(Ok(replaced)));
    let replaced = replaced.map_err(|error| CliError::unwritable(to, &error))?;
    if replaced > 0 {
        console.print_note(&format!(
            "links that lead out of the directory are written as files that contain their targets: {replaced}"
        ));
    }
    let state = if view == FileView::Current { "" } else { ", after a power failure" };
    let line = format!(
        "{}: {} with {} from {directory} of {} at {at}{state}",
        to.display(),
        plural(writer.files, "file"),
        bytes(writer.bytes),
        route.name
    );
    console.print(&format!("{}\n", visible(&line)));
    Ok(Exit::Holds)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_links_that_stay_inside_are_kept() {
        let kept = |link: &str, target: &str| harmless_target(Path::new(link), Path::new(target), Path::new("/data"));
        assert_eq!([kept("a/l", "../b"), kept("a/l", "/data/b")], [Some("../b".into()), Some("../b".into())]);
        for (link, target) in
            [("l", ".."), ("a/l", "../.."), ("l", "/etc/passwd"), ("a/l", "up/.."), ("l", "/data/../etc")]
        {
            assert_eq!(kept(link, target), None, "{target}");
        }
    }
}
