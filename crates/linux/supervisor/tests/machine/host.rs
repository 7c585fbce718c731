//! What programs see instead of the host's processor and files.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;

use seedstorm_supervisor::{Command, Cpu};

use crate::compiled;
use crate::require::{require, require_that};
use crate::world::{command, run, try_run};

#[test]
fn programs_see_one_processor_and_one_layout_of_memory() {
    let Some(program) = compiled("processor") else { return };
    for (cpu, avx2) in [(Cpu::V2, 0), (Cpu::V3, 1)] {
        let on_it = |words: &[&str]| try_run(&Command { cpu, ..command(words) }, 1).unwrap().printed;
        let name = cpu.name();
        let expected = format!(
            "seedstorm {name}\nsse4.2 1 avx2 {avx2} avx512f 0\nf a2 90a20f90\n550000040000 0 4096\nlarge 5540\n"
        );
        assert_eq!(on_it(&[program.path()]), expected);
        // The copy is on the simulated disk.
        let copied = Command {
            read_only: vec![program.path().to_owned()],
            cpu,
            ..command(&["sh", "-c", "cp $0 /tmp/a; /tmp/a", program.path()])
        };
        assert_eq!(try_run(&copied, 1).unwrap().printed, expected);
        let info = on_it(&["cat", "/proc/cpuinfo"]);
        assert!(info.contains(name) && info.contains(" avx2") == (avx2 == 1), "{info}");
    }
}

/// It generates its `cpuid` at run time.
#[test]
fn the_jvm_sees_that_processor() {
    let jvms = fs::read_dir("/usr/lib/jvm").into_iter().flatten().flatten().filter(|it| !it.path().is_symlink());
    let javas: Vec<_> = jvms.map(|it| it.path().join("bin/java")).filter(|java| java.exists()).collect();
    if !require_that("a JVM in /usr/lib/jvm", !javas.is_empty()) {
        return;
    }
    for java in javas {
        let words = [java.to_str().unwrap(), "-Xint", "-XX:+PrintFlagsFinal", "-version"];
        let printed = try_run(&Command { cpu: Cpu::V2, ..command(&words) }, 1).unwrap().printed;
        let level =
            printed.lines().find(|line| line.contains(" UseAVX ")).and_then(|line| line.split_whitespace().nth(3));
        assert_eq!(level, Some("0"), "{}", java.display());
    }
}

/// Such an archive records when its jar was modified. With `-Xshare:on`, the JVM exits if that has changed.
#[test]
fn the_jvm_accepts_a_class_data_archive_from_the_host() {
    if !require("javac") {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().to_str().unwrap();
    let source = "class A { public static void main(String[] none) { System.out.print(1); } }";
    fs::write(folder.path().join("A.java"), source).unwrap();
    let run_it = format!("-Xint -cp {path}/a.jar A");
    let build = format!("javac A.java && jar cf a.jar A.class && java -XX:ArchiveClassesAtExit=a.jsa {run_it}");
    let built = std::process::Command::new("sh").args(["-c", &build]).current_dir(path).output().unwrap();
    assert!(built.status.success(), "{}", String::from_utf8_lossy(&built.stderr));
    let script = format!(
        "stat -c %Y {path}/a.jar; java -Xshare:on -XX:SharedArchiveFile={path}/a.jsa -Xlog:class+load {run_it}"
    );
    let ran = try_run(&Command { read_only: vec![path.to_owned()], ..command(&["sh", "-c", &script]) }, 1).unwrap();
    assert!(ran.printed.starts_with("1735689600\n"), "other programs see the fixed time");
    assert!(ran.printed.contains(" A source: shared objects file (top)"), "{}", ran.ended);
}

#[test]
fn the_private_files_of_the_host_are_hidden() {
    assert!(Path::new("/etc/shadow").exists());
    let printed = run(
        &["sh", "-c", "cd /etc; ls | grep -x 'shadow\\|fstab\\|localtime'; test -e shadow; echo $?; cat machine-id"],
        1,
    )
    .printed;
    assert_eq!(printed, "1\n5eed5eed5eed5eed5eed5eed5eed5eed\n");
}

#[test]
fn a_directory_that_replaces_a_link_does_not_show_its_target() {
    let folder = tempfile::tempdir().unwrap();
    let path = |name: &str| folder.path().join(name).to_str().unwrap().to_owned();
    ["named", "private"].iter().for_each(|name| fs::create_dir(path(name)).unwrap());
    fs::write(path("private/marker"), "").unwrap();
    symlink(path("private"), path("named/link")).unwrap();
    let script = format!("ls {0}/ 2>&-; rm /lib64 && mkdir /lib64 && echo /lib64/*", path("named/link"));
    let own = Command { read_only: vec![path("named")], ..command(&["busybox", "sh", "-c", &script]) };
    if !require("busybox") || !require_that("a symbolic link /lib64", Path::new("/lib64").is_symlink()) {
        return;
    }
    assert_eq!(try_run(&own, 1).unwrap().printed, "/lib64/*\n");
}
