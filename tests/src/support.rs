//! Utilities for local tests: timeouts, runtimes, latches, gates, logs and intentional panics.

use std::future::{Future, IntoFuture};
use std::net::{SocketAddr, TcpListener, UdpSocket};
use std::process::Command;
use std::sync::atomic::{AtomicU16, Ordering};
use std::sync::{Arc, Mutex, Once};
use std::time::Duration;

use akt::prelude::*;
use futures_util::FutureExt;
use futures_util::future::LocalBoxFuture;
use tokio::runtime::{Builder, Handle, Runtime, RuntimeFlavor};
use tokio::sync::Semaphore;

use crate::erased::DEADLINE;
pub use crate::erased::{Wait, soon};

/// Returns a command that runs the current test again, alone in a new process.
pub fn rerun_test() -> Command {
    const IS_RERUN: &str = "AKT_TEST_IS_RERUN";
    // A test that does not recognize its child's role would start processes until memory runs out.
    assert!(
        std::env::var_os(IS_RERUN).is_none(),
        "a rerun of a test started another one"
    );
    let mut command = Command::new(std::env::current_exe().expect("the test binary"));
    // The test harness names each thread after its test.
    let thread = std::thread::current();
    command.args(["--exact", thread.name().expect("a test's thread")]);
    command.env(IS_RERUN, "1");
    command
}

/// Returns the folder in which cargo puts the programs of this build, such as `target/debug`.
pub fn programs_folder() -> std::path::PathBuf {
    // A test is in `build/PACKAGE/HASH/out` below it.
    let test = std::env::current_exe().expect("the test binary");
    test.ancestors().nth(5).expect("cargo's layout").to_owned()
}

/// Returns unused addresses in ascending order, for a test that must know them before it binds them.
/// They differ only in their ports, because macOS has no other loopback address than 127.0.0.1.
pub fn free_addresses<const N: usize>() -> [SocketAddr; N] {
    static TRIED: AtomicU16 = AtomicU16::new(0);
    // The ports are below those of the harness, and below those that the system assigns.
    let first = 10_000 + (std::process::id() % 500) as u16 * 20;
    std::array::from_fn(|_| {
        loop {
            let port = first + TRIED.fetch_add(1, Ordering::Relaxed);
            let address = SocketAddr::from(([127, 0, 0, 1], port));
            if TcpListener::bind(address).is_ok() && UdpSocket::bind(address).is_ok() {
                break address;
            }
        }
    })
}

/// A runtime with one thread.
pub fn one_thread() -> Runtime {
    let runtime = Builder::new_current_thread().enable_all().build();
    runtime.expect("a runtime")
}

/// A single-threaded runtime whose clock advances when it is idle. It does not wait for other
/// threads, so tests that spawn threads must not use it.
pub fn virtual_time() -> Runtime {
    Builder::new_current_thread()
        .enable_all()
        .start_paused(true)
        .build()
        .expect("a runtime")
}

/// A runtime with `threads` worker threads.
pub fn threads(threads: usize) -> Runtime {
    Builder::new_multi_thread()
        .worker_threads(threads)
        .enable_all()
        .build()
        .expect("a runtime")
}

/// Runs a future on a separate runtime on the current thread.
pub fn outside<F: IntoFuture>(future: F) -> F::Output {
    one_thread().wait(soon(future))
}

/// Runs a test on each kind of runtime, with a new system each time.
pub fn on_every_runtime<F: Future<Output = ()>>(test: impl Fn(ActorSystem) -> F) {
    run_on_every_runtime(&|system| Box::pin(test(system)));
}

fn run_on_every_runtime<'a>(test: &dyn Fn(ActorSystem) -> LocalBoxFuture<'a, ()>) {
    quiet_planned_panics();
    for runtime in [one_thread(), threads(1), threads(3)] {
        runtime.wait(async {
            let system = ActorSystem::new("test").expect("a system");
            soon(test(system.clone())).await;
            let report = soon(system.shutdown()).await;
            assert_eq!(report.stuck, 0, "an actor did not react to the kill");
        });
    }
}

/// Runs a test on a runtime with one thread and virtual time.
pub fn in_virtual_time<F: Future<Output = ()>>(test: impl FnOnce(ActorSystem) -> F) {
    run_in_virtual_time(Box::new(|system| Box::pin(test(system))));
}

fn run_in_virtual_time<'a>(test: Box<dyn FnOnce(ActorSystem) -> LocalBoxFuture<'a, ()> + 'a>) {
    quiet_planned_panics();
    virtual_time().wait(async {
        let system = ActorSystem::new("test").expect("a system");
        soon(test(system.clone())).await;
        soon(system.shutdown()).await;
    });
}

/// Starts a tokio task that is joined by awaiting it.
#[allow(clippy::disallowed_methods, reason = "tests start tasks of their own")]
pub fn task<T: Send + 'static>(
    future: impl Future<Output = T> + Send + 'static,
) -> impl Future<Output = T> {
    // Tasks with the same output then share tokio's code.
    let task = tokio::spawn(future.boxed());
    async move { task.await.expect("the task does not panic") }
}

/// Starts a thread outside every runtime.
#[allow(
    clippy::disallowed_methods,
    reason = "tests start threads of their own"
)]
pub fn thread<T: Send + 'static>(
    body: impl FnOnce() -> T + Send + 'static,
) -> std::thread::JoinHandle<T> {
    std::thread::spawn(body)
}

/// Waits until `condition` holds, without advancing virtual time.
pub async fn until(what: &str, condition: impl Fn() -> bool) {
    let wait = RealTimeWait::start(what);
    while !condition() {
        wait.pause().await;
    }
}

struct RealTimeWait<'a> {
    what: &'a str,
    start: std::time::Instant,
    can_block: bool,
}

impl<'a> RealTimeWait<'a> {
    fn start(what: &'a str) -> Self {
        // Outside its tasks, a multi-threaded runtime does not need this thread, so a long wait need not spin.
        let can_block = tokio::task::try_id().is_none()
            && Handle::try_current()
                .is_ok_and(|runtime| runtime.runtime_flavor() == RuntimeFlavor::MultiThread);
        Self {
            what,
            start: std::time::Instant::now(),
            can_block,
        }
    }

    async fn pause(&self) {
        const PAUSE: Duration = Duration::from_millis(5);
        let elapsed = self.start.elapsed();
        assert!(elapsed < DEADLINE, "still not so: {}", self.what);
        if self.can_block && elapsed > PAUSE {
            std::thread::park_timeout(PAUSE);
        }
        tokio::task::yield_now().await;
    }
}

/// Checks `condition` every 20 ms until it holds. Unlike [`until`], this lets virtual time advance.
pub async fn eventually(what: &str, mut condition: impl AsyncFnMut() -> bool) {
    let mut ticks = tokio::time::interval(Duration::from_millis(20));
    let wait = async {
        while !condition().await {
            ticks.tick().await;
        }
    };
    let held = tokio::time::timeout(DEADLINE, wait).await;
    assert!(held.is_ok(), "timed out waiting for {what}");
}

/// Runs all ready work without advancing virtual time.
pub async fn settle() {
    for _ in 0..200 {
        tokio::task::yield_now().await;
    }
}

/// Advances virtual time by `duration`.
pub async fn pass(duration: Duration) {
    tokio::time::advance(duration).await;
    settle().await;
}

/// A latch that handlers wait on and the test opens.
#[derive(Clone, Default)]
pub struct Latch(Arc<Inner>);

struct Inner {
    passes: Semaphore,
    waiting: Semaphore,
}

impl Default for Inner {
    fn default() -> Self {
        Self {
            passes: Semaphore::new(0),
            waiting: Semaphore::new(0),
        }
    }
}

impl Latch {
    /// Waits for one permit. Yields once before signaling `reached`, so the handler has already
    /// suspended when the test continues.
    pub async fn wait(&self) {
        tokio::task::yield_now().await;
        self.0.waiting.add_permits(1);
        let pass = self.0.passes.acquire().await.expect("never closed");
        pass.forget();
    }

    /// Lets `count` waiters pass, now or later.
    pub fn open(&self, count: usize) {
        self.0.passes.add_permits(count);
    }

    /// Waits for a waiter to arrive. Completes once per waiter.
    pub async fn reached(&self) {
        let one = soon(self.0.waiting.acquire()).await.expect("never closed");
        one.forget();
    }
}

/// Replies when its latch opens.
#[actor]
pub struct Gate {
    latch: Latch,
}

#[handlers]
impl Gate {
    #[handler]
    pub async fn enter(&mut self, number: u32) -> u32 {
        self.latch.wait().await;
        number * 10
    }
}

/// Spawns an actor that replies when `latch` opens.
pub async fn gate(system: &ActorSystem, latch: &Latch) -> GateRef {
    let latch = latch.clone();
    system.spawn(Gate { latch }).await.expect("a gate")
}

/// An ordered log of events.
#[derive(Clone, Default)]
pub struct Log(Arc<Mutex<Vec<String>>>);

impl Log {
    pub fn add(&self, entry: impl Into<String>) {
        self.0.lock().expect("no panic inside").push(entry.into());
    }

    pub fn all(&self) -> Vec<String> {
        self.0.lock().expect("no panic inside").clone()
    }

    pub fn position(&self, entry: &str) -> usize {
        let found = self.all().iter().position(|known| known == entry);
        found.unwrap_or_else(|| panic!("`{entry}` is not in {:?}", self.all()))
    }

    pub fn count(&self, entry: &str) -> usize {
        self.all().iter().filter(|known| *known == entry).count()
    }
}

/// Adds an entry to a log when it is dropped.
pub struct OnDrop(pub Log, pub &'static str);

impl Drop for OnDrop {
    fn drop(&mut self) {
        self.0.add(self.1);
    }
}

/// Panics when it is dropped, unless that would abort.
pub struct Bomb;

impl Drop for Bomb {
    fn drop(&mut self) {
        if !std::thread::panicking() {
            panic!("planned: dropped a bomb");
        }
    }
}

/// A panic payload that panics on drop with another such payload.
pub struct Chain(pub u32);

impl Drop for Chain {
    fn drop(&mut self) {
        if self.0 > 0 && !std::thread::panicking() {
            std::panic::panic_any(Self(self.0 - 1));
        }
    }
}

/// Suppresses the output of intentional panics.
pub fn quiet_planned_panics() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        let usual = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |info| {
            let payload = info.payload();
            let text = payload
                .downcast_ref::<&'static str>()
                .copied()
                .or_else(|| payload.downcast_ref::<String>().map(String::as_str));
            if payload.is::<Chain>() || text.is_some_and(|text| text.starts_with("planned")) {
                return;
            }
            usual(info);
        }));
    });
}

/// A seeded random number generator for reproducible tests.
pub struct Seeded(u64);

impl Seeded {
    /// Uses `AKT_SEED` or a new seed, and prints it so that it appears in the output of a failed
    /// test.
    pub fn new() -> Self {
        use std::hash::{BuildHasher, Hasher, RandomState};
        let seed = std::env::var("AKT_SEED")
            .ok()
            .and_then(|seed| seed.parse().ok())
            .unwrap_or_else(|| RandomState::new().build_hasher().finish());
        println!("AKT_SEED={seed}");
        Self(seed)
    }

    /// A generator whose sequence depends on `seed` alone.
    pub fn from(seed: u64) -> Self {
        Self(seed)
    }

    pub fn below(&mut self, bound: u64) -> u64 {
        self.0 = self
            .0
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) % bound
    }
}

/// Collects the warnings and errors that this thread logs while it exists.
pub struct Warnings {
    text: SharedText,
    _guard: tracing::dispatcher::DefaultGuard,
    /// While only one subscriber exists, a thread without it can disable a call site for all.
    _second: tracing::Dispatch,
}

impl Warnings {
    pub fn capture() -> Self {
        Self::capture_from(tracing::Level::WARN)
    }

    /// Collects the lines of `level`, and more severe ones.
    pub fn capture_from(level: tracing::Level) -> Self {
        let text = SharedText::default();
        let [second, subscriber] = [(); 2].map(|()| {
            let writer = text.clone();
            tracing_subscriber::fmt()
                .with_ansi(false)
                .with_max_level(level)
                .with_writer(move || writer.clone())
                .into()
        });
        Self {
            text,
            _guard: tracing::dispatcher::set_default(&subscriber),
            _second: second,
        }
    }

    /// Returns what was logged since the last call.
    pub fn take(&self) -> String {
        std::mem::take(&mut self.text.0.lock().expect("no panic inside"))
    }
}

#[derive(Clone, Default)]
struct SharedText(Arc<Mutex<String>>);

impl std::io::Write for SharedText {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        *self.0.lock().expect("no panic inside") += &String::from_utf8_lossy(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}
