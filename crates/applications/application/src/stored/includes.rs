//! Replaces `{"from": "client.py"}` under the `files` of programs by the text of that file.
//!
//! This happens when a scenario is loaded, so reproducers and shrunk scenarios contain the text.

use std::io::Read;
use std::path::Path;

use seedstorm_kernel::scenario::{Document, ScenarioError};
use serde_json::Value;

use crate::spec::PROTOCOL;

/// How many bytes all included files of a scenario may have together.
const MOST_BYTES: u64 = 4 << 20;

/// Includes the files that a scenario names, which are relative to `directory`.
///
/// # Errors
/// One is missing, too large, or not text.
pub fn include_files(mut document: Document, directory: &Path) -> Result<Document, ScenarioError> {
    let mut bytes_left = MOST_BYTES;
    // A sweep can contain its scenario.
    if document.protocol() == Some(PROTOCOL) || document.value()["scenario"]["protocol"] == PROTOCOL {
        let included = visit(document.value_mut(), "", false, &mut |name| read(&directory.join(name), &mut bytes_left));
        included.map_err(|error| document.add_place(error))?;
    }
    Ok(document)
}

fn read(file: &Path, bytes_left: &mut u64) -> Result<String, String> {
    let (name, mut bytes) = (file.display(), Vec::new());
    if !file.is_file() {
        return Err(format!("there is no file {name}; the path is relative to the scenario"));
    }
    let read = std::fs::File::open(file).and_then(|file| file.take(*bytes_left + 1).read_to_end(&mut bytes));
    let length = read.map_err(|error| format!("{name} cannot be read: {error}"))?;
    *bytes_left = bytes_left.checked_sub(length as u64).ok_or_else(|| {
        format!("included files are limited to {} MiB in total; name {name} under \"read_only\"", MOST_BYTES >> 20)
    })?;
    String::from_utf8(bytes).map_err(|_| format!("{name} is not UTF-8 text; name it under \"read_only\""))
}

type Reader<'a> = &'a mut dyn FnMut(&str) -> Result<String, String>;

/// `files` can be under `params`, `params_of` and upgrades, and in alternatives of each.
fn visit(value: &mut Value, path: &str, is_in_files: bool, read: Reader<'_>) -> Result<(), ScenarioError> {
    match value {
        Value::Array(items) => items
            .iter_mut()
            .enumerate()
            .try_for_each(|(n, item)| visit(item, &format!("{path}[{n}]"), is_in_files, read)),
        Value::Object(fields) if is_in_files && fields.contains_key("from") => {
            let name = fields["from"].as_str().filter(|_| fields.len() == 1);
            let name = name.ok_or_else(|| r#"expected only a path, as in {"from": "app.conf"}"#.to_owned());
            *value = name.and_then(read).map_err(|why| ScenarioError::new(path, why))?.into();
            Ok(())
        }
        Value::Object(fields) => fields.iter_mut().try_for_each(|(name, field)| {
            let path = if path.is_empty() { name.clone() } else { format!("{path}.{name}") };
            let is_files = name == "files" && !path.starts_with("workload") && path != "params_of.files";
            visit(field, &path, is_in_files || is_files, read)
        }),
        _ => Ok(()),
    }
}
