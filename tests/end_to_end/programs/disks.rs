//! The size of a disk, and the order of the modification times of mounted files.

use std::fs::File;
use std::time::{Duration, UNIX_EPOCH};

use seedstorm::cli::Exit;

use super::{Run, application};
use crate::project::{Project, text};

/// Writes `source` and `built` with these modification times.
fn write_at(project: &Project, seconds: [u64; 2]) {
    for (name, seconds) in ["source", "built"].into_iter().zip(seconds) {
        File::create(project.path(name)).unwrap().set_modified(UNIX_EPOCH + Duration::from_secs(seconds)).unwrap();
    }
}

#[test]
fn a_replay_imposes_the_order_unless_a_file_has_changed() {
    let project = application("services: {test: {command: /bin/sh -c 'test source -nt built'}}");
    write_at(&project, [1, 2]);
    Run::of(&project, Exit::Safety, "--faults none --out old.json");
    write_at(&project, [2, 1]);
    Run::of(&project, Exit::Holds, "--faults none");
    project.json(Exit::Safety, "replay old.json");
    project.write("source", "edited");
    project.json(Exit::Nondeterministic, "replay old.json");
}

#[test]
fn a_deleted_source_makes_its_directory_newer_than_the_build() {
    let project = application("services: {test: {command: /bin/sh -c 'test sources -nt built'}}");
    write_at(&project, [1, 2]);
    std::fs::create_dir(project.path("sources")).unwrap();
    std::fs::rename(project.path("source"), project.path("sources/a")).unwrap();
    File::open(project.path("sources")).unwrap().set_modified(UNIX_EPOCH + Duration::from_secs(1)).unwrap();
    Run::of(&project, Exit::Safety, "--faults none");
    std::fs::remove_file(project.path("sources/a")).unwrap();
    Run::of(&project, Exit::Holds, "--faults none");
}

#[test]
fn a_source_that_is_added_before_a_replay_is_newer_than_the_build() {
    let project = application("services: {test: {command: /bin/sh -c 'test source -nt built || test fix -nt built'}}");
    write_at(&project, [1, 2]);
    Run::of(&project, Exit::Safety, "--faults none --out old.json");
    project.write("fix", "");
    File::open(project.path("fix")).unwrap().set_modified(UNIX_EPOCH + Duration::from_secs(4_000_000_000)).unwrap();
    let replay = project.json(Exit::Nondeterministic, "replay old.json");
    assert_ne!(text(&replay["outcome"]["ending"]), "safety");
}

#[test]
fn copying_or_changing_a_mounted_file_gives_one_digest_for_every_order() {
    let project = application(
        "services: {test: {command: /bin/sh -ec 'cp -p source /tmp; echo >>built; test built -nt source'}}",
    );
    let [one, other] = [[1, 2], [4_000_000_000, 1]].map(|seconds| {
        write_at(&project, seconds);
        Run::of(&project, Exit::Holds, "--faults none").json
    });
    assert_eq!(text(&one["outcome"]["digest"]), text(&other["outcome"]["digest"]));
}

#[test]
fn a_full_disk_names_its_setting() {
    let compose = "services: {test: {command: /bin/dd if=/dev/zero of=f bs=1M, x-seedstorm: {limits: {disk_mib: 2}}}}";
    let run = Run::without_faults(Exit::Safety, compose);
    assert!(run.logs.contains("No space left on device"), "{}", run.logs);
    assert!(run.json.to_string().contains("more than 2 MiB, raise limits.disk_mib"), "{}", run.json);
}
