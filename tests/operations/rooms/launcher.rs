//! The README's command, with the scripted responder.

use std::io::{BufRead, BufReader};
use std::net::SocketAddr;
use std::process::{Child, Stdio};
use std::sync::mpsc::{self, Receiver};
use std::time::Duration;

use crate::admin::http::{eventually, send};
use crate::rooms::JSON;
use crate::rooms::cluster::{program, send_sigterm};
use crate::rooms::user::User;

struct Launcher {
    process: Child,
    lines: Receiver<String>,
}

impl Launcher {
    fn start(options: &[&str]) -> Self {
        let mut command = program();
        command.args(["--listen", "127.0.0.1:0"]).args(options);
        let (sender, lines) = mpsc::channel();
        let mut launcher = Self {
            process: command.stdout(Stdio::piped()).spawn().unwrap(),
            lines,
        };
        let output = BufReader::new(launcher.process.stdout.take().unwrap());
        std::thread::spawn(move || {
            output
                .lines()
                .try_for_each(|line| sender.send(line.unwrap()))
        });
        launcher
    }

    /// Waits for a line with this start, and returns the rest of it.
    fn expect(&self, start: &str) -> String {
        loop {
            let line = self.lines.recv_timeout(Duration::from_secs(90)).unwrap();
            if let Some(rest) = line.strip_prefix(start) {
                return rest.to_owned();
            }
        }
    }

    fn address(&self) -> SocketAddr {
        self.expect("Open http://").parse().unwrap()
    }
}

impl Drop for Launcher {
    fn drop(&mut self) {
        // SIGKILL would leave its nodes running.
        send_sigterm(&self.process);
        drop(self.process.wait());
    }
}

/// With `AKT_SCREENSHOTS`, this takes the README's screenshot.
#[test]
#[ignore = "needs .ci/services"]
fn first_visit() {
    let launcher = Launcher::start(&[]);
    let address = launcher.address();
    let ada = User::sign_in(address, "ada");
    for name in ["releases", "support"] {
        ada.browser.enter("#new-room", name);
        ada.browser.expect("#title", name);
    }
    ada.browser.enter("#new-room", "Support");
    ada.browser.expect("#notice", "Another room has this name");
    ada.browser.click("#rooms a");
    ada.browser.expect("#title", "general");

    let bob = User::sign_in(address, "bob");
    ada.browser.expect("li.online", "bob");
    let conversation = [
        "This room is a durable grain on one of three nodes.",
        "Are we connected to the same node?",
        "It doesn't matter. Every node can serve the room's live view.",
        "And if a node dies while I'm posting?",
        "The page reconnects and retries, and the post appears once.",
    ];
    for (user, text) in [&ada, &bob].into_iter().cycle().zip(conversation) {
        user.post(text);
        ada.browser.expect("#posts", text);
    }
    bob.ask("What happens to an answer when its node is killed?");
    ada.browser.expect(".assistant", "charged only once");
    ada.browser.expect("#connection", "Live");
    ada.browser.screenshot("rooms");
    ada.browser.expect("#posts strong", "Scripted responder");
    bob.browser.expect("#credits", "19 credits");

    let headers = ["Authorization: Bearer bob", JSON];
    let status = |request, body| send(address, request, &headers, body).unwrap().status;
    assert_eq!(status("POST /api/Wallet/ada/credits", "{}"), 403);
    assert_eq!(
        status("POST /api/Room/general/remove", r#"{"member":"ada"}"#),
        403
    );
    assert_eq!(
        status("POST /api/Room/general/post", r#"{"text":" "}"#),
        400
    );
    assert_eq!(status("POST /api/Room/missing/join", "{}"), 404);
    let ask = |headers: &[&str]| send(address, "POST /api/rooms/general/ask", headers, r#""why?""#);
    assert_eq!(ask(&[JSON]).unwrap().status, 401);
    let long_key = format!("Idempotency-Key: {}", "k".repeat(300));
    let headers = ["Authorization: Bearer bob", JSON, long_key.as_str()];
    assert_eq!(ask(&headers).unwrap().status, 400);

    drop(bob);
    ada.browser.expect("li.offline", "bob");
    ada.expect_no_errors();
}

#[test]
#[ignore = "needs .ci/services"]
fn credits_run_out() {
    let launcher = Launcher::start(&[]);
    let address = launcher.address();
    let post = |path: &str, key: u32, body: &str| {
        let key = format!("Idempotency-Key: {key}");
        let headers = ["Authorization: Bearer ada", JSON, key.as_str()];
        let attempt = || send(address, &format!("POST {path}"), &headers, body).unwrap();
        eventually(attempt, |response| response.status < 503).status
    };
    assert_eq!(post("/api/Room/a/create", 0, r#"{"name":"a"}"#), 204);
    for question in 0..20 {
        // A room answers one question at a time.
        let create = format!("/api/Room/r{question}/create");
        let name = format!(r#"{{"name":"r{question}"}}"#);
        assert_eq!(post(&create, 0, &name), 204);
        let ask = format!("/api/rooms/r{question}/ask");
        // The repeat is free.
        for _ in 0..2 {
            assert_eq!(post(&ask, question, r#""why?""#), 204);
        }
    }
    // The first refusal must not leave the assistant busy, which would be a 409.
    for question in 20..22 {
        assert_eq!(post("/api/rooms/a/ask", question, r#""why?""#), 402);
    }
}

#[test]
#[ignore = "needs .ci/services"]
fn chaos_option() {
    let launcher = Launcher::start(&["--chaos"]);
    let ada = User::sign_in(launcher.address(), "ada");
    let mut posts = Vec::new();
    for event in ["Killed node 1", "Restarted node 1", "Killed node 2"] {
        launcher.expect(event);
        ada.post(event);
        posts.push(event.to_owned());
        ada.expect_posts(&posts);
    }
    ada.expect_no_errors();
}
