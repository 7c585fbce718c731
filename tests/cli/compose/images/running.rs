//! What a program sees in an image.

use super::*;
use crate::programs::compile;

#[test]
fn the_configuration_of_an_image_applies_unless_the_service_replaces_it() {
    let compose = r"
x-seedstorm: {faults: none, image_sources: {app: 'oci:oci:app'}}
services:
  a: {image: app, environment: {B: own}}
  b: {image: app, command: [other], user: 'app:video', working_dir: /new, group_add: [root, '5']}
  test:
    image: app
    entrypoint: [echo, replaced]
    depends_on: {a: {condition: service_healthy}}
";
    if !are_installed(&[]) {
        return;
    }
    let script = "#!/bin/sh\necho $* $A $B $HOME $PWD $(id -u) $(id -G); sleep 2; touch /tmp/ready; sleep 99";
    let settings = json!({
        "Entrypoint": ["start", "first"], "Cmd": ["second"], "Env": ["PATH=/own:/bin", "A=image", "B=image"],
        "User": "app", "WorkingDir": "/etc", "Healthcheck": { "Test": ["CMD-SHELL", "test -e /tmp/ready"] },
    });
    let lab = project(compose, &[]);
    add_image(&lab, "app", &[Layer::new().file("own/start", 0o755, script).finish()], &settings);
    let mut lines = crate::compose::timed_log(&lab, "");
    lines.sort_by(|a, b| a.1.cmp(&b.1));
    let [(_, a), (_, b), (at, test)] = &lines[..] else { panic!("{lines:?}") };
    assert_eq!(a, "a first second image own /home/app /etc 70 71 8");
    assert_eq!(b, "b first other image image /home/app /new 70 44 0 5");
    assert!(test == "test replaced" && *at > 2.0, "{lines:?}");
}

/// The program `hello`, whose dynamic loader exists only in the image.
fn with_musl(lab: &Sandbox) -> Layer {
    let source = r#"#include <stdio.h>
        #include <unistd.h>
        int main(void) { char own[99] = ""; readlink("/proc/self/exe", own, 98); printf("%s %d\n", own, getuid()); }"#;
    lab.write("hello.c", source);
    shell(lab, "musl-gcc -o hello hello.c -Wl,--dynamic-linker=/only/here/ld.so");
    Layer::new()
        .file("lib/musl.so", 0o755, fs::read("/lib/ld-musl-x86_64.so.1").unwrap())
        .link(EntryType::Symlink, "only/here/ld.so", "/lib/musl.so")
        .file("bin/hello", 0o755, fs::read(lab.path("hello")).unwrap())
}

#[test]
fn an_entry_point_prepares_files_as_root_and_drops_its_privileges() {
    if !are_installed(&["/usr/bin/tini", "/usr/sbin/gosu", "/usr/bin/musl-gcc"]) {
        return;
    }
    let script = r#"#!/bin/sh -e
        if [ "$(id -u)" = 0 ]; then
            chown -R app /data; sed -i s/old/new/ /etc/app.conf; rm /etc/unused
            exec gosu app "$0" "$@"
        fi
        echo more >> /data/seed; cat /data/seed /etc/app.conf /proc/1/comm; ls /etc/unused || touch /etc/x || true
        cp /bin/hello /data/copy; /data/copy; exec "$@""#;
    let lab = project("x-seedstorm: {faults: none}\nservices: {test: {image: 'oci:oci'}}", &[]);
    let layer = with_musl(&lab).program("/usr/bin/tini").program("/usr/sbin/gosu").file("bin/start", 0o755, script);
    let layer =
        layer.file("etc/app.conf", 0o644, "old\n").file("etc/unused", 0o644, "").file("data/seed", 0o600, "seed\n");
    let settings = json!({ "Entrypoint": ["tini", "--", "start"], "Cmd": ["hello"], "Volumes": { "/data": {} } });
    add_image(&lab, "app", &[layer.finish()], &settings);
    let wanted = "test seed test more test new test tini test ls: /etc/unused: No such file or directory \
                  test touch: /etc/x: Permission denied test /data/copy 70 test /bin/hello 70";
    assert_eq!(log(&lab, "").join(" "), wanted);
}

#[test]
fn nothing_of_the_host_is_visible() {
    if !are_installed(&["/usr/bin/tini"]) {
        return;
    }
    let script = "echo $(ls / /usr/bin); cat /out/passwd | wc -l; ls /up/up/etc/os-release; cd /proc/1
                  cat maps smaps cmdline environ mounts mountinfo status; ls -l exe cwd root fd; env";
    let lab = project("x-seedstorm: {faults: none}\nservices: {test: {image: 'oci:oci'}}", &[]);
    let layer = Layer::new().program("/usr/bin/tini").link(EntryType::Symlink, "out", "/etc");
    let layer = layer.link(EntryType::Symlink, "up", "../../..");
    add_image(&lab, "app", &[layer.finish()], &json!({ "Cmd": ["tini", "--", "sh", "-c", script] }));
    let seen = log(&lab, "").join("\n");
    let start =
        "test /: bin dev etc lib lib64 out proc run sys tmp up usr /usr/bin: tini test 2 test ls: /up/up/etc/os-r";
    assert_has(&seen, &[start, "/lib64/ld-linux-x86-64.so.2", "exe -> /usr/bin/tini"]);
    for secret in [lab.cache.path().to_str().unwrap(), lab.path("").to_str().unwrap(), "/images/", "SEEDSTORM_CACHE"] {
        assert!(!seen.contains(secret), "{secret} is in:\n{seen}");
    }
}

#[test]
fn mounts_links_and_permissions_behave_as_in_a_container() {
    let compose = "x-seedstorm: {faults: none}\nservices: {test: {image: 'oci:oci', volumes: ['./m:/m', '/v']}}";
    let script = "ln /etc/passwd /etc/p; stat -c %h /etc/p; mv /v/a /v/b; mkdir /v/a; echo $(find /v | sort)
                  mv /m/d /m/e; cat /m/e/f
                  ln /etc/p /v/p; rm -r /v; chroot / su app -c 'ls /private; cat /private/f; stat -c %a /private'";
    if are_installed(&[]) {
        let lab = project(compose, &[("m/d/f", "mounted\n")]);
        let layer = Layer::new().file("v/a/deep/f", 0o644, "").directory("private", 0o700).file("private/f", 0o644, "");
        add_image(&lab, "app", &[layer.finish()], &json!({ "Cmd": ["sh", "-c", script] }));
        let lines = log(&lab, "");
        let ends = ["2", "/v /v/a /v/b /v/b/deep /v/b/deep/f", "mounted", "link", "busy", "denied", "denied", "700"];
        assert!(lines.len() == 8 && lines.iter().zip(ends).all(|(line, end)| line.ends_with(end)), "{lines:#?}");
    }
}

#[test]
fn a_shared_volume_starts_with_the_files_of_an_image() {
    let compose = r"
x-seedstorm: {faults: none}
services:
  a: {image: 'oci:oci:empty', command: sh -c 'echo $$(stat -c %u /v /v/seed) $$(ls /w)', volumes: ['v:/v', 'w:/w']}
  test:
    image: 'oci:oci:full'
    command: cat /data/seed
    volumes: ['v:/data', 'w:/etc/more:nocopy']
    depends_on: {a: {condition: service_completed_successfully}}
volumes: {v: {}, w: {}}
";
    if are_installed(&[]) {
        let lab = project(compose, &[]);
        let layer = Layer::new().owned_by(70).directory("data", 0o700).file("data/seed", 0o600, "seed");
        add_image(&lab, "full", &[layer.file("etc/more/file", 0o644, "").finish()], &json!({}));
        add_image(&lab, "empty", &[], &json!({}));
        assert_eq!(log(&lab, ""), ["a 70 70", "test seed"]);
    }
}

#[test]
fn an_upgrade_changes_the_image_and_keeps_the_data() {
    let scenario = r"
seedstorm: 1
protocol: program
nodes: {db: 1}
run_for: 3s
params: {image: 'oci:oci:old', command: sh -c 'cat /greeting >> /data/versions; echo $(cat /data/versions /data/seed) $$; sleep 99',
  directories: [/data]}
faults: {upgrade: {every: 500ms, who: db, down: 100ms, params: {image: 'oci:oci:new'}}}
";
    if are_installed(&[]) {
        let lab = project("", &[("upgrade.yaml", scenario)]);
        for (tag, text) in [("old", "one\n"), ("new", "two\n")] {
            let layer = Layer::new().file("greeting", 0o644, text).file("data/seed", 0o644, tag);
            add_image(&lab, tag, &[layer.finish()], &json!({}));
        }
        assert_has(&expect(&lab, 0, "run upgrade.yaml --logs").err, &["db one old 1", "db one two old 1"]);
    }
}

#[test]
fn gdb_finds_a_program_of_an_image_and_its_libraries() {
    let lab = project("x-seedstorm: {faults: none}\nservices: {app: {image: 'oci:oci'}}", &[]);
    if !are_installed(&["/usr/bin/gdb"]) || !compile(&lab, "counter", include_str!("../counter.c"), &["-g", "-pthread"])
    {
        return;
    }
    let path = lab.path("counter").display().to_string();
    add_image(&lab, "app", &[Layer::new().program(&path).finish()], &json!({ "Cmd": [path, "5"] }));
    fs::remove_file(&path).unwrap();
    let said =
        expect(&lab, 1, "run compose.yaml --at 250ms --gdb app -- -nx -batch -ex continue -ex bt -ex info\tshared");
    assert_has(&said.out, &["in store (place=0x0, value=5)", "libc.so.6"]);
    assert_has(&expect(&lab, 1, "run compose.yaml").out, &["#0 store at source.c:10"]);
}
