//! Actors, metric lookups and child processes for the tests.

use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;
use std::{env, thread};

use akt::grain::{Finished, Task, TaskContext};
use akt::prelude::*;
use akt::telemetry::{Metrics, Value};
use akt_tests::support::Latch;

pub const DEADLINE: Duration = Duration::from_secs(60);

#[actor(remote, name = "Desk")]
#[derive(Default)]
pub struct Desk(pub Latch);

#[handlers]
impl Desk {
    #[handler]
    pub fn work(&mut self) {}

    #[handler]
    pub async fn wait(&mut self) {
        self.0.wait().await;
    }

    #[handler]
    pub async fn nap(&mut self, millis: u64) {
        tokio::time::sleep(Duration::from_millis(millis)).await;
    }

    #[handler(blocking)]
    pub fn block(&mut self) {}

    #[handler]
    pub fn crash(&mut self) {
        panic!("planned");
    }

    #[handler]
    pub fn hire(&mut self, count: u32, ctx: &mut Ctx<Self>) {
        for _ in 0..count {
            ctx.spawn(Desk::default()).start().unwrap();
        }
    }

    #[handler]
    pub fn file(&mut self, #[traced] text: String, secret: String) -> u64 {
        (text.len() + secret.len()) as u64
    }

    /// Passes a message on to itself after an await.
    #[handler]
    pub async fn relay(&mut self, ctx: &mut Ctx<Self>) {
        tokio::task::yield_now().await;
        ctx.this().work().tell().unwrap();
    }

    #[handler]
    pub fn repeat(&mut self, ctx: &mut Ctx<Self>) {
        let interval = Duration::from_millis(1);
        ctx.timer("repeat").every(interval, |me| me.wait());
    }
}

#[grain(key = u64, name = "Order", durable(changes))]
#[derive(Default)]
pub struct Order {
    total: u64,
}

#[handlers]
impl Order {
    #[handler]
    pub fn add(&mut self) -> u64 {
        self.total += 1;
        self.total
    }

    #[handler]
    pub async fn pay(
        &mut self,
        #[traced] cents: u64,
        #[traced]
        #[redact]
        card: String,
        desk: DeskRef,
    ) {
        tokio::task::yield_now().await;
        self.total += cents;
        desk.file("receipt".into(), card).tell().unwrap();
    }

    #[handler]
    pub fn invoice(&mut self, ctx: &mut Ctx<Self>) {
        ctx.start_task("private-task", Invoice);
    }
}

#[message]
pub struct Invoice;

impl Task for Invoice {
    type Owner = Order;
    const NAME: &'static str = "Invoice";

    async fn run(self, task: TaskContext<Self>) -> Finished<Self> {
        task.finish(|order| order.add())
    }
}

/// Returns the value of the series with these label values.
pub fn value(metrics: &Metrics, name: &str, labels: &[&str]) -> Option<Value> {
    let mut families = metrics.collect().into_iter();
    let family = families.find(|family| family.name == name).expect(name);
    let mut samples = family.samples.into_iter();
    let sample = samples.find(|sample| sample.labels.iter().map(|(_, value)| value).eq(labels));
    Some(sample?.value)
}

/// Returns a counter, a gauge, or the count of a histogram.
pub fn number(metrics: &Metrics, name: &str, labels: &[&str]) -> Option<u64> {
    Some(match value(metrics, name, labels)? {
        Value::Number(number) => number as u64,
        Value::Histogram { count, .. } => count,
    })
}

/// Returns this process's role, if it was started by [`Process::start`].
pub fn role() -> Option<String> {
    env::var("TEST_ROLE").ok()
}

/// The current test, running again in a child process. Dropping it kills the process.
pub struct Process {
    child: Child,
    lines: Receiver<String>,
}

impl Process {
    /// Starts a process that exports only to `collector`.
    pub fn start(role: &str, collector: &str, variables: &[(&str, &str)]) -> Self {
        let mut child = Self::command(role, collector)
            .envs(variables.iter().copied())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let output = BufReader::new(child.stdout.take().unwrap());
        let (sender, lines) = channel();
        thread::spawn(move || {
            let mut lines = output.lines().map_while(Result::ok);
            lines.try_for_each(|line| sender.send(line))
        });
        Self { child, lines }
    }

    /// Returns a command that runs the current test in this role.
    pub fn command(role: &str, collector: &str) -> Command {
        let mut command = Command::new(env::current_exe().unwrap());
        command
            .args(["--exact", thread::current().name().unwrap(), "--nocapture"])
            .env_clear()
            .env("TEST_ROLE", role)
            .env("OTEL_EXPORTER_OTLP_ENDPOINT", collector);
        command
    }

    /// Waits for a line that contains `marker`, and returns the rest of it.
    pub fn expect(&self, marker: &str) -> String {
        loop {
            let line = self.lines.recv_timeout(DEADLINE).expect(marker);
            if let Some((_, rest)) = line.split_once(marker) {
                return rest.trim().to_owned();
            }
        }
    }

    /// Closes the standard input, and waits for the test to pass.
    pub fn finish(mut self) {
        drop(self.child.stdin.take());
        self.expect("test result: ok");
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Waits in a child process until its parent calls [`Process::finish`].
pub async fn finish_requested() {
    let read = || std::io::stdin().lines().count();
    tokio::task::spawn_blocking(read).await.unwrap();
}

/// Sends a GET request, and returns the whole response.
pub fn get(addr: &str, path: &str) -> std::io::Result<String> {
    let mut stream = std::net::TcpStream::connect(addr)?;
    stream.set_read_timeout(Some(DEADLINE))?;
    let request = format!("GET {path} HTTP/1.0\r\nHost: {addr}\r\n\r\n");
    std::io::Write::write_all(&mut stream, request.as_bytes())?;
    std::io::read_to_string(stream)
}

/// Serves `router` on a loopback port, and returns its address.
pub async fn serve(router: axum::Router) -> String {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let addr = listener.local_addr().unwrap().to_string();
    tokio::spawn(async { axum::serve(listener, router).await });
    addr
}
