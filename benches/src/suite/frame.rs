//! The interface between frameworks and workloads.
//!
//! Each adapter defines its actors and how to spawn, tell, ask and stop them. All use [`Tally`] as
//! their state and report to the process-wide counters `STARTED`, [`DONE`] and `ENDED`.

use std::future::Future;
use std::pin::Pin;

use crate::suite::count::{DONE, Tally};
use tokio::runtime::{Builder, Runtime};

/// The number of worker threads for every framework.
pub const WORKERS: usize = 2;

/// A future to run in a handler.
pub type Work = Pin<Box<dyn Future<Output = ()> + Send>>;

/// A framework adapter. It should follow the performance advice in the framework's documentation.
pub trait Framework: Clone + Send + Sync + 'static {
    /// A reference to an actor that keeps a [`Tally`].
    type Counter: Clone + Send + Sync + 'static;
    /// A reference to a ring actor. See [`relay`].
    type Node: Clone + Send + Sync + 'static;

    /// Starts the framework with [`WORKERS`] threads.
    fn start() -> Self;

    /// Spawns a task on the actors' threads. `lane` selects the thread in frameworks that pin
    /// actors, and is otherwise ignored. The methods below are called from such tasks.
    fn task(&self, lane: usize, work: impl Future<Output = ()> + Send + 'static);

    /// Spawns a counting actor, which increments `STARTED` when it starts.
    fn counter(&self, tally: Tally) -> impl Future<Output = Self::Counter> + Send;

    /// Sends a number without waiting for a reply. Also called from external threads.
    fn hit(to: &Self::Counter, value: u64);

    /// Asks for the sum of the numbers.
    fn sum(of: &Self::Counter) -> impl Future<Output = u64> + Send;

    /// Stops an actor without waiting. Dropping its tally increments `ENDED`.
    fn stop(&self, actor: Self::Counter);

    /// Spawns a ring actor.
    fn node(&self) -> impl Future<Output = Self::Node> + Send;

    /// Sets an actor's successor in the ring.
    fn link(from: &Self::Node, to: &Self::Node);

    /// Sends a token that is passed on `hops` times.
    fn token(to: &Self::Node, hops: u64);

    /// Runs the work inside the handler of an actor, and does not wait for it.
    fn inside(&self, work: Work) -> impl Future<Output = ()> + Send;

    /// Spawns the `skynet` root, which finishes by calling `Branch::report` without a parent.
    fn tree(&self, leaves: u64) -> impl Future<Output = ()> + Send;
}

/// Forwards a token to the next actor, or reports completion if no hops remain.
#[inline]
pub fn relay<F: Framework>(next: Option<&F::Node>, hops: u64) {
    match next {
        Some(next) if hops > 0 => F::token(next, hops - 1),
        _ => DONE.add(),
    }
}

/// Returns the runtime for tokio-based frameworks, with [`WORKERS`] threads.
#[must_use]
pub fn tokio_runtime() -> &'static Runtime {
    runtime_of(WORKERS)
}

/// Creates a tokio runtime that lives until the process exits.
///
/// # Panics
/// Panics if its threads cannot be spawned.
#[must_use]
pub fn runtime_of(threads: usize) -> &'static Runtime {
    let mut builder = Builder::new_multi_thread();
    let runtime = builder.worker_threads(threads).enable_all().build();
    Box::leak(Box::new(runtime.expect("tokio starts")))
}
