//! Reproducers with images, `pack`, and `images`.

use super::*;

/// A project whose test fails, with its reproducer in `bug.json`. Returns the digest of the run too.
fn failing() -> (Sandbox, String) {
    let compose = r"
x-seedstorm: {faults: none}
services:
  test: {image: 'oci:oci:app', command: tini -s -- sh /check/run, volumes: ['./check:/check']}
";
    let script = "cat /proc/1/maps; od -N8 /dev/urandom; stat /greeting /check/run; grep fixed /greeting";
    let lab = project(compose, &[("check/run", script), ("unrelated", "")]);
    let layer = Layer::new().program("/usr/bin/tini").file("greeting", 0o644, "broken");
    add_image(&lab, "app", &[layer.finish()], &json!({}));
    let digest = expect(&lab, 1, "run compose.yaml --out bug.json").row("digest").to_owned();
    (lab, digest)
}

#[test]
fn an_archive_replays_with_another_home_and_cache_and_no_source() {
    if !are_installed(&["/usr/bin/tini"]) {
        return;
    }
    let (lab, digest) = failing();
    assert_has(
        &expect(&lab, 0, "pack bug.json").out,
        &["Wrote bug.tar with 1 image", "replay bug/run.reproducer.json"],
    );
    assert_has(&expect(&lab, 2, "pack bug.json").err, &["--force"]);
    lab.write("check/run", "true");
    assert_has(&expect(&lab, 2, "pack bug.json --out changed.tar").err, &["since the run, ./check/run differs"]);
    let other = Sandbox::new();
    let names = shell(&other, &format!("tar -xvf {}", lab.path("bug.tar").display()));
    assert!(names.contains("bug/project/check/run") && !names.contains("unrelated"), "{names}");
    drop(lab);
    let home = other.path("a/much/longer/path/of/a/home").display().to_string();
    let variables = [("HOME", home.as_str()), ("SEEDSTORM_CACHE", ""), ("XDG_CACHE_HOME", "")];
    let said = expect_with(&other, &variables, 1, "replay bug/run.reproducer.json");
    assert_eq!(said.row("digest"), digest);
    assert!(!said.out.contains("is missing"), "{}", said.out);
    assert_eq!(other.files_in("a/much/longer/path/of/a/home/.cache"), ["seedstorm"]);
}

#[test]
fn a_reproducer_keeps_its_image_after_the_name_has_moved() {
    if !are_installed(&["/usr/bin/tini"]) {
        return;
    }
    let (lab, digest) = failing();
    let id =
        lab.json("bug.json")["scenario"]["params"]["image_digests"]["oci:oci:app"]["id"].as_str().unwrap().to_owned();
    let layer = Layer::new().program("/usr/bin/tini").file("greeting", 0o644, "fixed");
    add_image(&lab, "app", &[layer.finish()], &json!({}));
    expect(&lab, 0, "run compose.yaml");
    assert_eq!(expect(&lab, 1, "replay bug.json").row("digest"), digest);
    assert_eq!(expect(&lab, 0, "images").out.lines().count(), 3);
    assert_has(&expect(&lab, 0, "images --unused-for 1h --prune").out, &["Removed 0 images"]);
    assert_has(&expect(&lab, 0, &format!("images {} --prune", &id[7..19])).out, &["Removed 1 image"]);
    assert_has(&expect(&lab, 2, "replay bug.json").err, &[&format!("the run has used {id}, but"), "seedstorm pack"]);
    expect(&lab, 0, "run compose.yaml");
    expect(&lab, 0, "images --prune");
    assert_eq!(shell(&lab, &format!("find {} -type f ! -path '*/trials/*'", lab.cache.path().display())), "");
}
