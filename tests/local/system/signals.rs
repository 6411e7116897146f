//! Termination signals, tested on child processes.
#![cfg(unix)]

use std::io::{BufRead, BufReader, Read};
use std::process::{Child, ChildStdout, Command, Stdio};

use akt::prelude::*;
use akt::system::Phase;
use akt_tests::support::{Wait, one_thread, soon};

/// The environment variable that selects the child's behavior.
const ROLE: &str = "AKT_TEST_SIGNALS";

#[actor]
struct Stubborn;

#[handlers]
impl Stubborn {
    #[on(stop)]
    async fn stop(&mut self) {
        std::future::pending::<()>().await;
    }
}

/// A child process that runs a single test from this binary.
struct Process {
    child: Child,
    output: BufReader<ChildStdout>,
}

impl Process {
    fn start() -> Self {
        let mut child = akt_tests::support::rerun_test()
            .args(["--nocapture", "--test-threads=1"])
            .env(ROLE, "child")
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        let output = BufReader::new(child.stdout.take().unwrap());
        Self { child, output }
    }

    fn send(&self, signal: &str) {
        let kill = format!("kill -{signal} {}", self.child.id());
        let sent = Command::new("sh").args(["-c", &kill]).status().unwrap();
        assert!(sent.success());
    }

    /// Reads output until a line contains `text`.
    fn says(&mut self, text: &str) {
        let mut line = String::new();
        while !line.contains(text) {
            line.clear();
            let read = self.output.read_line(&mut line).unwrap();
            assert_ne!(read, 0, "the process ended before it said `{text}`");
        }
    }

    /// Reads the remaining output and waits for the process to exit.
    fn end(mut self) -> String {
        let mut rest = String::new();
        self.output.read_to_string(&mut rest).unwrap();
        assert!(self.child.wait().unwrap().success(), "{rest}");
        rest
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // The child has already exited unless the test failed.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn is_child() -> bool {
    std::env::var_os(ROLE).is_some()
}

/// Runs a system with a hook and an actor until it shuts down.
fn child(stubborn: bool) {
    one_thread().wait(async {
        let system = ActorSystem::builder("child")
            .shutdown_timeout(std::time::Duration::from_secs(3600))
            .start()
            .unwrap();
        if stubborn {
            system.spawn(Stubborn).await.unwrap();
        }
        let hook = || async { println!("the hook ran") };
        system.on_shutdown(Phase::DRAIN, "say", hook).unwrap();
        let down = system.shutdown_on_signals().unwrap();
        println!("ready");
        let report = down.await;
        println!("killed {}, done {}", report.killed, report.is_clean());
    });
}

#[test]
fn sigterm_and_ctrl_c_shut_a_process_down() {
    if is_child() {
        return child(false);
    }
    for signal in ["TERM", "INT"] {
        let mut process = Process::start();
        process.says("ready");
        process.send(signal);
        process.says("the hook ran");
        assert!(process.end().contains("killed 0, done true"), "{signal}");
    }
}

#[test]
fn a_second_signal_kills_at_once() {
    if is_child() {
        return child(true);
    }
    let mut process = Process::start();
    process.says("ready");
    process.send("TERM");
    process.says("the hook ran");
    process.send("TERM");
    assert!(process.end().contains("killed 1, done false"));
}

#[test]
fn wired_signals_wait_for_a_shutdown_by_other_means() {
    one_thread().wait(async {
        let system = ActorSystem::new("test").unwrap();
        let first = system.shutdown_on_signals();
        let second = system.shutdown_on_signals();
        let report = soon(system.shutdown()).await;
        assert_eq!(soon(first.unwrap()).await, report);
        assert_eq!(soon(second.unwrap()).await, report);
    });
}

#[test]
fn a_runtime_without_io_is_an_error() {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_time()
        .build()
        .unwrap();
    akt_tests::support::quiet_planned_panics();
    runtime.wait(async {
        let system = ActorSystem::new("test").unwrap();
        let error = system.shutdown_on_signals().unwrap_err();
        assert!(error.to_string().contains("enable_all"), "{error}");
        soon(system.shutdown()).await;
    });
}
