//! What ordinary tools find on a machine.

use crate::require::require;
use crate::world::run;

fn shell(script: &str, seed: u64) -> String {
    run(&["sh", "-c", script], seed).printed
}

#[test]
fn every_listed_file_of_the_kernel_can_be_read() {
    let script = "find /proc /sys -path '*/fdinfo' -prune -o -type f -exec cat {} + >/tmp/all; wc -l </tmp/all";
    assert!(shell(script, 1).trim().parse::<u32>().is_ok_and(|lines| lines > 400), "{}", shell(script, 1));
}

#[test]
fn the_seed_decides_the_order_of_a_directory() {
    let listing = |seed| shell("cd /tmp; touch a b c d e f g h; ls -U | tr -d '\\n'", seed);
    assert_eq!(listing(1), listing(1));
    assert!(listing(1).len() == 8 && listing(1) != listing(2) && listing(1) != "abcdefgh");
}

#[test]
fn the_tools_of_start_scripts_work() {
    for (program, script, printed) in [
        ("/usr/bin/id", "id", "uid=1000(user) gid=1000(user) groups=1000(user)\n"),
        (
            "/usr/bin/ps",
            "sleep 9 & sleep 1; ps -eo ppid=,user=,args= | grep 'sleep [9]$' | xargs",
            "101 user sleep 9\n",
        ),
        ("/usr/bin/top", "top -bn1 | grep -c ' user '", "3\n"),
        ("/usr/bin/ip", "ip -4 -o address | cut -d' ' -f2,7", "lo 127.0.0.1/8\neth0 10.0.0.1/8\n"),
        ("/usr/bin/setpriv", "setpriv --reuid 1000 --no-new-privs id -u", "1000\n"),
        ("/bin/bash", "bash -c 'cat <(echo a)'", "a\n"),
    ] {
        if require(program) {
            assert_eq!(shell(script, 1), printed, "{script}");
        }
    }
}
