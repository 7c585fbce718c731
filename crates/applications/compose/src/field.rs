//! Reads typed values from a tree. A wrong type is reported and read as absent, so that one pass finds all errors.

use seedstorm_base::time::Span;

use crate::paths;
use crate::report::Report;
use seedstorm_yaml::place::{Error, child_key};
use seedstorm_yaml::tree::{Kind, Node, Style};

/// A node with its key path.
#[derive(Clone)]
pub(crate) struct Field<'a> {
    pub(crate) node: &'a Node,
    pub(crate) key: String,
    pub(crate) report: &'a Report,
}

impl<'a> Field<'a> {
    pub(crate) fn error(&self, message: &str) -> Error {
        self.node.error(&self.key, message.to_owned())
    }

    pub(crate) fn fail(&self, message: &str) {
        if !matches!(self.node.kind, Kind::Scalar(_, Style::Failed)) {
            self.report.error(self.error(message));
        }
    }

    /// Reports that the value is not `what`.
    pub(crate) fn expected(&self, what: &str) {
        let found = match &self.node.kind {
            _ if self.node.is_null() => "no value".to_owned(),
            Kind::Scalar(text, _) => format!("{:?}", text.chars().take(60).collect::<String>()),
            Kind::List(_) => "a list".to_owned(),
            Kind::Map(_) => "a mapping".to_owned(),
        };
        self.fail(&format!("expected {what}, found {found}"));
    }

    fn child(&self, name: &str, node: &'a Node) -> Self {
        Self { node, key: child_key(&self.key, name), report: self.report }
    }

    /// Returns an entry of a mapping, unless it is null.
    pub(crate) fn get(&self, name: &str) -> Option<Self> {
        self.node.get(name).filter(|node| !node.is_null()).map(|node| self.child(name, node))
    }

    /// Returns an entry of a mapping, and reports it if it is missing.
    pub(crate) fn require(&self, name: &str) -> Option<Self> {
        let field = self.get(name);
        if field.is_none() {
            self.fail(&format!("expected the key `{name}`"));
        }
        field
    }

    pub(crate) fn is_map(&self) -> bool {
        matches!(self.node.kind, Kind::Map(_))
    }

    pub(crate) fn is_list(&self) -> bool {
        matches!(self.node.kind, Kind::List(_))
    }

    pub(crate) fn entries(&self) -> Vec<(&'a str, Self)> {
        match &self.node.kind {
            Kind::Map(entries) => {
                return entries.iter().map(|(name, node)| (name.as_str(), self.child(name, node))).collect();
            }
            _ if self.node.is_null() => {}
            _ => self.expected("a mapping"),
        }
        Vec::new()
    }

    pub(crate) fn entries_of(&self, name: &str) -> Vec<(&'a str, Self)> {
        self.get(name).map(|field| field.entries()).unwrap_or_default()
    }

    pub(crate) fn items(&self) -> Vec<Self> {
        let Kind::List(items) = &self.node.kind else {
            self.expected("a list");
            return Vec::new();
        };
        let item = |(index, node)| Self { node, key: format!("{}[{index}]", self.key), report: self.report };
        items.iter().enumerate().map(item).collect()
    }

    pub(crate) fn items_of(&self, name: &str) -> Vec<Self> {
        self.get(name).map(|field| field.items()).unwrap_or_default()
    }

    /// Returns the items of a list, or the value itself if it is no list.
    pub(crate) fn one_or_more(&self) -> Vec<Self> {
        if self.is_list() { self.items() } else { vec![self.clone()] }
    }

    /// Checks that the value is a mapping with only `known` keys and extensions (`x-…`).
    pub(crate) fn check_keys(&self, known: &[&str]) {
        for (name, field) in self.entries() {
            if !known.contains(&name) && !name.starts_with("x-") {
                let hint = self.report.hint(name, &mut known.iter().copied());
                self.report.error(field.error(&format!("unknown key{hint}")));
            }
        }
    }

    pub(crate) fn text(&self) -> Option<&'a str> {
        let text = self.node.text();
        if text.is_none() {
            self.expected("a string");
        }
        text
    }

    /// Returns a string in a mapping, unless it is empty.
    pub(crate) fn text_of(&self, name: &str) -> Option<String> {
        self.get(name)?.text().filter(|text| !text.is_empty()).map(str::to_owned)
    }

    pub(crate) fn texts(&self) -> Vec<String> {
        self.items().iter().filter_map(Self::text).map(str::to_owned).collect()
    }

    /// Returns a host path, absolute or relative to the project's directory.
    pub(crate) fn path(&self) -> Option<String> {
        Some(paths::resolve(&self.node.origin, self.text()?))
    }

    pub(crate) fn choice(&self, known: &[&str]) -> Option<&'a str> {
        let text = self.node.text().filter(|text| known.contains(text));
        if text.is_none() {
            self.expected(&format!("one of {}", known.join(", ")));
        }
        text
    }

    pub(crate) fn flag_of(&self, name: &str) -> Option<bool> {
        let field = self.get(name)?;
        match field.node.text().unwrap_or_default().to_ascii_lowercase().as_str() {
            "true" | "yes" | "y" | "on" => return Some(true),
            "false" | "no" | "n" | "off" => return Some(false),
            _ => field.expected("true or false"),
        }
        None
    }

    pub(crate) fn integer(&self) -> Option<i64> {
        let number = self.node.text().and_then(|text| text.parse().ok());
        if number.is_none() {
            self.expected("an integer");
        }
        number
    }

    pub(crate) fn count_of(&self, name: &str) -> Option<u32> {
        let field = self.get(name)?;
        let count = u32::try_from(field.integer()?).ok();
        if count.is_none() {
            field.expected("an integer from 0 to 4294967295");
        }
        count
    }

    pub(crate) fn duration_of(&self, name: &str) -> Option<Span> {
        let field = self.get(name)?;
        let span = field.node.text().and_then(duration);
        if span.is_none() {
            field.expected("a duration of at most two years with a unit, such as 500ms, 10s or 1m30s");
        }
        span
    }
}

/// Parses a duration in Go's notation, to which Compose adds days and weeks.
pub(crate) fn duration(mut text: &str) -> Option<Span> {
    const SECOND: u128 = 1_000_000_000;
    let is_numeric = |c: char| c.is_ascii_digit() || c == '.';
    let mut total: u128 = 0;
    if text == "0" {
        return Some(Span::ZERO);
    }
    loop {
        let (number, rest) = text.split_at(text.find(|c| !is_numeric(c))?);
        let (unit, rest) = rest.split_at(rest.find(is_numeric).unwrap_or(rest.len()));
        let scale = match unit {
            "ns" => 1,
            "us" | "µs" | "μs" => 1_000,
            "ms" => 1_000_000,
            "s" => SECOND,
            "m" => 60 * SECOND,
            "h" => 3_600 * SECOND,
            "d" => 86_400 * SECOND,
            "w" => 604_800 * SECOND,
            _ => return None,
        };
        let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
        let digits: u64 = format!("{whole}{fraction}").parse().ok()?;
        total += u128::from(digits) * scale / 10_u128.checked_pow(u32::try_from(fraction.len()).ok()?)?;
        let span = u64::try_from(total).ok().map(Span).filter(|&span| span <= Span::MAX)?;
        if rest.is_empty() {
            return Some(span);
        }
        text = rest;
    }
}
