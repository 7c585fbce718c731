//! The names of earlier pages of the guide, which `guide` still accepts. Each is now a section of another page.

/// The old name of each page, and the link to its section. `docs/book.toml` has the same redirects for the book.
const MOVED: &[(&str, &str)] = &[
    ("explanation/build", "how-to/install#build-from-source"),
    ("explanation/explored", "reference/explore#results-of-model-checking"),
    ("explanation/speed", "programs/snapshots#what-a-seed-costs"),
    ("how-to/cluster", "tutorials/ci#run-a-campaign-on-a-compute-cluster"),
    ("how-to/crate", "how-to/rust#test-a-consensus-crate"),
    ("how-to/explain", "how-to/rust#explain-your-protocols-violations"),
    ("how-to/log", "how-to/rust#build-on-a-replicated-log"),
    ("how-to/points", "how-to/rust#add-fault-points-to-your-code"),
    ("how-to/test", "how-to/rust#run-simulations-in-cargo-test"),
    ("how-to/wan", "tutorials/losses#choose-timeouts-for-a-wide-area-network"),
    ("how-to/workload", "how-to/rust#define-a-workload"),
    ("programs/accept", "programs/suites#known-findings-shards-and-coverage"),
    ("programs/call-order", "programs/calls#the-order-of-broken-calls"),
    ("programs/cassandra", "programs/known#cassandra"),
    ("programs/consul", "programs/known#consul"),
    ("programs/hbase", "programs/known#hbase"),
    ("programs/inside", "programs/tests#log-lines-and-status-probes"),
    ("programs/instant", "tutorials/debug#a-shell-files-and-gdb-at-any-instant"),
    ("programs/kafka", "programs/known#kafka"),
    ("programs/mariadb", "programs/known#mariadb"),
    ("programs/mongodb", "programs/known#mongodb"),
    ("programs/nats", "programs/known#nats"),
    ("programs/networks", "programs/compose#networks-ports-and-sockets"),
    ("programs/postgres", "programs/known#postgresql"),
    ("programs/queues", "programs/known#job-queues-celery-and-bullmq"),
    ("programs/request-faults", "programs/ready-and-faults#faults-at-a-request"),
    ("programs/restarts", "programs/snapshots#restarts-from-snapshots"),
    ("programs/sentinel", "programs/known#redis-sentinel"),
    ("programs/services", "programs/known#services-in-java-python-and-nodejs"),
    ("programs/shrinking", "programs/search#shrinking"),
    ("programs/tls", "programs/known#tls"),
    ("programs/zookeeper", "programs/known#zookeeper"),
    ("reference/maelstrom", "tutorials/maelstrom#maelstrom-compatibility"),
    ("tutorials/race", "programs/races#tutorial-find-a-race-between-two-requests"),
];

/// Short names that a later page shares, with the page that had the name first.
const FIRST_OWNERS: &[(&str, &str)] = &[("rust", "start/rust")];

/// The link that replaces an old name, which may be given with or without its directory.
pub(super) fn link(name: &str) -> Option<&'static str> {
    let is_named = |old: &str| old == name || old.rsplit('/').next() == Some(name);
    MOVED.iter().chain(FIRST_OWNERS).find(|(old, _)| is_named(old)).map(|&(_, new)| new)
}

#[cfg(test)]
mod tests {
    use super::super::sections::with_subsections;
    use super::*;

    fn read_docs(file: &str) -> Option<String> {
        std::fs::read_to_string(format!("{}/../../../docs/{file}", env!("CARGO_MANIFEST_DIR"))).ok()
    }

    #[test]
    fn an_old_name_works_with_and_without_its_directory() {
        assert_eq!(link("programs/kafka"), Some("programs/known#kafka"));
        assert_eq!(link("kafka"), Some("programs/known#kafka"));
        assert_eq!(link("rust"), Some("start/rust"));
        assert_eq!(link("how-to/kafka"), None);
    }

    #[test]
    fn each_moved_page_has_a_section_and_a_redirect() {
        let book = read_docs("book.toml").unwrap();
        for (old, new) in MOVED {
            let (page, anchor) = new.split_once('#').unwrap();
            let text = read_docs(&format!("src/{page}.md")).unwrap_or_default();
            assert!(with_subsections(&text, anchor).is_some(), "{new} does not exist");
            assert!(read_docs(&format!("src/{old}.md")).is_none(), "{old} is still a page");
            let redirect = format!(r#""/{old}.html" = "../{page}.html#{anchor}""#);
            assert!(book.contains(&redirect), "docs/book.toml lacks {redirect}");
        }
    }
}
