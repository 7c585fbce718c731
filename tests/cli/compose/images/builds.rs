//! The keys of `build`, with buildah and with a mock of Docker.

use super::*;
use crate::require::require_that;

/// A project that buildah builds in a store of its own, with the base system in `base.tar`.
fn for_buildah(compose: &str, files: &[(&str, &str)]) -> Option<Sandbox> {
    let works = || Command::new("buildah").arg("info").output().is_ok_and(|it| it.status.success());
    if !are_installed(&["/usr/bin/buildah"]) || !require_that("a working `buildah info`", works()) {
        return None;
    }
    let refuses = "#!/bin/sh\nexit 1";
    let lab = project(compose, &[files, &[("bin/docker", refuses), ("bin/podman", refuses)]].concat());
    fs::write(lab.path("base.tar"), &*BASE).unwrap();
    let [store, run] = ["store", "run"].map(|name| lab.path(name).display().to_string());
    lab.write("storage.conf", &format!("[storage]\ndriver = \"vfs\"\ngraphroot = {store:?}\nrunroot = {run:?}\n"));
    lab.write("registries.conf", "unqualified-search-registries = []");
    Some(lab)
}

#[track_caller]
fn run(lab: &Sandbox, code: i32) -> String {
    let [bin, storage, registries] =
        ["bin", "storage.conf", "registries.conf"].map(|name| lab.path(name).display().to_string());
    let path = format!("{bin}:/usr/bin:/bin");
    let variables = [
        ("PATH", path.as_str()),
        ("CONTAINERS_STORAGE_CONF", &storage),
        ("CONTAINERS_REGISTRIES_CONF", &registries),
        ("BUILDAH_ISOLATION", "chroot"),
        ("SSH_AUTH_SOCK", ""),
    ];
    expect_with(lab, &variables, code, "run compose.yaml --faults none --logs --keep --force --out run.json").err
}

#[test]
fn buildah_builds_the_dockerfile_that_docker_would() {
    let dockerfile = "FROM scratch\nADD base.tar /\nARG WORD\nENV WORD=$WORD\nUSER app\nCMD echo $WORD $(id -u)\n";
    let files =
        [("Dockerfile", dockerfile), ("Containerfile", "wrong"), (".containerignore", "*"), (".dockerignore", "bin")];
    if let Some(lab) = for_buildah("services: {test: {build: {args: {WORD: built}}}}", &files) {
        assert_has(&run(&lab, 0), &["test built 70"]);
    }
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_change_reaches_the_images_that_are_based_on_it() {
    let compose = r#"
name: shop
services:
  test:
    build:
      dockerfile_inline: "FROM parent\nCMD cat /word"
      additional_contexts: [parent=service:upper]
  upper:
    scale: 0
    build: {dockerfile_inline: "ARG PART\nARG BASE=shop-$${PART:-zero}\nFROM $${BASE}:latest\nUSER app"}
  zero:
    scale: 0
    build: {additional_contexts: {words: ./words}}
"#;
    let dockerfile = "FROM scratch\nADD base.tar /\nRUN --mount=type=bind,from=words,target=/in cp /in/word /word";
    let Some(lab) = for_buildah(compose, &[("Dockerfile", dockerfile), ("words/word", "old")]) else { return };
    assert_has(&run(&lab, 0), &["test old"]);
    lab.write("words/word", "new");
    assert_has(&run(&lab, 0), &["test new"]);
}

#[test]
fn a_step_gets_its_secrets_and_shows_its_output_without_them() {
    let compose = r"
services: {test: {command: cat /length, build: {secrets: [a, {source: other, target: b}]}}}
secrets: {a: {file: a.txt}, other: {environment: WORD}}
";
    let Some(lab) = for_buildah(compose, &[("a.txt", "sesame"), (".env", "WORD=hunter2")]) else { return };
    let start = "FROM scratch\nADD base.tar /\nRUN --mount=type=secret,id=a --mount=type=secret,id=b";
    lab.write("Dockerfile", &format!("{start} cat /run/secrets/? | wc -c >/length"));
    assert_has(&run(&lab, 0), &["test 13"]);
    assert!(!lab.read("run.json").contains("hunter2") && !lab.read("run.json").contains("sesame"));
    lab.write("Dockerfile", &format!("{start} echo got $(cat /run/secrets/?); exit 1"));
    assert_has(&run(&lab, 2), &["buildah cannot build it: STEP 3/3", "got ******"]);
}

/// Records its builds, does not know `--load`, and then fails in the format of BuildKit.
const DOCKER: &str = r#"#!/bin/sh
[ $1 = build ] || exit 0
echo "$*" >>calls
case "$*" in *--load*) echo 'unknown flag: --load' >&2; exit 125 ;; esac
printf '#1 earlier\n------\n > [2/2] RUN make:\n\033[31mno rule\033[0m\n------\nDockerfile:2\n--------------------\n'
seq -f '%g | >>> RUN' 30
printf -- '--------------------\nERROR: failed\n'
exit 1
"#;

#[test]
fn docker_gets_each_key_or_there_is_a_warning() {
    let compose = r"
services:
  test:
    build:
      context: http://127.0.0.1:1/app.git
      dockerfile: ci/Dockerfile
      args: [A=1, B=1]
      labels: [team=shop]
      tags: ['app:2']
      network: host
      extra_hosts: {db: 127.0.0.9}
      shm_size: 1gb
      ulimits: {nproc: 9, nofile: {soft: 1, hard: 2}}
      privileged: true
      cache_from: ['app:1']
      no_cache_filter: last
      pull: true
      platforms: [linux/arm64]
      ssh: [default, deploy=key.pem]
      secrets: [set, unset, vault]
secrets: {set: {environment: WORD}, unset: {environment: NO_WORD}, vault: {external: true}}
";
    let changes = ("compose.override.yaml", "services: {test: {build: {args: {B: 2}}}}");
    let lab = project(compose, &[("bin/docker", DOCKER), (".env", "WORD=hunter2"), ("key.pem", ""), changes]);
    let said = run(&lab, 2);
    assert_has(&said, &["cannot build it: > [2/2] RUN make:; no rule; Dockerfile:2; ERROR: failed"]);
    assert_has(&said, &["linux/arm64", "SSH_AUTH_SOCK is not set", "NO_WORD does not exist", "\"vault\" has no"]);
    let options = "--file=ci/Dockerfile --build-arg=A=1 --build-arg=B=2 --label=team=shop --tag=app:2 --network=host \
        --add-host=db:127.0.0.9 --shm-size=1gb --ulimit=nproc=9:9 --ulimit=nofile=1:2 --allow=security.insecure \
        --cache-from=app:1 --no-cache-filter=last --pull --ssh=deploy= --secret=id=set,env= --load";
    assert_has(&lab.read("calls"), &options.split(' ').collect::<Vec<_>>());
    assert!(!lab.read("calls").contains("hunter2"));
}

#[test]
fn a_build_without_a_clear_meaning_is_refused() {
    for (keys, message) in [
        ("dockerfile: a, dockerfile_inline: b", "both `dockerfile` and `dockerfile_inline`"),
        ("additional_contexts: [a=service:test]", "need each other: test -> test"),
        ("additional_contexts: [a=service:absent]", "needs a service \"absent\""),
    ] {
        let lab = project(&format!("services: {{test: {{build: {{{keys}}}}}}}"), &[("bin/docker", DOCKER)]);
        assert_has(&run(&lab, 2), &["services.test.build", message]);
    }
}
