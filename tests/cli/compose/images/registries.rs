//! Pulling from Debian's `docker-registry`, and from registries that misbehave. All are on loopback.

use std::io::{BufRead, BufReader};
use std::net::{TcpListener, TcpStream};
use std::process::{Child, Stdio};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

use super::*;

const SOURCES: &str = "SEEDSTORM_IMAGE_SOURCES";

struct Registry(Child, String);

impl Registry {
    fn start(lab: &Sandbox, tls: &Value) -> Self {
        let storage = json!({ "filesystem": { "rootdirectory": lab.path("storage") } });
        let settings = json!({ "version": "0.1", "storage": storage, "http": { "addr": "127.0.0.1:0", "tls": tls } });
        lab.write("registry.yml", &settings.to_string());
        let mut command = Command::new("docker-registry");
        command.arg("serve").arg(lab.path("registry.yml")).stdout(Stdio::null()).stderr(Stdio::piped());
        let mut child = command.spawn().unwrap();
        let mut lines = BufReader::new(child.stderr.take().unwrap()).lines().map_while(Result::ok);
        let address =
            lines.find_map(|line| Some(line.split_once("listening on ")?.1.split(['"', ',']).next()?.to_owned()));
        thread::spawn(move || lines.count());
        Self(child, address.unwrap())
    }
}

impl Drop for Registry {
    fn drop(&mut self) {
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}

#[test]
fn an_image_is_pulled_once_and_a_reproducer_pulls_it_by_digest() {
    if !are_installed(&["/usr/bin/docker-registry", "/usr/bin/skopeo"]) {
        return;
    }
    let (lab, own) = greeting("app:1");
    let (registry, foreign) = (Registry::start(&lab, &json!({})), add_image_for("arm64", &lab, "arm", &[], &json!({})));
    let kind = "application/vnd.oci.image.index.v1+json";
    let index = json!({ "schemaVersion": 2, "mediaType": kind, "manifests": [foreign, own] });
    add_tag(&lab, "both", add_blob(&lab, kind, index.to_string().as_bytes()));
    let push = |tag: &str| {
        let to = format!("docker://{}/library/app:1", registry.1);
        shell(&lab, &format!("skopeo --insecure-policy copy -q --all --dest-tls-verify=false oci:oci:{tag} {to}"));
    };
    let source = format!("docker.io={}", registry.1);
    let run = |code: i32, command: &str| expect_with(&lab, &[(SOURCES, &source)], code, command).err;
    assert_has(&run(2, "run compose.yaml"), &["there is no image", "/library/app:1; check its name and its tag"]);
    push("both");
    let start = |_| {
        lab.command(&["run", "compose.yaml"]).env(SOURCES, &source).stdout(Stdio::null()).stderr(Stdio::piped()).spawn()
    };
    let outputs = [0, 1, 2].map(start).map(|child| child.unwrap().wait_with_output().unwrap());
    assert!(outputs.iter().all(|output| output.status.success()), "{outputs:?}");
    let progress: String = outputs.iter().map(|output| String::from_utf8_lossy(&output.stderr)).collect();
    assert_eq!(progress.matches("app:1, layer 2 of 2: 1 MB").count(), 1, "{progress}");
    run(0, "run compose.yaml --keep --out first.json");
    set_greeting(&lab, "app", "newer");
    push("app");
    assert_has(&run(0, "run compose.yaml --logs"), &["test hello"]);
    run(0, "images --prune");
    assert_has(&run(0, "run compose.yaml --logs"), &["test newer"]);
    assert_has(&run(0, "replay first.json --logs"), &["test hello"]);
}

/// A server that answers each request with what a function returns for its head, and then closes the connection.
/// Returns its address, and the heads in lower case.
fn serve(answer: impl Fn(&str, usize) -> Vec<u8> + Send + Sync + 'static) -> (String, Arc<Mutex<Vec<String>>>) {
    let (listener, heads, answer) =
        (TcpListener::bind("127.0.0.1:0").unwrap(), Arc::<Mutex<Vec<_>>>::default(), Arc::new(answer));
    let result = (listener.local_addr().unwrap().to_string(), Arc::clone(&heads));
    let handle = move |mut stream: &TcpStream| loop {
        let lines = BufReader::new(stream).lines().map_while(Result::ok).take_while(|line| !line.is_empty());
        let head = lines.collect::<Vec<_>>().join("\n").to_lowercase();
        let before =
            heads.lock().unwrap().iter().filter(|other: &&String| other.lines().next() == head.lines().next()).count();
        heads.lock().unwrap().push(head.clone());
        // A proxy goes on as the server that it was asked for.
        if !head.starts_with("connect ") {
            return drop(stream.write_all(&answer(&head, before)));
        }
        stream.write_all(b"HTTP/1.1 200 OK\r\n\r\n").unwrap();
    };
    thread::spawn(move || {
        listener.incoming().flatten().for_each(|stream| {
            let handle = handle.clone();
            thread::spawn(move || handle(&stream));
        });
    });
    result
}

fn response(status: &str, headers: &str, body: &[u8]) -> Vec<u8> {
    let head = format!("HTTP/1.1 {status}\r\nConnection: close\r\nContent-Length: {}\r\n{headers}\r\n", body.len());
    [head.as_bytes(), body].concat()
}

/// Answers as a registry that has this manifest under any tag.
fn serving(lab: &Sandbox, manifest: &Value) -> impl Fn(&str) -> Vec<u8> + Clone + use<> {
    let (root, manifest) = (lab.path(""), manifest["digest"].clone());
    move |head: &str| {
        let name = head.split(' ').nth(1).unwrap_or_default().rsplit('/').next().unwrap_or_default();
        let blob = blob_path(&if name.starts_with("sha256:") { name.into() } else { manifest.clone() });
        let (bytes, range) = (fs::read(root.join(blob)).unwrap(), head.split_once("range: bytes="));
        match range.map(|(_, rest)| rest.split('-').next().unwrap().parse::<usize>().unwrap()) {
            Some(from) => response("206 Partial Content", "", &bytes[from..]),
            None => response("200 OK", "", &bytes),
        }
    }
}

fn run_from(lab: &Sandbox, registry: &str, more: &[(&str, &str)], code: i32) -> ProgramOutput {
    let (source, config) = (format!("docker.io={registry}"), lab.path("").display().to_string());
    let variables = [(SOURCES, source.as_str()), ("DOCKER_CONFIG", &config), ("SEEDSTORM_REGISTRY_TIMEOUT", "2s")];
    expect_with(lab, &[&variables, more].concat(), code, "run compose.yaml --logs --force --keep --out run.json")
}

#[test]
fn credentials_buy_a_token_and_go_nowhere_else() {
    /// "me:hunter2"
    const BASIC: &str = "bWU6aHVudGVyMg==";
    if !are_installed(&[]) {
        return;
    }
    let (lab, manifest) = greeting("team/app");
    let (blobs, manifests) = (serving(&lab, &manifest), serving(&lab, &manifest));
    let (storage, stored) = serve(move |head, _| blobs(head));
    let (realm, asked) =
        serve(|head, _| match head.contains(&format!("authorization: basic {}", BASIC.to_lowercase())) {
            true => response("200 OK", "", br#"{"token":"sesame"}"#),
            false => response("401 Unauthorized", "", b""),
        });
    let (registry, _) = serve(move |head, _| match head.split(' ').nth(1).unwrap() {
        _ if !head.contains("authorization: bearer sesame") => response(
            "401 Unauthorized",
            &format!("WWW-Authenticate: Bearer realm=\"http://{realm}/t\",service=\"s\"\r\n"),
            b"",
        ),
        path if path.contains("/blobs/") => {
            response("307 Elsewhere", &format!("Location: http://{storage}{path}\r\n"), b"")
        }
        _ => manifests(head),
    });
    assert_has(&run_from(&lab, &registry, &[], 2).err, &["refuses access to team/app", "docker login"]);
    lab.write(
        "docker-credential-own",
        r#"#!/bin/sh
cat >/dev/null; echo '{"Username":"me","Secret":"hunter2"}'"#,
    );
    shell(&lab, "chmod +x docker-credential-own");
    let path = format!("{}:/usr/bin:/bin", lab.path("").display());
    for config in [json!({ "auths": { &registry: { "auth": BASIC } } }), json!({ "credsStore": "own" })] {
        lab.write("config.json", &config.to_string());
        let said = run_from(&lab, &registry, &[("PATH", &path)], 0);
        let all = [
            said.out,
            said.err,
            lab.read("run.json"),
            shell(&lab, &format!("cat {}/images/names/*", lab.cache.path().display())),
        ]
        .concat();
        assert!(all.contains("test hello") && !["hunter2", BASIC, "sesame"].iter().any(|it| all.contains(it)), "{all}");
        expect(&lab, 0, "images --prune");
    }
    assert!(asked.lock().unwrap()[0].starts_with("get /t?service=s&scope=repository%3ateam%2fapp%3apull "));
    let stored = stored.lock().unwrap();
    assert!(stored.len() == 6 && stored.iter().all(|head| !head.contains("authorization")), "{stored:?}");
}

#[test]
fn a_pull_survives_rate_limits_stalls_and_broken_connections() {
    if !are_installed(&[]) {
        return;
    }
    let (lab, manifest) = greeting("app");
    let plainly = serving(&lab, &manifest);
    let (registry, heads) = serve(move |head, before| match (plainly(head), before) {
        (_, 0) if head.contains("/manifests/") => response("429 Too Many Requests", "Retry-After: 0\r\n", b""),
        (_, 1) if head.contains("/manifests/") => {
            thread::sleep(Duration::from_secs(3));
            Vec::new()
        }
        (mut answer, _) => {
            answer.truncate(100_000);
            answer
        }
    });
    assert_has(&run_from(&lab, &registry, &[], 0).err, &["test hello"]);
    assert!(heads.lock().unwrap().iter().filter(|head| head.contains("range: bytes=")).count() > 5);
}

#[test]
fn retries_are_bounded_and_the_next_command_resumes() {
    if !are_installed(&[]) {
        return;
    }
    let (lab, manifest) = greeting("app");
    let (busy, heads) = serve(|_, _| response("429 Too Many Requests", "Retry-After: 0\r\n", b""));
    assert_has(&run_from(&lab, &busy, &[], 2).err, &["answers 429 Too Many Requests, even after 5 attempts"]);
    assert_eq!(heads.lock().unwrap().len(), 6, "one request looks for TLS");
    let (silent, _) = serve(|_, _| {
        thread::sleep(Duration::from_secs(60));
        Vec::new()
    });
    let said = run_from(&lab, &silent, &[("SEEDSTORM_REGISTRY_TIMEOUT", "100ms")], 2);
    assert_has(&said.err, &["does not answer in time, even after 5 attempts"]);
    let (circle, _) = serve(|_, _| response("302 Found", "Location: /again\r\n", b""));
    assert_has(&run_from(&lab, &circle, &[], 2).err, &["redirects more than 8 times"]);
    let (first, second) = (serving(&lab, &manifest), serving(&lab, &manifest));
    let (broken, _) = serve(move |head, _| first(&head.replace("range", "")).into_iter().take(100_000).collect());
    assert_has(&run_from(&lab, &broken, &[], 2).err, &["layer 1 of 2"]);
    let (mended, heads) = serve(move |head, _| second(head));
    run_from(&lab, &mended, &[], 0);
    assert!(heads.lock().unwrap().iter().any(|head| head.contains("range: bytes=99")));
}

#[test]
fn a_proxy_is_used() {
    if are_installed(&[]) {
        let (lab, manifest) = greeting("app");
        let plainly = serving(&lab, &manifest);
        let (proxy, heads) = serve(move |head, _| plainly(head));
        let names = ["ALL_PROXY", "all_proxy", "HTTPS_PROXY", "https_proxy", "HTTP_PROXY", "http_proxy"];
        let proxy = format!("http://{proxy}");
        run_from(&lab, "http://registry.invalid", &names.map(|name| (name, proxy.as_str())), 0);
        assert!(heads.lock().unwrap()[0].contains("registry.invalid"));
    }
}

#[test]
fn a_mirror_keeps_the_tag_and_the_digest() {
    if !are_installed(&[]) {
        return;
    }
    let (lab, manifest) = greeting("app");
    let plainly = serving(&lab, &manifest);
    let (mirror, heads) = serve(move |head, _| plainly(head));
    let digest = manifest["digest"].as_str().unwrap();
    for (image, from, to, asked) in [
        ("app:1.2", "app", "copy", "1.2"),
        ("app:1.3", "app:1.3", "copy", "1.3"),
        ("app:1.4", "app", "copy:stated", "stated"),
        (&format!("app@{digest}"), "app", "copy", digest),
    ] {
        lab.write("compose.yaml", &format!("services: {{test: {{image: '{image}'}}}}"));
        let sources = format!("{from}={mirror}/{to},docker.io=oci:none");
        expect_with(&lab, &[(SOURCES, &sources)], 0, "run compose.yaml --faults none");
        assert_has(&heads.lock().unwrap().concat(), &[&format!("/v2/copy/manifests/{asked} ")]);
    }
}

#[test]
fn the_pull_policy_decides_whether_a_moved_tag_is_noticed() {
    if !are_installed(&[]) {
        return;
    }
    let (lab, old) = greeting("app");
    let versions = [serving(&lab, &old), serving(&lab, &set_greeting(&lab, "app", "newer"))];
    // Each pull gets the other version.
    let (registry, _) = serve(move |head, before| versions[before % 2](head));
    let check = |keys: &str, code: i32, parts: &[&str]| {
        let others = "x-seedstorm: {faults: none}\nservices:\n  test: {image: app, pull_policy: never}";
        lab.write("compose.yaml", &format!("{others}\n  job: {{image: app, pull_policy: {keys}}}"));
        assert_has(&run_from(&lab, &registry, &[("PATH", "/nowhere")], code).err, parts);
    };
    check("never", 2, &["`pull_policy` forbids pulling it"]);
    check("missing", 0, &["test hello"]);
    check("always", 0, &["test newer"]);
    shell(&lab, &format!("touch -d '2 days ago' {}/images/names/*", lab.cache.path().display()));
    check("every_1d25h", 0, &["test newer"]);
    check("refresh, pull_refresh_after: 47h", 0, &["test hello"]);
    check("daily", 0, &["test hello"]);
    check("often, platform: linux/arm64", 0, &["test hello", "\"often\"; it is ignored", "not that for linux/arm64"]);
    check("always, build: .", 0, &["test newer", "app is pulled and not built"]);
    check("build, build: .", 2, &["neither Docker, Podman nor buildah"]);
}

#[test]
fn a_refusal_quotes_the_registry_and_the_credential_helper() {
    if !are_installed(&[]) {
        return;
    }
    let (lab, manifest) = greeting("app");
    let (plainly, why) = (serving(&lab, &manifest), br#"{"errors": [{"message": "members only"}]}"#);
    let (busy, _) = serve(|_, _| response("429 Too Many Requests", "Retry-After: 0\r\n", why));
    assert_has(&run_from(&lab, &busy, &[], 2).err, &["members only"]);
    let (registry, _) = serve(move |head, _| match head.contains("authorization: basic bwu6ahvudgvymg==") {
        true => plainly(head),
        false => response("401 Unauthorized", "WWW-Authenticate: Basic\r\n", why),
    });
    let path = format!("{}:/usr/bin:/bin", lab.path("").display());
    let run = |variable: (&str, &str), code: i32| run_from(&lab, &registry, &[("PATH", &path), variable], code).err;
    lab.write("config.json", r#"{"credsStore": "own"}"#);
    let parts = ["members only", "DOCKER_AUTH_CONFIG: it is not valid JSON", "docker-credential-own is not installed"];
    assert_has(&run(("DOCKER_AUTH_CONFIG", "{"), 2), &parts);
    for (script, message) in [
        ("echo locked >&2; echo log in again; exit 3", "has failed (exit status: 3): locked; log in again"),
        (r#"echo '{"Secret": "hunter2"}'; exit 1"#, "has failed"),
        ("echo hunter2", "has not answered with"),
        ("echo waiting >&2; exec sleep 60", "does not answer in time: waiting"),
    ] {
        lab.write("script", &format!("#!/bin/sh\n{script}"));
        shell(&lab, "install script docker-credential-own");
        let said = run(("SEEDSTORM_REGISTRY_TIMEOUT", "1s"), 2);
        assert!(said.contains(message) && !said.contains("hunter2"), "{said}");
    }
    let config = json!({ "auths": { &registry: { "auth": "bWU6aHVudGVyMg==" } } });
    assert_has(&run(("DOCKER_AUTH_CONFIG", &config.to_string()), 0), &["test hello"]);
}

/// A proxy that connects every client to this address, so that a server on loopback can have any name.
fn tunnel_to(address: String) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    thread::spawn(move || {
        for mut client in listener.incoming().flatten() {
            BufReader::new(&client).lines().map_while(Result::ok).find(String::is_empty);
            client.write_all(b"HTTP/1.1 200 OK\r\n\r\n").unwrap();
            let server = TcpStream::connect(&address).unwrap();
            for (mut from, mut to) in [(client.try_clone().unwrap(), server.try_clone().unwrap()), (server, client)] {
                thread::spawn(move || std::io::copy(&mut from, &mut to));
            }
        }
    });
    url
}

#[test]
fn a_self_signed_certificate_needs_trust_unless_it_is_on_loopback() {
    /// The registry is empty, so this error shows that it has answered.
    const ANSWERED: &str = "there is no image";
    if !are_installed(&["/usr/bin/docker-registry", "/usr/bin/openssl"]) {
        return;
    }
    let (lab, _) = greeting("app");
    shell(
        &lab,
        "for name in server client; do
           openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=$name \
             -addext subjectAltName=DNS:registry.invalid -keyout $name.key -out $name.cert
         done
         openssl x509 -in server.cert -signkey server.key -days -1 -out expired.cert",
    );
    let check = |registry: &Registry, host: &str, trusted: &str, message: &str| {
        let proxy = tunnel_to(registry.1.clone());
        let variables = [("ALL_PROXY", &*proxy), ("NO_PROXY", ""), ("no_proxy", ""), ("SSL_CERT_FILE", trusted)];
        assert_has(&run_from(&lab, host, &variables, 2).err, &[message]);
    };
    let mut tls = json!({ "certificate": lab.path("expired.cert"), "key": lab.path("server.key") });
    check(&Registry::start(&lab, &tls), "registry.invalid", "expired.cert", "is not valid");
    tls["certificate"] = json!(lab.path("server.cert"));
    let registry = Registry::start(&lab, &tls);
    check(&registry, &registry.1, "client.cert", ANSWERED);
    check(&registry, "registry.invalid", "client.cert", "the certificate of registry.invalid is not trusted");
    check(&registry, "registry.invalid", "server.cert", ANSWERED);
    check(&registry, "other.invalid", "server.cert", "the certificate of other.invalid is not valid");
    tls["clientcas"] = json!([lab.path("client.cert")]);
    let registry = Registry::start(&lab, &tls);
    shell(&lab, "install -D server.cert certs.d/registry.invalid/ca.crt");
    check(&registry, "registry.invalid", "client.cert", "if it needs a client certificate");
    shell(&lab, "cp client.cert client.key certs.d/registry.invalid");
    check(&registry, "registry.invalid", "client.cert", ANSWERED);
}
