//! A program cannot change or signal anything on the host, and machines do not disturb each other.

use std::os::unix::fs::MetadataExt;
use std::{fs, process};

use seedstorm_supervisor::Command;

use crate::compiled;
use crate::world::{command, finish, run, start};

#[test]
fn a_machine_changes_only_its_own_copy_of_installed_files() {
    let before = fs::read("/bin/true").unwrap();
    let script = "cd /usr/bin; echo a >/etc/seedstorm-marker; echo b >>/etc/hosts; cat /etc/seedstorm-marker; \
                  tail -n1 /etc/hosts; echo >>true; [ $(wc -c <true) -gt 1000 ] && true && ./true && echo kept; \
                  mv false gone; rm yes; ls | grep -xE 'false|gone|yes'; ./gone || echo moved; echo new >yes; cat yes; \
                  rmdir /usr/share 2>/dev/null || mkdir __pycache__ 2>/dev/null || echo refused";
    assert_eq!(run(&["sh", "-c", script], 1).printed, "a\nb\nkept\ngone\nmoved\nnew\nrefused\n");
    assert!(fs::read("/bin/true").unwrap() == before && !fs::exists("/etc/seedstorm-marker").unwrap());
    assert!(fs::exists("/usr/bin/false").unwrap() && fs::exists("/usr/bin/yes").unwrap());
}

/// Every system call, as root, with arguments that include a marker file and the id of a process of the host.
#[test]
fn no_call_panics_or_reaches_the_host() {
    let Some(program) = compiled("fuzz") else { return };
    let folder = program.folder.path();
    let marker = folder.join("marker").to_str().unwrap().to_owned();
    fs::write(&marker, "marker").unwrap();
    let state = || {
        let status = fs::metadata(&marker).unwrap();
        (fs::read(&marker).unwrap(), status.ctime_nsec(), status.mode(), fs::read_dir(folder).unwrap().count())
    };
    let (before, mut bystander) = (state(), process::Command::new("sleep").arg("999").spawn().unwrap());
    let seeds = std::env::var("SEEDSTORM_TEST_SCALE").map_or(2, |_| 20);
    let printed: Vec<_> = (0..seeds)
        .map(|seed| {
            let words = [program.path(), &seed.to_string(), &marker, &bystander.id().to_string()];
            let command = Command { read_only: vec![marker.clone()], user: Some([0, 0]), ..command(&words) };
            let mut machine = start(&command, 1).unwrap();
            machine.world.unsupported = Some(Vec::new());
            finish(&mut machine, |_| ()).map(|ran| ran.printed)
        })
        .collect();
    let is_alive = bystander.try_wait().unwrap().is_none();
    bystander.kill().and_then(|()| bystander.wait()).unwrap();
    assert!(is_alive && state() == before);
    // A run may end at a limit, such as that for the size of files.
    assert!(
        printed.iter().all(|it| it.as_ref().map_or_else(|why| why.contains("more than"), |it| it == "466\n")),
        "{printed:?}"
    );
    assert!(printed.iter().any(Result::is_ok));
}

#[test]
fn each_machine_has_its_own_locks() {
    let holds = command(&["sh", "-c", "exec 3</tmp 4</bin/sh; flock -n 3 && flock -n 4 && echo locked; sleep 9"]);
    let mut other = None;
    let first = finish(&mut start(&holds, 1).unwrap(), |machine| {
        if other.is_none() && !machine.world.printed.is_empty() {
            other = Some(finish(&mut start(&holds, 2).unwrap(), |_| ()).unwrap().printed);
        }
    });
    assert_eq!([first.unwrap().printed, other.unwrap()], ["locked\n"; 2]);
}
