//! A headless browser, controlled over WebDriver's HTTP interface by chromedriver. Without one, tests are skipped.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::require::require;

/// How long a page may take to become ready, on the slowest machine.
const TIMEOUT: Duration = Duration::from_secs(120);

/// Size of the window in pixels.
pub(crate) const WINDOW_SIZE: [u32; 2] = [1400, 1000];

/// A browser with one page.
pub(crate) struct Browser {
    driver: Child,
    session: String,
    agent: ureq::Agent,
    _profile: TempDir,
}

impl Browser {
    /// Starts a browser. Returns `None` if chromium or chromedriver is not installed.
    pub(crate) fn start() -> Option<Self> {
        if !require("chromium") || !require("chromedriver") {
            return None;
        }
        let mut driver =
            Command::new("chromedriver").arg("--port=0").stdin(Stdio::null()).stdout(Stdio::piped()).spawn().unwrap();
        let mut lines = BufReader::new(driver.stdout.take().unwrap()).lines().map_while(Result::ok);
        let started = lines.find_map(|line| Some(line.split_once("successfully on port ")?.1.to_owned()));
        let port = started.unwrap().trim_end_matches('.').to_owned();
        // Its output must be read, because otherwise it blocks when the pipe is full.
        thread::spawn(move || lines.for_each(drop));
        let agent = ureq::Agent::config_builder().http_status_as_error(false).timeout_global(Some(TIMEOUT)).build();
        let profile = TempDir::new().unwrap();
        let mut browser = Self {
            driver,
            session: format!("http://127.0.0.1:{port}/session"),
            agent: agent.into(),
            _profile: profile,
        };
        let args = [
            "--headless".to_owned(),
            "--no-sandbox".to_owned(),
            "--disable-gpu".to_owned(),
            "--disable-dev-shm-usage".to_owned(),
            "--disable-background-networking".to_owned(),
            "--disable-component-update".to_owned(),
            "--no-first-run".to_owned(),
            "--hide-scrollbars".to_owned(),
            format!("--window-size={},{}", WINDOW_SIZE[0], WINDOW_SIZE[1]),
            format!("--user-data-dir={}", browser._profile.path().display()),
        ];
        let options = json!({ "args": args });
        let wanted = json!({ "goog:chromeOptions": options, "goog:loggingPrefs": { "browser": "ALL" } });
        let made = browser.post("", &json!({ "capabilities": { "alwaysMatch": wanted } }));
        let id = made["sessionId"].as_str().unwrap_or_else(|| panic!("no session: {made}")).to_owned();
        browser.session = format!("{}/{id}", browser.session);
        Some(browser)
    }

    fn post(&self, command: &str, body: &Value) -> Value {
        let url = format!("{}{command}", self.session);
        let sent = self.agent.post(&url).header("content-type", "application/json").send(body.to_string());
        Self::value(sent.unwrap().body_mut().with_config().limit(256 << 20).read_to_string().unwrap())
    }

    fn get(&self, command: &str) -> Value {
        let got = self.agent.get(format!("{}{command}", self.session)).call();
        Self::value(got.unwrap().body_mut().with_config().limit(256 << 20).read_to_string().unwrap())
    }

    fn value(text: String) -> Value {
        let mut answer: Value = serde_json::from_str(&text).unwrap_or_else(|error| panic!("{error}: {text}"));
        let value = answer["value"].take();
        assert!(value.get("error").is_none(), "{value}");
        value
    }

    /// Opens a file at a fragment and waits until the page is ready. Returns how long that took.
    pub(crate) fn open(&self, file: &Path, fragment: &str) -> Duration {
        self.visit(&format!("file://{}{fragment}", file.display()))
    }

    /// The same for an address.
    pub(crate) fn visit(&self, address: &str) -> Duration {
        // Otherwise the browser would not reload a page if only the fragment differs.
        self.post("/url", &json!({ "url": "about:blank" }));
        let start = Instant::now();
        self.post("/url", &json!({ "url": address }));
        self.wait("return document.documentElement.dataset.ready === 'true'");
        start.elapsed()
    }

    /// Opens a file that has no script, and waits until it is loaded.
    pub(crate) fn open_without_script(&self, file: &Path) {
        self.post("/url", &json!({ "url": format!("file://{}", file.display()) }));
        self.wait("return document.readyState === 'complete'");
    }

    /// Gives the window this width in pixels.
    pub(crate) fn resize(&self, width: u32) {
        self.post("/window/rect", &json!({ "width": width, "height": WINDOW_SIZE[1] }));
    }

    /// Gives the page this width in pixels, which may be less than a window can have.
    pub(crate) fn emulate_width(&self, width: u32) {
        let params = json!({ "width": width, "height": WINDOW_SIZE[1], "deviceScaleFactor": 1, "mobile": false });
        self.post("/goog/cdp/execute", &json!({ "cmd": "Emulation.setDeviceMetricsOverride", "params": params }));
        self.wait(&format!("return innerWidth === {width}"));
    }

    /// Makes the user prefer `light` or `dark` pages.
    pub(crate) fn emulate_scheme(&self, scheme: &str) {
        let params = json!({ "features": [{ "name": "prefers-color-scheme", "value": scheme }] });
        self.post("/goog/cdp/execute", &json!({ "cmd": "Emulation.setEmulatedMedia", "params": params }));
        self.wait(&format!("return matchMedia('(prefers-color-scheme: {scheme})').matches"));
    }

    /// Runs a script and returns its result.
    pub(crate) fn script(&self, script: &str) -> Value {
        self.post("/execute/sync", &json!({ "script": script, "args": [] }))
    }

    /// Waits until a script returns true.
    pub(crate) fn wait(&self, script: &str) {
        let start = Instant::now();
        while self.script(script) != true {
            assert!(start.elapsed() < TIMEOUT, "{script} is still not true; console: {:?}", self.console_errors());
            thread::sleep(Duration::from_millis(20));
        }
    }

    /// Returns all visible text of the page.
    pub(crate) fn text(&self) -> String {
        self.script("return document.body.innerText").as_str().unwrap().to_owned()
    }

    /// Returns the text of an element.
    pub(crate) fn text_of(&self, id: &str) -> String {
        self.script(&format!("return document.getElementById('{id}').textContent")).as_str().unwrap().to_owned()
    }

    /// Returns the warnings and errors on the console since the last call.
    pub(crate) fn console_errors(&self) -> Vec<String> {
        let log = self.post("/se/log", &json!({ "type": "browser" }));
        let bad = log.as_array().unwrap().iter().filter(|entry| entry["level"] != "INFO" && entry["level"] != "DEBUG");
        bad.map(|entry| entry["message"].as_str().unwrap_or_default().to_owned()).collect()
    }

    /// Presses and releases keys, one after the other.
    pub(crate) fn press(&self, keys: &str) {
        let up_and_down = keys
            .chars()
            .flat_map(|key| ["keyDown", "keyUp"].map(|what| json!({ "type": what, "value": key.to_string() })));
        let keys = json!({ "type": "key", "id": "keys", "actions": up_and_down.collect::<Vec<Value>>() });
        self.post("/actions", &json!({ "actions": [keys] }));
    }

    /// Clicks on a point of an element, relative to its upper left corner.
    pub(crate) fn click(&self, id: &str, [x, y]: [f64; 2]) {
        let [left, top] = self.corner(id);
        let (x, y) = ((left + x) as i64, (top + y) as i64);
        let actions = json!([
            { "type": "pointerMove", "duration": 0, "x": x, "y": y },
            { "type": "pointerDown", "button": 0 },
            { "type": "pointerUp", "button": 0 },
        ]);
        self.post("/actions", &json!({ "actions": [{ "type": "pointer", "id": "mouse", "actions": actions }] }));
    }

    /// Goes one step back in the browser's history.
    pub(crate) fn back(&self) {
        self.post("/back", &json!({}));
    }

    /// Turns the mouse wheel on a point of an element.
    pub(crate) fn wheel(&self, id: &str, [x, y]: [f64; 2], by: i32) {
        let [left, top] = self.corner(id);
        let (x, y) = ((left + x) as i64, (top + y) as i64);
        let actions = json!([{ "type": "scroll", "x": x, "y": y, "deltaX": 0, "deltaY": by, "duration": 0 }]);
        self.post("/actions", &json!({ "actions": [{ "type": "wheel", "id": "wheel", "actions": actions }] }));
    }

    fn corner(&self, id: &str) -> [f64; 2] {
        let script =
            format!("const box = document.getElementById('{id}').getBoundingClientRect(); return [box.x, box.y]");
        let corner = self.script(&script);
        [0, 1].map(|n: usize| corner[n].as_f64().unwrap())
    }

    /// Returns a screenshot of the visible part of the page, as PNG.
    pub(crate) fn screenshot(&self) -> Vec<u8> {
        STANDARD.decode(self.get("/screenshot").as_str().unwrap()).unwrap()
    }
}

impl Drop for Browser {
    fn drop(&mut self) {
        let _ = self.agent.delete(&self.session).call();
        let _ = self.driver.kill();
        let _ = self.driver.wait();
    }
}

/// Returns the number of colours in a picture, and the share of its pixels that have the most frequent one.
pub(crate) fn colours(picture: &[u8]) -> (usize, f64) {
    let mut reader = png::Decoder::new(std::io::Cursor::new(picture)).read_info().unwrap();
    let mut pixels = vec![0; reader.output_buffer_size().unwrap()];
    let frame = reader.next_frame(&mut pixels).unwrap();
    let bytes = frame.color_type.samples();
    let mut counts = std::collections::BTreeMap::<&[u8], usize>::new();
    for pixel in pixels.chunks_exact(bytes) {
        *counts.entry(pixel).or_default() += 1;
    }
    let most = counts.values().max().copied().unwrap_or_default();
    (counts.len(), most as f64 / (pixels.len() / bytes) as f64)
}
