//! Which image of an archive stands for a name, and what happens if one image is missing.

use super::*;

#[test]
fn an_archive_answers_only_for_its_own_names() {
    if !are_installed(&[]) {
        return;
    }
    let (lab, manifest) = greeting("app");
    lab.write("compose.yaml", "services: {test: {image: 'api:2'}}");
    for (saved_as, mapped, code, message) in [
        ("other:2", "docker.io", 2, "does not have it (its names: other:2)"),
        ("2", "docker.io", 2, "does not have it"),
        ("api:1", "api", 2, "does not have it"),
        ("localhost/api:2", "docker.io", 0, "test hello"),
        ("2", "api", 0, "test hello"),
        ("other:1", "api:2", 0, "api:2 is replaced by other:1"),
    ] {
        fs::remove_file(lab.path("oci/index.json")).unwrap();
        add_tag(&lab, saved_as, manifest.clone());
        let sources = format!("{mapped}=oci:oci,docker.io=oci:none");
        let variables = [("SEEDSTORM_IMAGE_SOURCES", sources.as_str())];
        assert_has(&expect_with(&lab, &variables, code, "run compose.yaml --faults none --logs").err, &[message]);
    }
}

#[test]
fn one_missing_image_does_not_change_the_other_services() {
    if !are_installed(&[]) {
        return;
    }
    let compose = r"
services:
  admin: {image: 'oci:absent', command: sleep 9}
  proxy: {image: 'oci:oci', depends_on: [admin]}
  test: {image: 'oci:oci', command: cat /greeting}
";
    let lab = project(compose, &[]);
    set_greeting(&lab, "app", "hello");
    assert_has(&expect(&lab, 2, "init").err, &["services.admin.image", "leave out admin, proxy", "`--only test`"]);
    assert_eq!(lab.files(), ["compose.yaml", "oci"]);
    assert_eq!(log(&lab, "--faults none --only test"), ["test hello"]);
}
