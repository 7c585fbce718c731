//! The date at which a run starts. It is fixed, unless a certificate of the application is valid only from later on.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use base64::prelude::{BASE64_STANDARD, Engine};
use chrono::{DateTime, NaiveDateTime};
use seedstorm_application::spec::Application;
use seedstorm_machine::image::Image;
use seedstorm_model::protocol::ParamError;

use crate::launch::{image, mounts};
use crate::world::START;

const SECOND: u64 = 1_000_000_000;
/// 2040-01-01. A certificate from later on is taken for a fixture that is meant to be invalid.
const FAR_FUTURE: i64 = 2_208_988_800;
/// 2200-01-01, after which file times would soon overflow.
const LATEST: i64 = 7_258_118_400;
/// The size of the largest file that is searched.
const LARGEST: u64 = 1 << 20;
const EXTENSIONS: [&str; 8] = ["pem", "crt", "cer", "cert", "der", "jks", "keystore", "truststore"];
/// All files in these directories are searched, whatever their names are.
const DIRECTORIES: [&str; 6] = ["cert", "certs", "certificates", "secrets", "ssl", "tls"];
const SKIPPED_DIRECTORIES: [&str; 3] = [".git", "node_modules", "site-packages"];

/// A place that may contain certificates.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Source {
    Mount(PathBuf),
    Image(String),
}

/// The newest `notBefore` of each source, because every seed asks for it.
static KNOWN: Mutex<BTreeMap<Source, Option<i64>>> = Mutex::new(BTreeMap::new());

/// The nanoseconds from the default date to the setting `start_date`.
pub(crate) fn offset(date: Option<&str>) -> Result<u64, ParamError> {
    let Some(date) = date else { return Ok(0) };
    let whole = if date.contains('T') { date.to_owned() } else { format!("{date}T00:00:00Z") };
    let seconds = DateTime::parse_from_rfc3339(&whole).ok().map(|time| time.timestamp());
    let offset = seconds.filter(|it| (0..LATEST).contains(it)).and_then(|it| (it as u64 * SECOND).checked_sub(START));
    let expected = "expected a date from 2026 to 2199, such as \"2027-03-01\" or \"2027-03-01T12:00:00Z\"";
    offset.ok_or_else(|| ParamError::new("start_date", expected))
}

/// The first full minute in which no certificate of an application is still invalid, if that is after the default.
pub(crate) fn for_certificates(application: &Application) -> Option<String> {
    let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    let mut newest = None;
    let mut paths: Vec<PathBuf> = mounts::all_mounts(application).into_iter().map(|mount| mount.source).collect();
    for settings in application.first_of_groups().map(|service| &service.settings) {
        // A file that is mounted by itself may have any name.
        paths.extend(settings.mounts.iter().map(|it| settings.in_project(&it.source)).filter(|it| it.is_file()));
        newest = newest.max(settings.files.values().chain(settings.env.values()).filter_map(|it| in_pem(it)).max());
        if let Ok(Some(image::Found { image, .. })) = image::get(settings) {
            newest = newest.max(*known.entry(Source::Image(image.id.clone())).or_insert_with(|| in_image(&image)));
        }
    }
    for path in paths {
        newest = newest.max(*known.entry(Source::Mount(path.clone())).or_insert_with(|| in_mount(&path)));
    }
    let newest = newest.filter(|&seconds| seconds > (START / SECOND) as i64)?;
    let time = DateTime::from_timestamp((newest / 60 + 1) * 60, 0)?;
    Some(format!("{}T{}Z", time.date_naive(), time.time()))
}

fn may_be_certificate(path: &Path) -> bool {
    let directory = path.parent().and_then(Path::file_name).unwrap_or_default();
    EXTENSIONS.iter().any(|it| path.extension() == Some(it.as_ref())) || DIRECTORIES.iter().any(|it| directory == *it)
}

fn in_image(image: &Image) -> Option<i64> {
    let is_skipped = |path: &str| path.split('/').any(|name| SKIPPED_DIRECTORIES.contains(&name));
    let paths = image.entries.keys().filter(|path| may_be_certificate(Path::new(path)) && !is_skipped(path));
    paths.filter_map(|path| in_file(&image.content(path)?)).max()
}

fn in_mount(source: &Path) -> Option<i64> {
    let mut newest = in_file(source);
    let mut directories = vec![source.to_owned()];
    while let Some(directory) = directories.pop() {
        for entry in directory.read_dir().into_iter().flatten().flatten() {
            let is_directory = entry.file_type().is_ok_and(|kind| kind.is_dir());
            if is_directory && SKIPPED_DIRECTORIES.iter().all(|name| entry.file_name() != *name) {
                directories.push(entry.path());
            } else if may_be_certificate(&entry.path()) {
                newest = newest.max(in_file(&entry.path()));
            }
        }
    }
    newest
}

fn in_file(path: &Path) -> Option<i64> {
    path.metadata().ok().filter(|status| status.is_file() && status.len() <= LARGEST)?;
    let bytes = std::fs::read(path).ok()?;
    std::str::from_utf8(&bytes).map_or_else(|_| in_der(&bytes), in_pem)
}

fn in_pem(text: &str) -> Option<i64> {
    let in_block = |rest: &str| {
        let encoded: String = rest.split('-').next()?.split_whitespace().collect();
        in_der(&BASE64_STANDARD.decode(encoded).ok()?)
    };
    text.split("CERTIFICATE-----").skip(1).filter_map(in_block).max()
}

/// Finds the field `validity`, a sequence of two times, without parsing what is around it. That also works in a Java
/// key store. A date before 2050 is always a `UTCTime` (RFC 5280, section 4.1.2.5).
fn in_der(bytes: &[u8]) -> Option<i64> {
    let not_before = |window: &[u8]| {
        let [0x30, 0x1e | 0x20, 0x17, 0x0d, time @ .., 0x17 | 0x18] = window else { return None };
        let time = NaiveDateTime::parse_from_str(std::str::from_utf8(time).ok()?, "%y%m%d%H%M%SZ").ok()?;
        Some(time.and_utc().timestamp()).filter(|&seconds| seconds < FAR_FUTURE)
    };
    bytes.windows(18).filter_map(not_before).max()
}
