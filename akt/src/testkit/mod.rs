//! Utilities for testing actors. Enable the `testkit` feature in `[dev-dependencies]`.
//!
//! A test is an ordinary `#[test]` with an async body. It gets its own actor system and runtime,
//! with virtual time: a one-hour timer fires as soon as all tasks are idle.
//!
//! ```
//! use std::time::Duration;
//!
//! use akt::prelude::*;
//! use akt::testkit;
//!
//! #[actor]
//! struct Greeter(Duration);
//!
//! #[handlers]
//! impl Greeter {
//!     #[handler]
//!     pub async fn greet(&self, name: String) -> String {
//!         tokio::time::sleep(self.0).await;
//!         format!("hello, {name}")
//!     }
//! }
//!
//! // #[test]
//! fn a_greeter_takes_its_time() {
//!     testkit::run(async |kit| {
//!         let greeter = kit.spawn(Greeter(Duration::from_secs(60))).await.unwrap();
//!         assert_eq!(greeter.greet("world".into()).await, Ok("hello, world".into()));
//!         assert_eq!(kit.time().elapsed(), Duration::from_secs(60));
//!     });
//! }
//! # a_greeter_takes_its_time();
//! ```
//!
//! | Task | API |
//! |---|---|
//! | Run or configure a test | [`run`], [`TestKit::builder`] |
//! | Advance time, or wait until idle | [`TestKit::time`], [`TestKit::settle`] |
//! | Check the messages an actor sends | [`TestKit::probe`] |
//! | Drive or check a stream (feature `stream`) | `TestKit::source_probe`, `TestKit::sink_probe` |
//! | Mock an actor or protocol | [`TestKit::mock`] |
//! | Expect a reply | [`TestKit::expect_reply`] |
//! | Expect termination | [`expect_terminated`](TestKit::expect_terminated) |
//! | Expect a dead letter | [`expect_dead_letter`](TestKit::expect_dead_letter) |
//! | Expect an event | [`expect_event`](TestKit::expect_event) |
//! | Expect a log line | [`expect_log`](TestKit::expect_log) |
//! | Find races by trying many interleavings | [`explore`] |
//! | Run one turn at a time | [`TestKitBuilder::manual_stepping`], [`TestKit::step`] |
//! | Find serialization bugs | [`TestKitBuilder::always_serialize`] |
//!
//! # Scheduling order
//!
//! A seed determines which actor runs next and how many messages it handles in its turn. Each run
//! uses a new seed, which exposes code that depends on one particular order. Messages from one
//! sender to one actor always stay in order. The same seed reproduces the same order, subject to
//! the conditions in [`ActorSystemBuilder::seed`](crate::system::ActorSystemBuilder::seed).
//!
//! # Stuck tests
//!
//! If no task is runnable and no timer is set, the test fails immediately and lists the actors that
//! are not idle. A test that loops forever fails after one minute of real time. Failure messages
//! include the seed; set `AKT_SEED` to it to reproduce the run.
//!
//! # Limitations
//!
//! The runtime has one thread, and virtual time advances whenever that thread is idle. It does not
//! wait for other threads, sockets or processes. Run tests that use them in
//! [real time](TestKitBuilder::real_time).

mod builder;
mod events;
mod expect;
#[cfg(feature = "cluster")]
mod grains;
mod idle;
mod inbox;
mod kit;
mod logs;
pub mod mailbox;
mod mock;
mod probe;
mod probe_actor;
#[cfg(feature = "persistence")]
mod scenario;
#[cfg(feature = "cluster")]
pub mod sim;
#[cfg(feature = "persistence")]
mod state_scenario;
mod stepping;
#[cfg(feature = "stream")]
mod stream;
mod watchdog;

use std::ops::Range;

pub use builder::TestKitBuilder;
pub use events::DeadLetterExpectation;
pub use kit::{TestKit, VirtualTime};
pub use mock::{Arguments, Expected, Mock, MockCall};
pub use probe::Probe;
#[cfg(feature = "persistence")]
pub use scenario::{Scenario, ScenarioOutcome};
#[cfg(feature = "persistence")]
pub use state_scenario::{StateOutcome, StateScenario};
#[cfg(feature = "stream")]
pub use stream::{SinkProbe, SourceProbe};

/// Runs a test in its own actor system with virtual time and returns its output. A test that
/// returns a `Result` can use `?`.
///
/// ```
/// use akt::testkit;
///
/// let name = testkit::run(async |kit| kit.system().name().to_owned());
/// assert_eq!(name, "test");
/// ```
///
/// # Panics
/// Panics if the test panics, gets stuck, or takes longer than one minute.
pub fn run<R>(test: impl AsyncFnOnce(TestKit) -> R) -> R {
    TestKit::builder().run(test)
}

/// Runs a test once per seed, each time in a new system, to try different scheduling orders.
///
/// ```
/// use akt::testkit;
///
/// testkit::explore(0..20, async |kit| {
///     kit.settle().await;
/// });
/// ```
///
/// # Panics
/// Panics on the first seed for which the test fails.
pub fn explore(seeds: Range<u64>, test: impl AsyncFn(TestKit)) {
    TestKit::builder().explore(seeds, test);
}
