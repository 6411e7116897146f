//! Drives headless Chromium through ChromeDriver. Both must be on `PATH`.

use std::io::{BufRead, BufReader};
use std::net::SocketAddr;
use std::process::{Child, Command, Stdio};

use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::{Value, json};

use crate::admin::http::{eventually, send};

/// These keep Chromium off the network.
const FLAGS: &str = "--headless --disable-gpu --disable-quic --no-first-run --disable-background-networking \
    --disable-component-update --disable-sync --no-proxy-server --disable-dev-shm-usage --window-size=1400,900";

pub struct Browser {
    driver: Child,
    address: SocketAddr,
    session: String,
}

impl Browser {
    pub fn start() -> Self {
        // With `--port=0`, ChromeDriver takes a free IPv6 port, and fails if IPv4 has that one in use.
        let [address] = akt_tests::support::free_addresses();
        let driver = Command::new("chromedriver")
            .arg(format!("--port={}", address.port()))
            .stdout(Stdio::piped())
            .spawn();
        let mut driver = driver.expect("run this test through .ci/services");
        let mut lines = BufReader::new(driver.stdout.as_mut().unwrap()).lines();
        let has_started = lines.any(|line| line.unwrap().contains("started successfully"));
        assert!(has_started, "ChromeDriver has exited");
        let mut browser = Self {
            driver,
            address,
            session: String::new(),
        };

        let mut flags: Vec<_> = FLAGS.split_whitespace().collect();
        flags.push("--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1");
        // Chromium refuses to run as root with its sandbox.
        if Command::new("id").arg("-u").output().unwrap().stdout == b"0\n" {
            flags.push("--no-sandbox");
        }
        let options = json!({ "goog:chromeOptions": { "args": flags }, "goog:loggingPrefs": { "browser": "ALL" } });
        let session = browser.post("", json!({ "capabilities": { "alwaysMatch": options } }));
        browser.session = format!("/{}", session.unwrap()["sessionId"].as_str().unwrap());
        browser
    }

    fn post(&self, path: &str, body: Value) -> Result<Value, Value> {
        let request = format!("POST /session{}{path}", self.session);
        let response = send(self.address, &request, &[], &body.to_string()).unwrap();
        let value = response.json()["value"].take();
        if response.status == 200 {
            Ok(value)
        } else {
            Err(value)
        }
    }

    pub fn open(&self, url: &str) {
        self.post("/url", json!({ "url": url })).unwrap();
    }

    pub fn reload(&self) {
        self.post("/refresh", json!({})).unwrap();
    }

    pub fn back(&self) {
        self.post("/back", json!({})).unwrap();
    }

    pub fn eval(&self, expression: &str) -> Value {
        self.post(
            "/execute/sync",
            json!({ "script": format!("return {expression}"), "args": [] }),
        )
        .unwrap()
    }

    /// Waits until the visible text of the matching elements contains `text`.
    #[track_caller]
    pub fn expect(&self, selector: &str, text: &str) {
        let read = format!(
            "[...document.querySelectorAll({selector:?})].map(found => found.innerText).join('\\n')"
        );
        eventually(
            || self.eval(&read),
            |shown| shown.as_str().unwrap().contains(text),
        );
    }

    #[track_caller]
    pub fn click(&self, selector: &str) {
        self.act(selector, "click", json!({}));
    }

    /// Types the text and presses Enter.
    #[track_caller]
    pub fn enter(&self, selector: &str, text: &str) {
        self.act(selector, "clear", json!({}));
        self.act(
            selector,
            "value",
            json!({ "text": format!("{text}\u{e007}") }),
        );
    }

    /// Retries, since the element may not exist yet, or may be replaced by a refresh.
    #[track_caller]
    fn act(&self, selector: &str, action: &str, body: Value) {
        let attempt = || {
            let found = self.post(
                "/element",
                json!({ "using": "css selector", "value": selector }),
            )?;
            let id = found
                .as_object()
                .unwrap()
                .values()
                .next()
                .unwrap()
                .as_str()
                .unwrap();
            self.post(&format!("/element/{id}/{action}"), body.clone())
        };
        eventually(attempt, Result::is_ok).unwrap();
    }

    /// Saves the page as `NAME.png` in the directory `AKT_SCREENSHOTS`, if that is set.
    pub fn screenshot(&self, name: &str) {
        let Ok(directory) = std::env::var("AKT_SCREENSHOTS") else {
            return;
        };
        let request = format!("GET /session{}/screenshot", self.session);
        let response = send(self.address, &request, &[], "").unwrap().json();
        let image = BASE64_STANDARD.decode(response["value"].as_str().unwrap());
        std::fs::write(format!("{directory}/{name}.png"), image.unwrap()).unwrap();
    }

    /// Checks that the page fits a phone's width, and takes screenshots at both widths.
    #[track_caller]
    pub fn expect_fit(&self, name: &str) {
        let emulate = |command: &str, params| {
            let command = json!({ "cmd": format!("Emulation.{command}"), "params": params });
            self.post("/goog/cdp/execute", command).unwrap();
        };
        self.screenshot(name);
        let phone = json!({ "width": 390, "height": 844, "deviceScaleFactor": 1, "mobile": false });
        emulate("setDeviceMetricsOverride", phone);
        eventually(|| self.eval("innerWidth"), |width| *width == 390);
        self.screenshot(&format!("{name}-phone"));
        let width = || self.eval("document.documentElement.scrollWidth");
        eventually(width, |width| width.as_u64() <= Some(390));
        emulate("clearDeviceMetricsOverride", json!({}));
    }

    /// Returns script errors and policy violations, but not failed requests.
    pub fn errors(&self) -> Vec<Value> {
        let log = self.post("/se/log", json!({ "type": "browser" })).unwrap();
        let is_error = |entry: &&Value| entry["level"] == "SEVERE" && entry["source"] != "network";
        log.as_array()
            .unwrap()
            .iter()
            .filter(is_error)
            .cloned()
            .collect()
    }
}

impl Drop for Browser {
    fn drop(&mut self) {
        let _ = send(
            self.address,
            &format!("DELETE /session{}", self.session),
            &[],
            "",
        );
        let _ = self.driver.kill();
        let _ = self.driver.wait();
    }
}
