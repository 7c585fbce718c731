//! Keeps the credentials of recorded requests out of stored experiments.
//!
//! A stored request has a placeholder for each, and says which request of the tests it comes from. Before it is sent,
//! a run without faults records that request again.

use seedstorm_base::credentials::{self, HIDDEN};

use crate::experiment::Experiment;
use crate::record::Record;
use crate::script::Request;

impl Request {
    fn is_withheld(&self) -> bool {
        let mut texts = [&self.line, &self.body].into_iter().chain(&self.headers);
        self.recorded.is_some() && texts.any(|text| text.contains(HIDDEN))
    }

    /// The request of the tests that it comes from, if that has been recorded.
    #[must_use]
    pub fn original<'a>(&self, record: &'a Record) -> Option<&'a Self> {
        let mut texts = record.steps.iter().rev().filter_map(|step| step.text.as_deref());
        texts.find(|text| text.recorded == self.recorded && text.route == self.route)
    }
}

impl Experiment {
    /// Replaces the credentials in its requests with placeholders. Those that a run has shown need no name.
    pub fn withhold_credentials(&mut self, record: &Record) {
        let known = &record.credentials;
        for request in self.other_requests() {
            (request.line, request.body) = (known.hide(&request.line), known.hide(&request.body));
            for line in &mut request.headers {
                *line = match credentials::in_header(line).and(line.split_once(':')) {
                    Some((name, _)) => format!("{name}: {HIDDEN}"),
                    None => known.hide(line),
                };
            }
        }
    }

    /// Its requests that have placeholders.
    #[must_use]
    pub fn withheld(&self) -> Vec<Request> {
        self.clone().other_requests().filter(|it| it.is_withheld()).map(|it| it.clone()).collect()
    }

    /// Replaces the placeholders, as far as this record has their requests.
    pub fn restore_credentials(&mut self, record: &Record) {
        for request in self.other_requests().filter(|it| it.is_withheld()) {
            if let Some(original) = request.original(record) {
                // A pair may have given it other identifiers and preconditions.
                let words = request.path().split('/').zip(original.path().split('/'));
                let words = words.map(|(own, theirs)| if own.contains(HIDDEN) { theirs } else { own });
                let path = Vec::from_iter(words).join("/");
                let [own, line] = [&*request, original].map(|it| it.line.replacen(it.path(), &path, 1));
                let own = Request { line: own, ..request.clone() };
                *request = Request { line, ..original.clone() }.with_preconditions_of(&own);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::script::{Script, Send};
    use crate::tests::{Case, record};

    #[test]
    fn a_stored_request_gets_its_credentials_back_and_keeps_what_its_pair_has_changed() {
        let request = |id: u32, version: u32| {
            let text = format!(
                "PUT /a/{id}/Path0-xyz?token=Query1 HTTP/1.1\r\nX-Jwt: Header2\r\nIf-Match: {version}\r\n\r\n\
                 {{\"version\": {version}, \"password\": \"Body3\\u00e9\"}}"
            );
            Request { recorded: Some(2), ..Request::parse(&"PUT /a/#".into(), text.as_bytes()).unwrap() }
        };
        let mut reference = record("PUT /a/# -> 200; PUT /a/# -> 200");
        reference.steps[1].text = Some(request(8, 5).into());
        let other = request(8, 5).moved_to(&request(7, 1)).unwrap().with_preconditions_of(&request(7, 1));
        let script = Script { sends: vec![Send { other: Some(other), ..Send::default() }], ..Script::default() };
        let sent = Case::new("PUT /a -> 200", "PUT /a -> 200").experiment.with_script(script);

        let mut stored = sent.clone();
        std::sync::Arc::make_mut(&mut reference.credentials).add("Path0-xyz");
        stored.withhold_credentials(&reference);
        let text = serde_json::to_string(&stored).unwrap();
        assert!(["Path0", "Query1", "Header2", "Body3"].iter().all(|it| !text.contains(it)), "{text}");
        let are_in = |record: &Record| stored.withheld().iter().all(|it| it.original(record).is_some());
        assert!(are_in(&reference) && !are_in(&record("PUT /a/# -> 200")));
        stored.restore_credentials(&reference);
        assert!(stored == sent && sent.withheld().is_empty());
    }
}
