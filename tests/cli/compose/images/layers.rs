//! The tree of an image, compared with what umoci unpacks.

use super::*;

const LIST: &str = "cd t; find . | sort | while read -r f; do if [ -d \"$f\" -a ! -L \"$f\" ]; then stat -c '%n %F %a %u %g' \"$f\"; \
                    else stat -c '%N %F %a %u %g %h %s %Y' \"$f\"; [ -L \"$f\" ] || md5sum \"$f\"; fi; done";

fn layers() -> [Vec<u8>; 3] {
    let mut first = ["t", "t/gone", "t/gone/below", "t/opaque", "t/merged", "t/becomes-file", "t/real"]
        .into_iter()
        .fold(Layer::new(), |layer, path| layer.directory(path, 0o755).file(&format!("{path}/old"), 0o644, path))
        .file("t/becomes-directory", 0o600, "file")
        .file("t/setuid", 0o4755, "setuid")
        .file("t/empty", 0o400, "")
        .file("t/large", 0o644, (0..3_000_000_u32).map(|n| (n % 251) as u8).collect::<Vec<_>>())
        .file("t/naïve name", 0o644, "utf-8")
        .add(EntryType::Fifo, "pipe", 0o644, &[])
        .link(EntryType::Link, "pipe-too", "pipe")
        .owned_by(70)
        .directory("t/sticky", 0o1777)
        .file("t/linked", 0o640, "first")
        .link(EntryType::Link, "t/hard", "t/linked")
        .link(EntryType::Link, "t/hard-too", "/t/linked")
        .link(EntryType::Symlink, "t/absolute", "/t/real")
        .link(EntryType::Symlink, "t/escaping", "../../../../t/real")
        .link(EntryType::Symlink, "t/dangling", "nowhere");
    let mut header = first.header(EntryType::Regular, "", 0o644, 4);
    first.archive.append_data(&mut header, format!("t/{}", "long".repeat(50)), &b"long"[..]).unwrap();
    let second = Layer::new()
        .file("t/.wh.gone", 0, "")
        .file("t/opaque/before", 0o644, "the order does not matter")
        .file("t/opaque/.wh..wh..opq", 0, "")
        .file("t/opaque/after", 0o644, "")
        .file("t/same-layer", 0o644, "a whiteout only affects lower layers")
        .file("t/.wh.same-layer", 0, "")
        .file("t/.wh.never-there", 0, "")
        .directory("./t/merged/", 0o700)
        .file("t/merged/new", 0o644, "new")
        .file("t/becomes-file", 0o644, "file")
        .directory("t/becomes-directory", 0o750)
        .file("t/linked", 0o644, "second")
        .file("t/absolute/through", 0o644, "a link")
        .file("t/escaping/through-too", 0o644, "a link")
        .file("t/implied/parent", 0o644, "");
    // As umoci does, it ends right after its last file.
    let mut third = Layer::new().directory("t/gone", 0o711).file("t/gone/back", 0o644, "back").finish();
    third.truncate(2 * 512 + 4);
    [first.finish(), second.finish(), third]
}

#[test]
fn the_tree_is_that_of_umoci_in_each_format() {
    if !are_installed(&["/usr/bin/umoci", "/usr/bin/skopeo"]) {
        return;
    }
    let lab = project("", &[]);
    add_image(&lab, "app", &layers(), &json!({ "Cmd": ["/bin/sh", "-c", LIST] }));
    // Only root can give files their owners.
    let is_root = shell(&lab, "id -u") == "0\n";
    let without_owners = |line: &str| line.replace(" 70 70", "").replace(" 0 0", "");
    let comparable = |line: &str| if is_root { line.to_owned() } else { without_owners(line) };
    lab.write("list", &if is_root { LIST.to_owned() } else { LIST.replace("%u %g", "0 0") });
    let unpack = format!("umask 022; umoci unpack {} --image oci:app bundle", if is_root { "" } else { "--rootless" });
    let wanted = shell(&lab, &format!("{unpack}; cd bundle/rootfs; {BUSYBOX} sh ../../list"));
    let wanted: Vec<String> = wanted.lines().map(|line| comparable(&format!("test {line}"))).collect();
    assert!(wanted.len() > 40, "{wanted:?}");
    let copy = "skopeo --insecure-policy copy -q";
    shell(
        &lab,
        &format!(
            "{copy} --dest-compress-format zstd --dest-decompress oci:oci:app dir:plain
             {copy} --dest-compress-format zstd dir:plain oci:zstd:app; grep -rq tar+zstd zstd
             {copy} oci:oci:app oci-archive:oci.tar:app; {copy} oci:oci:app docker-archive:saved.tar:app:1; gzip -1k saved.tar"
        ),
    );
    for source in
        ["oci:oci:app", "oci:zstd", "oci-archive:oci.tar", "docker-archive:saved.tar", "docker-archive:saved.tar.gz"]
    {
        lab.write("compose.yaml", &format!("services: {{test: {{image: '{source}'}}}}"));
        let seen: Vec<String> = log(&lab, "--faults none").iter().map(|line| comparable(line)).collect();
        assert_eq!(seen.join("\n"), wanted.join("\n"), "{source}");
        assert_has(&expect(&lab, 0, "images --prune").out, &["Removed 1 image"]);
    }
}
