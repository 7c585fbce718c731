//! Builds trees from the events of the YAML parser: expands aliases, applies `<<`, and enforces the limits on size.

use std::collections::BTreeMap;
use std::rc::Rc;

use saphyr_parser::{Event, Marker, Parser, ScalarStyle, StrInput};

use crate::expansion::Expansion;
use crate::indent;
use crate::place::{Error, Place, child_key};
use crate::tree::{Kind, NODE_BYTES, Node, Origin, Style, Tag};

/// The size of the largest file that is read.
pub const FILE_BYTES_MAX: usize = 4 << 20;
/// The message for a file that exceeds [`FILE_BYTES_MAX`].
pub const FILE_TOO_LARGE: &str = "expected a file of at most 4 MiB";
const DEPTH_MAX: usize = 64;
const TOO_DEEP: &str = "expected at most 64 levels of nesting";
const KEY_BYTES_MAX: usize = 1024;

/// Parses all documents in `text`.
pub fn documents(origin: &Rc<Origin>, text: &str, expansion: &Expansion) -> Result<Vec<Node>, Error> {
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    let error = |line, message: &str| {
        let place = Place { file: origin.file.clone(), line, column: 0 };
        Err(Error { place, key: String::new(), message: message.to_owned() })
    };
    if text.len() > FILE_BYTES_MAX {
        return error(0, FILE_TOO_LARGE);
    }
    // The parser would take this byte for the end of the file.
    if let Some((before, _)) = text.split_once('\0') {
        return error(before.split('\n').count(), "expected text in UTF-8, found a NUL byte");
    }
    let mut builder = Builder::new(text, origin, expansion, BTreeMap::new());
    let strict = match builder.documents() {
        Err(error) if builder.has_syntax_error => error,
        result => return result,
    };
    match indent::repair(text, 2 * FILE_BYTES_MAX) {
        Some((text, added)) if !added.is_empty() => Builder::new(&text, origin, expansion, added).documents(),
        _ => Err(strict),
    }
}

struct Builder<'a> {
    parser: Parser<'a, StrInput<'a>>,
    origin: &'a Rc<Origin>,
    expansion: &'a Expansion,
    anchors: BTreeMap<usize, Node>,
    /// The spaces that [`indent::repair`] added to each line.
    added: BTreeMap<usize, usize>,
    /// Whether the text is not valid YAML. Other errors, such as a limit that is exceeded, cannot be repaired.
    has_syntax_error: bool,
}

impl<'a> Builder<'a> {
    fn new(text: &'a str, origin: &'a Rc<Origin>, expansion: &'a Expansion, added: BTreeMap<usize, usize>) -> Self {
        let parser = Parser::new_from_str(text);
        Self { parser, origin, expansion, anchors: BTreeMap::new(), added, has_syntax_error: false }
    }

    fn syntax_error(&mut self, at: Marker, key: &str, problem: &str) -> Error {
        self.has_syntax_error = true;
        self.error(at, key, &format!("invalid YAML: {problem}"))
    }

    fn documents(&mut self) -> Result<Vec<Node>, Error> {
        let mut documents = Vec::new();
        loop {
            match self.next("")? {
                (Event::StreamEnd, _) => return Ok(documents),
                (Event::StreamStart | Event::DocumentStart(_) | Event::DocumentEnd, _) => {}
                (event, at) => documents.push(self.node(event, at, "", 0)?),
            }
        }
    }

    /// Returns the column in the original text, from 1.
    fn column(&self, at: Marker) -> usize {
        at.col().saturating_sub(self.added.get(&at.line()).copied().unwrap_or(0)) + 1
    }

    fn error(&self, at: Marker, key: &str, message: &str) -> Error {
        let place = Place { file: self.origin.file.clone(), line: at.line(), column: self.column(at) };
        Error { place, key: key.to_owned(), message: message.to_owned() }
    }

    fn charge(&self, bytes: usize, at: Marker, key: &str) -> Result<(), Error> {
        self.expansion.charge(bytes).map_err(|message| self.error(at, key, &message))
    }

    fn next(&mut self, key: &str) -> Result<(Event<'a>, Marker), Error> {
        match self.parser.next_event() {
            Some(Ok((event, span))) => Ok((event, span.start)),
            Some(Err(error)) if error.info().contains("recursion") => Err(self.error(*error.marker(), key, TOO_DEEP)),
            Some(Err(error)) => Err(self.syntax_error(*error.marker(), key, error.info())),
            None => Ok((Event::StreamEnd, Marker::default())),
        }
    }

    fn node(&mut self, event: Event<'a>, at: Marker, key: &str, depth: usize) -> Result<Node, Error> {
        if depth > DEPTH_MAX {
            return Err(self.error(at, key, TOO_DEEP));
        }
        self.charge(NODE_BYTES + key.len(), at, key)?;
        let (kind, anchor, tag) = match event {
            Event::Alias(anchor) => return self.alias(anchor, at, key, depth),
            Event::Scalar(text, style, anchor, tag) => {
                self.charge(text.len(), at, key)?;
                let style = if style == ScalarStyle::Plain { Style::Plain } else { Style::Quoted };
                (Kind::Scalar(text.into_owned(), style), anchor, tag)
            }
            Event::SequenceStart(anchor, tag) => (self.list(key, depth)?, anchor, tag),
            Event::MappingStart(anchor, tag) => (self.map(key, depth)?, anchor, tag),
            _ => return Err(self.syntax_error(at, key, "expected a value")),
        };
        let mut node =
            Node { kind, tag: Tag::None, origin: self.origin.clone(), line: at.line(), column: self.column(at) };
        if let Some(tag) = tag {
            apply_tag(&mut node, &tag).map_err(|message| self.error(at, key, &message))?;
        }
        if anchor != 0 {
            self.charge(node.measure(0).0, at, key)?;
            self.anchors.insert(anchor, node.clone());
        }
        Ok(node)
    }

    fn alias(&self, anchor: usize, at: Marker, key: &str, depth: usize) -> Result<Node, Error> {
        let Some(node) = self.anchors.get(&anchor) else {
            return Err(self.error(at, key, "an alias cannot refer to a value that contains it"));
        };
        let (bytes, own_depth) = node.measure(key.len());
        if depth + own_depth > DEPTH_MAX {
            return Err(self.error(at, key, TOO_DEEP));
        }
        self.charge(bytes, at, key)?;
        Ok(Node { line: at.line(), column: self.column(at), ..node.clone() })
    }

    fn list(&mut self, key: &str, depth: usize) -> Result<Kind, Error> {
        let mut items = Vec::new();
        loop {
            match self.next(key)? {
                (Event::SequenceEnd, _) => return Ok(Kind::List(items)),
                (event, at) => items.push(self.node(event, at, &format!("{key}[{}]", items.len()), depth + 1)?),
            }
        }
    }

    fn map(&mut self, key: &str, depth: usize) -> Result<Kind, Error> {
        let mut entries = BTreeMap::new();
        let mut inherited: Option<Node> = None;
        loop {
            let (event, at) = self.next(key)?;
            if matches!(event, Event::MappingEnd) {
                break;
            }
            let Kind::Scalar(name, style) = self.node(event, at, key, depth + 1)?.kind else {
                return Err(self.error(at, key, "expected a string as the key; quote a value that starts with { or ["));
            };
            if name.len() > KEY_BYTES_MAX {
                return Err(self.error(at, key, "expected a key of at most 1024 bytes"));
            }
            let inner = child_key(key, &name);
            let (event, value_at) = self.next(&inner)?;
            let value =
                Node { line: at.line(), column: self.column(at), ..self.node(event, value_at, &inner, depth + 1)? };
            let is_merge = name == "<<" && style == Style::Plain;
            if let Some(first) = if is_merge { inherited.replace(value) } else { entries.insert(name, value) } {
                let advice = if is_merge { "write `<<: [*first, *second]`" } else { "remove one of them" };
                return Err(self.error(at, &inner, &format!("duplicate key, first on line {}; {advice}", first.line)));
            }
        }
        if let Some(inherited) = inherited {
            inherit(&mut entries, inherited, key)?;
        }
        Ok(Kind::Map(entries))
    }
}

/// Applies `<<`. The mapping's own keys win, and then those of earlier sources.
fn inherit(entries: &mut BTreeMap<String, Node>, inherited: Node, key: &str) -> Result<(), Error> {
    let sources = if let Kind::List(sources) = inherited.kind { sources } else { vec![inherited] };
    for source in sources {
        let Kind::Map(more) = source.kind else {
            return Err(source.error(&child_key(key, "<<"), "expected a mapping or a list of mappings".to_owned()));
        };
        for (name, value) in more {
            entries.entry(name).or_insert(value);
        }
    }
    Ok(())
}

fn apply_tag(node: &mut Node, tag: &saphyr_parser::Tag) -> Result<(), String> {
    let handle = if tag.is_yaml_core_schema() { "!!" } else { &tag.handle };
    match (format!("{handle}{}", tag.suffix).as_str(), &mut node.kind) {
        ("!reset", _) => node.tag = Tag::Reset,
        ("!override", _) => node.tag = Tag::Override,
        ("!!str" | "!", Kind::Scalar(_, style)) => *style = Style::Quoted,
        ("!!int" | "!!float" | "!!bool" | "!!null" | "!!merge", Kind::Scalar(_, style)) => *style = Style::Plain,
        ("!!seq" | "!", Kind::List(_)) | ("!!map" | "!", Kind::Map(_)) => {}
        (name, _) => return Err(format!("the tag {name} is not supported here; remove it, or quote the value")),
    }
    Ok(())
}
