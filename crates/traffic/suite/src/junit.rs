//! Reads JUnit XML, as Surefire, Gradle and many other runners write it.

use quick_xml::escape::unescape;
use quick_xml::events::{BytesStart, Event};

use crate::reason::Reason;
use crate::results::{Results, Status};
use crate::text::{contains_any, cut, number_at, starts_with_any};

/// The element `testcase` that is being read.
struct Case {
    name: String,
    status: Status,
    message: String,
    /// The text of its first failure.
    report: String,
    is_in_failure: bool,
}

fn unescaped(text: &str) -> String {
    unescape(text).map_or_else(|_| text.to_owned(), Into::into)
}

fn attribute(element: &BytesStart<'_>, name: &str) -> String {
    let found = element.try_get_attribute(name).ok().flatten();
    found.map(|it| unescaped(&String::from_utf8_lossy(&it.value))).unwrap_or_default()
}

impl Case {
    fn new(element: &BytesStart<'_>) -> Self {
        let (class, name) = (attribute(element, "classname"), attribute(element, "name"));
        let name = match name.as_str() {
            "" => class,
            _ if class.is_empty() || class == name => name,
            _ => format!("{class}.{name}"),
        };
        Self { name, status: Status::Passed, message: String::new(), report: String::new(), is_in_failure: false }
    }

    fn begin_child(&mut self, element: &BytesStart<'_>) {
        self.status = match element.name().as_ref() {
            b"failure" | b"error" => Status::Failed,
            b"skipped" => Status::Skipped,
            _ => return,
        };
        (self.message, self.is_in_failure) = (attribute(element, "message"), true);
        let kind = attribute(element, "type");
        if self.status == Status::Failed && !self.message.starts_with(&kind) {
            self.message = if self.message.is_empty() { kind } else { format!("{kind}: {}", self.message) };
        }
    }

    fn reason(&self) -> Reason {
        if self.message.is_empty() {
            return Reason::of_report(&self.report);
        }
        let cause = self.report.lines().rfind(|line| line.starts_with("Caused by: ")).unwrap_or_default();
        Reason::new(&format!("{}\n{cause}", self.message), &self.report)
    }
}

/// Reads a file up to its first mistake. Other XML is ignored.
pub(crate) fn read(xml: &[u8], has_succeeded: bool, results: &mut Results) {
    let mut reader = quick_xml::Reader::from_reader(xml);
    reader.config_mut().expand_empty_elements = true;
    let (mut case, mut has_root) = (None::<Case>, false);
    loop {
        match (reader.read_event(), &mut case) {
            (Err(_) | Ok(Event::Eof), _) => return,
            (Ok(Event::Start(root)), _) if !has_root => {
                if !root.name().as_ref().starts_with(b"testsuite") {
                    return;
                }
                (has_root, results.is_recognised) = (true, true);
            }
            (Ok(Event::Start(it)), _) if it.name().as_ref() == b"testcase" => case = Some(Case::new(&it)),
            (Ok(Event::Start(it)), Some(case)) if case.status != Status::Failed => case.begin_child(&it),
            (Ok(Event::End(it)), Some(ended)) if it.name().as_ref() == b"testcase" => {
                // Gradle lists each attempt. Only the exit code tells these from different tests of one name.
                if has_succeeded && ended.status == Status::Passed {
                    results.retry(&ended.name);
                }
                results.end(&ended.name, ended.status, ended.reason());
                case = None;
            }
            (Ok(Event::End(_)), Some(case)) => case.is_in_failure = false,
            (Ok(Event::GeneralRef(name)), Some(case)) if case.is_in_failure => {
                case.report += &unescaped(&format!("&{};", String::from_utf8_lossy(&name)));
            }
            (Ok(text @ (Event::Text(_) | Event::CData(_))), Some(case)) if case.is_in_failure => {
                case.report += &String::from_utf8_lossy(&text);
            }
            _ => {}
        }
    }
}

/// Reads what Maven and Gradle print instead of writing a report.
pub(crate) fn read_build_output(line: &str, results: &mut Results) {
    const NONE_FOUND: [&str; 3] = ["No tests were executed!", "No tests matching pattern", "No tests found for given"];
    if line.ends_with(" T E S T S") {
        results.sessions = 1;
    } else if starts_with_any(line.trim_start_matches("[INFO] "), &["Results:", "Results :", "BUILD "]) {
        results.sessions = 0;
    } else if starts_with_any(line, &["[INFO] No tests to run.", "[INFO] Tests are skipped."]) {
        results.summarise(false, line.contains("skipped"));
    } else if line.starts_with(['[', '>']) && contains_any(line, &NONE_FOUND) {
        results.has_found_none = true;
    } else if line.starts_with('[') && line.contains("] Tests run: ") {
        let count = |label: &str| number_at(cut(line, label).1);
        results.summarise(count("run: ") > count("Skipped: "), count("Skipped: ") > Some(0));
    }
}
