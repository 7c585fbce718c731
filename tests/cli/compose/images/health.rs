//! How the health check of an image is merged with that of a Compose file.

use super::*;

#[test]
fn a_check_gets_the_stated_interval_and_is_dropped_if_it_is_unused() {
    let compose = "
services:
  web: {image: 'oci:oci:app', command: sh -c 'touch /ready; exec sleep 9999', healthcheck: {interval: 7s}}
  test:
    image: oci:oci:app
    command: echo started
    healthcheck: {disable: true}
    depends_on: {web: {condition: service_healthy}}
";
    if !are_installed(&[]) {
        return;
    }
    let lab = project(compose, &[]);
    let check = json!({ "Test": ["CMD-SHELL", "test -e /ready"], "Interval": 20_000_000_000_u64 });
    add_image(&lab, "app", &[], &json!({ "Healthcheck": check }));
    let lines = crate::compose::timed_log(&lab, "--faults none");
    assert!(matches!(lines[..], [(7.0..9.0, _)]), "{lines:?}");

    lab.write("compose.yaml", &format!("{compose}  worker: {{image: 'oci:oci:app', command: sleep 9999}}"));
    let said = expect(&lab, 0, "run compose.yaml --faults none");
    assert_has(&said.err, &["worker does not pass the health check of its image"]);
}
