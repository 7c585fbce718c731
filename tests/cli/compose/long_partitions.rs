//! Some seeds have a partition that outlasts timeouts, if all tests run after the faults.

use super::{assert_has, expect, project};
use crate::require::require;

/// It gives up for good if its peer has not answered for 40 seconds.
const WATCHER: &str = "last=$(date +%s)
while sleep 5; do
  if busybox nc -w 1 peer 80 < /dev/null; then last=$(date +%s); fi
  [ $(($(date +%s) - last)) -lt 40 ] || exit 1
done";

#[test]
fn a_long_partition_reaches_a_timeout_unless_it_is_turned_off() {
    if !require("busybox") {
        return;
    }
    let compose = "services:
  peer: {command: busybox nc -ll -p 80 -e true}
  watcher: {command: sh watch.sh}
  test: {command: 'true', x-seedstorm: {test: finally}}";
    let lab = project(compose, &[("watch.sh", WATCHER)]);
    assert_has(&expect(&lab, 1, "run compose.yaml --seed 3").unwrapped(), &["long-partition"]);
    lab.write("compose.yaml", &format!("{compose}\nx-seedstorm: {{long_partitions: false}}"));
    assert_has(&expect(&lab, 0, "gate compose.yaml --from 3 --seeds 2").unwrapped(), &["; the longest fault ("]);
    let during_faults = compose.replace("finally", "repeat");
    lab.write("compose.yaml", &format!("{during_faults}\nx-seedstorm: {{long_partitions: true}}"));
    assert_has(&expect(&lab, 0, "run compose.yaml --seed 3").unwrapped(), &["long_partitions: has no effect"]);
    lab.write("compose.yaml", &format!("{compose}\nx-seedstorm: {{long_partitions: true, boot: {{lasts: 2s}}}}"));
    expect(&lab, 1, "run compose.yaml --seed 3");
    expect(&lab, 0, "run compose.yaml --seed 3 --faults none");
}
