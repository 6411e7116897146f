//! A process under `#[akt::main]` exits although threads are blocked. Tested on child processes.
#![cfg(unix)]

use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::Duration;

use akt::prelude::*;
use akt::system::{DispatcherConfig, Phase};

/// The environment variable that selects the child's behavior.
const CASE: &str = "AKT_TEST_BLOCKED";
const TIMEOUT: Duration = Duration::from_millis(500);
const WORKERS: usize = 2;

fn block_forever() {
    println!("[blocked]");
    loop {
        std::thread::park();
    }
}

#[actor]
#[derive(Default)]
struct Blocker {
    blocks_on_stop: bool,
}

#[handlers]
impl Blocker {
    #[handler]
    pub fn block(&self) {
        block_forever();
    }

    #[handler(blocking)]
    pub fn block_in_pool(&self) {
        block_forever();
    }

    #[on(stop)]
    fn stop(&mut self) {
        if self.blocks_on_stop {
            block_forever();
        }
    }
}

async fn child(case: &str) {
    let timeout = if case == "second signal" {
        Duration::from_secs(3600)
    } else {
        TIMEOUT
    };
    let system = ActorSystem::builder("child")
        .shutdown_timeout(timeout)
        .dispatcher("own", DispatcherConfig::new(1))
        .start()
        .unwrap();
    let down = system.shutdown_on_signals().unwrap();
    let blocks_on_stop = case == "stop hook";
    let mut spawn = system.spawn(Blocker { blocks_on_stop }).name("culprit");
    if case == "dispatcher" {
        spawn = spawn.dispatcher("own");
    }
    let actor = spawn.await.unwrap();
    match case {
        "stop hook" => {}
        "shutdown hook" => {
            let hook = || async { block_forever() };
            system.on_shutdown(Phase::DRAIN, "block", hook).unwrap();
        }
        "blocking handler" => actor.block_in_pool().tell().unwrap(),
        "blocking task" => drop(tokio::task::spawn_blocking(|| {
            // Nothing is sent, so this outlasts every timeout of the shutdown.
            let (_sender, never) = channel::<()>();
            never.recv_timeout(TIMEOUT * 6).unwrap_err();
            println!("the task finished");
        })),
        _ => actor.block().tell().unwrap(),
    }
    if matches!(case, "all workers" | "second signal") {
        // The parent sends this line once the actor has blocked its worker.
        std::io::stdin().read_line(&mut String::new()).unwrap();
        for _ in 1..WORKERS {
            drop(akt_tests::support::task(async { block_forever() }));
        }
    }
    println!("ready");
    match case {
        "no shutdown" => drop(std::io::stdin().read_line(&mut String::new())),
        "main waits" => std::future::pending().await,
        _ => println!("{}", down.await),
    }
}

#[akt::main]
async fn child_main() {
    child(&std::env::var(CASE).unwrap()).await;
}

struct Process {
    child: Child,
    lines: Receiver<String>,
    output: String,
}

impl Process {
    fn start(case: &str) -> Self {
        let (reader, writer) = std::io::pipe().unwrap();
        let child = Command::new(std::env::current_exe().unwrap())
            .args([
                "--exact",
                "system::blocked_exit::sigterm_ends_a_process_with_a_blocked_actor",
                "--nocapture",
            ])
            .env(CASE, case)
            .env("TOKIO_WORKER_THREADS", WORKERS.to_string())
            .stdin(Stdio::piped())
            .stdout(writer.try_clone().unwrap())
            .stderr(writer)
            .spawn()
            .unwrap();
        let (sender, lines) = channel();
        akt_tests::support::thread(move || {
            for line in BufReader::new(reader).lines() {
                let _ = sender.send(line.unwrap());
            }
        });
        Self {
            child,
            lines,
            output: String::new(),
        }
    }

    /// Returns `false` once the process has closed its output.
    fn read_line(&mut self) -> bool {
        match self.lines.recv_timeout(Duration::from_secs(60)) {
            Ok(line) => self.output += &(line + "\n"),
            Err(RecvTimeoutError::Disconnected) => return false,
            Err(RecvTimeoutError::Timeout) => panic!("the process hangs:\n{}", self.output),
        }
        true
    }

    fn wait_for(&mut self, text: &str, count: usize) {
        while self.output.matches(text).count() < count {
            assert!(self.read_line(), "no `{text}` in:\n{}", self.output);
        }
    }

    /// Lets the child continue, by closing its input.
    fn proceed(&mut self) {
        self.child.stdin = None;
    }

    fn signal(&self, signal: &str) {
        let kill = format!("kill -{signal} {}", self.child.id());
        assert!(
            Command::new("sh")
                .args(["-c", &kill])
                .status()
                .unwrap()
                .success()
        );
    }

    /// Checks the exit status, and that the output has `text`.
    fn exits(&mut self, status: i32, text: &str) {
        while self.read_line() {}
        let code = self.child.wait().unwrap().code();
        assert!(
            code == Some(status) && self.output.contains(text),
            "{code:?}\n{}",
            self.output
        );
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // The child has already exited unless the test failed.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

const NAMES_IT: &str = "actors still running: /user/culprit";

/// Starts a child, and waits until it is ready and has blocked this many threads.
fn blocked(case: &str, threads: usize) -> Process {
    let mut process = Process::start(case);
    process.wait_for("[blocked]", threads.min(1));
    process.proceed();
    process.wait_for("[blocked]", threads);
    process.wait_for("ready", 1);
    process
}

#[test]
fn sigterm_ends_a_process_with_a_blocked_actor() {
    // Every child process runs this test.
    if std::env::var_os(CASE).is_some() {
        return child_main();
    }
    for (case, threads) in [
        ("handler", 1),
        ("blocking handler", 1),
        ("stop hook", 0),
        ("all workers", WORKERS),
    ] {
        let mut process = blocked(case, threads);
        process.signal("TERM");
        process.exits(0, NAMES_IT);
    }
}

#[test]
fn sigterm_ends_a_process_with_a_blocked_dispatcher() {
    let mut process = blocked("dispatcher", 1);
    process.signal("TERM");
    process.exits(0, "not stopped in time: /user/culprit");
}

#[test]
fn sigterm_ends_a_process_with_a_blocked_shutdown_hook() {
    let mut process = blocked("shutdown hook", 0);
    process.signal("TERM");
    process.exits(0, "a shutdown hook or a task has not returned");
}

#[test]
fn second_signal_works_while_all_workers_are_blocked() {
    let mut process = blocked("second signal", WORKERS);
    process.signal("TERM");
    process.signal("INT");
    process.exits(0, NAMES_IT);
}

#[test]
fn process_exits_with_an_error_if_main_does_not_return() {
    let mut process = blocked("main waits", 1);
    process.signal("TERM");
    process.exits(1, NAMES_IT);
}

#[test]
fn main_that_returns_without_a_shutdown_does_not_wait_forever() {
    blocked("no shutdown", 1).exits(0, NAMES_IT);
}

#[test]
fn blocking_task_may_finish_after_a_clean_shutdown() {
    let mut process = blocked("blocking task", 0);
    process.signal("TERM");
    process.exits(0, "the task finished");
}
