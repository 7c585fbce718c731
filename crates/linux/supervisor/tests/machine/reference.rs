//! The guide's list of system calls is what the table says.

use std::fs;

const HEAD: &str = "# System calls

<!-- Written by `UPDATE_GUIDE=1 cargo test-quick --test machine reference`: change the program instead. -->

This is how the simulated kernel answers [unmodified binaries](../tutorials/program.md).
[The simulated machine](../programs/machine.md) says how to change an answer.
";

#[test]
fn the_guide_lists_the_rows_of_the_table() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../docs/src/reference/system-calls.md");
    let page = format!("{HEAD}\n{}", seedstorm_supervisor::reference_page());
    if std::env::var_os("UPDATE_GUIDE").is_some() {
        fs::write(path, &page).unwrap();
    }
    assert!(fs::read_to_string(path).is_ok_and(|saved| saved == page), "run this test with UPDATE_GUIDE=1");
}
