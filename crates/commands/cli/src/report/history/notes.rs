//! What is told beside the verdict on a history: what was decided about its file, and how else it can be read.

use serde::Serialize;

use super::order::OrderRecord;
use crate::report::terminal::{TextFormat, TextReport, TextStyle};
use seedstorm_history::recording::{Concerns, Remark};

/// Another way to read a file, with another verdict.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct OtherReading {
    /// The options that choose it, as for a shell.
    pub(crate) options: String,
    /// Whether the history then holds; `None` if that is not known.
    pub(crate) valid: Option<bool>,
}

/// In a JSON document, these are fields that only some histories have.
#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct Notes {
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) remarks: Vec<Remark>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) other_readings: Vec<OtherReading>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) orders: Vec<OrderRecord>,
    /// Why the verdict is unknown, and the path of the page, for documents without these fields.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) why: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) picture: Option<String>,
}

impl Notes {
    pub(crate) fn new(remarks: Vec<Remark>) -> Self {
        Self { remarks, ..Self::default() }
    }

    /// What may hide a violation.
    pub(crate) fn warnings(&self) -> impl Iterator<Item = &str> {
        self.remarks.iter().filter(|remark| remark.concerns == Concerns::Holds).map(|remark| remark.text.as_str())
    }

    /// The remarks that are no warnings.
    pub(crate) fn remarks_text(&self, format: TextFormat) -> String {
        let mut out = TextReport::new(format);
        for remark in self.remarks.iter().filter(|remark| remark.concerns != Concerns::Holds) {
            out.row(remark.about, &remark.text);
        }
        out.into_text()
    }

    pub(crate) fn readings_text(&self, format: TextFormat) -> String {
        let mut out = TextReport::new(format);
        for OtherReading { options, valid } in &self.other_readings {
            let verdict = match valid {
                Some(true) => "it holds",
                Some(false) => "it does not hold",
                None => "the verdict may differ",
            };
            out.row_in(TextStyle::Warning, "but", &format!("with {options}, {verdict}"));
        }
        out.into_text()
    }
}
