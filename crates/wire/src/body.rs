//! Reads the fields of JSON and of forms. Only the start of a body is kept, which a JSON parser would refuse.

use percent_encoding::percent_decode_str;

/// A string in a body, or the start of an object in it.
pub(crate) struct Field {
    /// Whether it belongs to the outermost object, directly or in an array.
    pub(crate) is_top_level: bool,
    pub(crate) name: String,
    /// It is empty for an object.
    pub(crate) value: String,
}

/// The fields of a JSON text, a form or a query string.
pub(crate) fn fields(body: &str) -> Vec<Field> {
    if body.trim_start().starts_with(['{', '[']) {
        return json_fields(body);
    }
    let field = |(name, value): (&str, &str)| {
        let value = percent_decode_str(&value.replace('+', " ")).decode_utf8_lossy().into_owned();
        Field { is_top_level: true, name: name.to_owned(), value }
    };
    body.split('&').filter_map(|pair| pair.split_once('=')).map(field).collect()
}

fn json_fields(body: &str) -> Vec<Field> {
    let (mut fields, mut name, mut depth) = (Vec::new(), String::new(), 0_isize);
    let mut chars = body.chars();
    while let Some(char) = chars.next() {
        match char {
            '{' => {
                fields.push(Field { is_top_level: depth == 1, name: std::mem::take(&mut name), value: String::new() });
                depth += 1;
            }
            '}' => (depth, name) = (depth - 1, String::new()),
            '"' => {
                let value = json_string(&mut chars);
                if chars.as_str().trim_start().starts_with(':') {
                    name = value;
                } else {
                    fields.push(Field { is_top_level: depth == 1, name: std::mem::take(&mut name), value });
                }
            }
            ',' => name.clear(),
            _ => {}
        }
    }
    fields
}

/// Takes a string after its opening quote. Only the escapes of white space are decoded.
fn json_string(chars: &mut std::str::Chars<'_>) -> String {
    let mut text = String::new();
    while let Some(char) = chars.next().filter(|&char| char != '"') {
        text.push(match (char == '\\').then(|| chars.next()).flatten() {
            Some('n' | 'r') => '\n',
            Some('t') => ' ',
            escaped => escaped.unwrap_or(char),
        });
    }
    text
}
