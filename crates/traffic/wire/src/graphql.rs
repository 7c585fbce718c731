//! Recognises GraphQL over HTTP, which reads with `POST` and reports errors under the status 200.

use crate::body::{Field, fields};

/// The operation that a request executes.
pub(crate) struct GraphqlOperation<'a> {
    /// Its name, or else its first field. It is empty if neither is known.
    pub(crate) name: &'a str,
    pub(crate) is_query: bool,
}

fn is_name(char: char) -> bool {
    char.is_ascii_alphanumeric() || char == '_'
}

/// The names and braces of a document, without comments, arguments and variables.
fn outline(mut document: &str) -> Vec<&str> {
    let (mut tokens, mut parentheses, mut is_string) = (Vec::new(), 0_isize, false);
    while let Some(char) = document.chars().next() {
        let mut length = char.len_utf8();
        match char {
            '\\' if document[1..].starts_with(['"', '\\']) => length = 2,
            '"' => is_string = !is_string,
            _ if is_string => {}
            '#' => length = document.find('\n').unwrap_or(document.len()),
            '(' => parentheses += 1,
            ')' => parentheses -= 1,
            _ if parentheses != 0 => {}
            '{' | '}' => tokens.push(&document[..1]),
            _ if is_name(char) => {
                length = document.find(|char| !is_name(char)).unwrap_or(document.len());
                tokens.push(&document[..length]);
            }
            _ => {}
        }
        document = &document[length..];
    }
    tokens
}

/// The operation with this name, or else the first one.
fn find<'a>(document: &'a str, wanted: Option<&str>) -> Option<GraphqlOperation<'a>> {
    let mut depth = 0_isize;
    let tokens = outline(document);
    let mut definitions = tokens.split_inclusive(|&token| {
        depth += isize::from(token == "{") - isize::from(token == "}");
        depth == 0 && token == "}"
    });
    definitions.find_map(|definition| {
        let (["{", name, ..]
        | ["query" | "mutation" | "subscription", "{", name, ..]
        | ["query" | "mutation" | "subscription", name, "{", ..]) = *definition
        else {
            return None;
        };
        let is_wanted = name.starts_with(|char: char| char.is_ascii_alphabetic() || char == '_')
            && wanted.is_none_or(|wanted| wanted == name);
        is_wanted.then_some(GraphqlOperation { name, is_query: definition[0] != "mutation" })
    })
}

/// The operation of a request with this route and these fields, if it is GraphQL.
pub(crate) fn operation<'a>(route: &str, fields: &'a [Field]) -> Option<GraphqlOperation<'a>> {
    let values = |name: &'static str| {
        fields.iter().filter(move |field| field.is_top_level && field.name == name).map(|field| field.value.as_str())
    };
    let name = values("operationName").find(|name| !name.is_empty() && name.chars().all(is_name));
    let mut documents = values("query");
    if let Some(mut first) = documents.next().and_then(|document| find(document, name)) {
        // A batch only reads if all of its operations do.
        first.is_query &= documents.all(|document| find(document, None).is_some_and(|next| next.is_query));
        return Some(first);
    }
    // The document is stored on the server, or lies beyond the kept start of the body.
    let is_endpoint = route.trim_end_matches('/').ends_with("/graphql");
    is_endpoint.then(|| GraphqlOperation { name: name.unwrap_or_default(), is_query: false })
}

/// Whether the body of a response lists at least one error.
pub(crate) fn has_errors(body: &str) -> bool {
    fields(body).iter().any(|field| field.is_top_level && field.name == "errors")
}
