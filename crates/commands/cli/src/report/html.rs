//! What all HTML reports share: escaping, templates, links and colours.

use std::fmt::{self, Display, Write};
use std::path::Path;

use super::terminal::TextStyle;

/// The colours and the basic styles of the reports of runs and of gates.
pub const THEME: &str = include_str!("theme.css");

/// The CSS class for text in this style.
pub(crate) fn class(style: TextStyle) -> &'static str {
    match style {
        TextStyle::Plain | TextStyle::Heading => "plain",
        TextStyle::Aside => "dim",
        TextStyle::Good => "good",
        TextStyle::Bad => "bad",
        TextStyle::Warning => "warning",
    }
}

/// Displays a value with the special characters of HTML escaped. Control characters except line breaks and tabs become
/// U+FFFD.
pub struct Escaped<T>(pub T);

impl<T: Display> Display for Escaped<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for c in self.0.to_string().chars() {
            match c {
                '&' => f.write_str("&amp;")?,
                '<' => f.write_str("&lt;")?,
                '>' => f.write_str("&gt;")?,
                '"' => f.write_str("&quot;")?,
                '\'' => f.write_str("&#39;")?,
                '\n' | '\t' => f.write_char(c)?,
                control if control.is_control() => f.write_char('\u{fffd}')?,
                other => f.write_char(other)?,
            }
        }
        Ok(())
    }
}

/// Fills in the `{{parts}}` of a template. Their content is not searched for further parts.
pub fn filled(template: &str, parts: &[(&str, String)]) -> String {
    let mut page = String::new();
    let mut rest = template;
    while let Some((before, behind)) = rest.split_once("{{") {
        let (name, after) = behind.split_once("}}").unwrap_or((behind, ""));
        page.push_str(before);
        page.extend(parts.iter().filter(|(known, _)| *known == name).map(|(_, text)| text.as_str()));
        rest = after;
    }
    page + rest
}

/// The relative address of a file for a page in this directory.
pub(crate) fn link(directory: &Path, file: &Path) -> String {
    let [directory, file] =
        [directory, file].map(|path| path.canonicalize().or_else(|_| std::path::absolute(path)).unwrap_or_default());
    let common = directory.iter().zip(&file).take_while(|(own, other)| own == other).count();
    let encoded = |byte: &u8| match byte {
        b'.' | b'-' | b'_' => char::from(*byte).to_string(),
        _ if byte.is_ascii_alphanumeric() => char::from(*byte).to_string(),
        _ => format!("%{byte:02X}"),
    };
    let down = file.iter().skip(common).map(|name| name.as_encoded_bytes().iter().map(encoded).collect::<String>());
    directory.iter().skip(common).map(|_| "..".to_owned()).chain(down).collect::<Vec<_>>().join("/")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn special_characters_are_escaped() {
        assert_eq!(Escaped("<b a='\"'>&\u{1b}").to_string(), "&lt;b a=&#39;&quot;&#39;&gt;&amp;\u{fffd}");
        assert_eq!(Escaped("{\n\t\"ä\": 1\n}").to_string(), "{\n\t&quot;ä&quot;: 1\n}");
    }
}
