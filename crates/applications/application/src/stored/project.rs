//! Keeps the setting `project` right, wherever a file is stored and whatever the working directory is.

use std::path::{Path, PathBuf};

use seedstorm_base::atomic_file::parent_directory;
use seedstorm_kernel::scenario::{Document, ScenarioError};
use serde_json::Value;

use super::{Layer, is_application};

/// A directory as the setting `project`: relative to the working directory if it is inside, so that a reproducer works
/// in another checkout.
#[must_use]
pub fn project_path(directory: &Path) -> String {
    let here = std::env::current_dir().unwrap_or_default();
    let path = directory.strip_prefix(here).unwrap_or(directory).to_string_lossy();
    if path.is_empty() { ".".to_owned() } else { path.into_owned() }
}

/// Makes the relative paths of programs begin at the directory of the scenario file `path`. In JSON with the group
/// `server`, they begin at the working directory.
pub fn add_project(document: &mut Document, path: &Path, is_yaml: bool) {
    let nodes = &document.value()["nodes"];
    let has_servers = !nodes.is_object() || nodes.get("server").is_some();
    if !is_application(document) || (has_servers && !is_yaml) {
        return;
    }
    let params = &mut document.value_mut()["params"];
    let stated = match &params["project"] {
        Value::Null => {
            params["project_file"] = path.file_name().map(|name| name.to_string_lossy()).into();
            String::new()
        }
        // The files that seedstorm writes are JSON, and state it relative to the working directory.
        Value::String(project) if is_yaml => project.clone(),
        _ => return,
    };
    let directory: PathBuf = parent_directory(path).join(stated).components().collect();
    params["project"] = project_path(&directory).into();
}

/// Corrects the setting `project` of a stored file that is used from another directory than it was written in. The
/// directory is looked for from the working directory, and then from each directory above that file.
///
/// # Errors
/// It is not found.
pub fn find_project(params: &mut Layer, stored: &Path) -> Result<(), ScenarioError> {
    let text = |name: &str| params.get(name).and_then(Value::as_str);
    let Some((project, file)) = text("project").zip(text("project_file")) else { return Ok(()) };
    if Path::new(project).join(file).is_file() {
        return Ok(());
    }
    let stored = std::fs::canonicalize(stored).unwrap_or_default();
    let places = stored.ancestors().skip(1).flat_map(|above| [above.join(project), above.to_owned()]);
    let Some(found) = places.chain([PathBuf::from(".")]).find(|directory| directory.join(file).is_file()) else {
        let missing = Path::new(project).join(file);
        let message = format!("there is no {}; run this in the directory of the project", missing.display());
        return Err(ScenarioError::new("params.project", message));
    };
    params.insert("project".to_owned(), project_path(&found.components().collect::<PathBuf>()).into());
    Ok(())
}
