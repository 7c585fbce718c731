//! Reads a YAML file as JSON, with the position of each key.

pub mod expansion;
mod indent;
#[doc(hidden)]
pub mod place;
#[doc(hidden)]
pub mod syntax;
#[doc(hidden)]
pub mod tree;

use std::rc::Rc;

use serde_json::Value;

use expansion::Expansion;
pub use place::{Error, Place, Places};
use tree::Origin;

/// Parses one document by the core schema of YAML 1.2, with anchors and `<<` merges. An empty file is null.
/// `file` is only used in positions.
///
/// # Errors
/// Invalid YAML, duplicate keys, a second document, a number that JSON cannot hold, and input beyond the limits:
/// 4 MiB of text, 64 levels of nesting, keys of 1024 bytes, and 64 MiB after aliases are expanded, where each key and
/// value counts as 128 bytes plus its text and its key path.
pub fn parse(file: &str, text: &str) -> Result<(Value, Places), Error> {
    let origin = Rc::new(Origin { file: file.to_owned(), ..Origin::default() });
    let mut documents = syntax::documents(&origin, text, &Expansion::default())?;
    documents.retain(|document| !document.is_null());
    let mut places = Places::default();
    match documents.as_slice() {
        [] => Ok((Value::Null, places)),
        [document] => {
            document.record(String::new(), &mut places);
            Ok((document.to_json("")?, places))
        }
        [_, second, ..] => Err(second.error("", "expected one document; remove the `---` above this line".to_owned())),
    }
}
