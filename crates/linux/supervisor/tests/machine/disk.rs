//! The space on the disk, exchanged names, and the owners of pipes.

use seedstorm_supervisor::Command;

use super::world::{command, run, try_run};
use super::{compare, require};

#[test]
fn exchanged_deleted_and_sparse_files_are_those_of_the_real_kernel() {
    compare("exchange");
}

#[test]
fn a_file_takes_space_until_it_is_deleted_and_closed() {
    let script = "used() { echo $(df -k --output=size,used . | tail -1); }
        head -c 8193 /dev/zero | tee f >/dev/shm/f; truncate -s 9G sparse; used
        fallocate -p -o 1 -l 8191 f; used
        exec 3<f; rm f; used
        exec 3<&-; used
        fallocate -l 4G all; /bin/echo x >f; echo x 1<>all; mv f all; used";
    let full = "/bin/echo: write error: No space left on device";
    let expected = format!("4194304 12\n4194304 8\n4194304 8\n4194304 0\n{full}\n4194304 0\n");
    assert_eq!(run(&["sh", "-c", script], 1).printed, expected);
}

#[test]
fn a_range_can_be_zeroed() {
    let script = "printf abcd >f; fallocate -z -o 1 -l 2 f; fallocate -z -o 4 -l 2 f; tr '\\0' . <f";
    assert_eq!(run(&["sh", "-c", script], 1).printed, "a..d..");
}

#[test]
fn a_directory_has_a_link_for_each_subdirectory() {
    let script = "mkdir -p a/b/c a/b/d a/b.x a/b0 e; mv a/b e; rmdir e/b/c; stat -c %h a e e/b; mv e/b a; ls a";
    assert_eq!(run(&["sh", "-c", script], 1).printed, "4\n3\n3\nb\nb.x\nb0\n");
}

#[test]
fn the_output_can_be_given_to_another_user() {
    if require("setpriv") {
        let check = "setpriv --reuid nobody test -w /dev/stdout; echo $?";
        let script = format!("{check}; chown nobody /dev/stdout; {check}");
        let ran = try_run(&Command { user: Some([0, 0]), ..command(&["sh", "-c", &script]) }, 1);
        assert_eq!(ran.unwrap().printed, "1\n0\n");
    }
}
