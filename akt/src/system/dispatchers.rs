//! Named dispatchers with dedicated threads, and reporting of blocked workers.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;
use std::{fmt, io};

use parking_lot::Mutex;

use crate::actor::cell::services::{HomeServices, Services};
use crate::actor::{ActorPath, AnyRef};
use crate::base::limits::WORKERS_MAX;
use crate::base::text::Sanitized;
use crate::dispatch::{Dispatcher, Fairness, Home, Owner, Pinned, task};
use crate::system::core::Core;

/// Configuration for a dispatcher that runs a group of actors on dedicated threads.
///
/// These actors do not compete for workers with the rest of the system. Their handlers still use
/// the system's tokio runtime for I/O and timers. The threads are not aware of virtual time: a
/// paused clock can auto-advance while they are busy.
///
/// ```
/// use akt::prelude::*;
/// use akt::system::DispatcherConfig;
///
/// # #[cfg(feature = "macros")] {
/// #[actor]
/// struct Report;
///
/// #[handlers]
/// impl Report {
///     #[handler]
///     pub fn thread(&self) -> String {
///         std::thread::current().name().unwrap_or_default().to_owned()
///     }
/// }
///
/// # tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(async {
/// let system = ActorSystem::builder("office")
///     .dispatcher("reports", DispatcherConfig::new(2).throughput(4))
///     .start()?;
/// let report = system.spawn(Report).dispatcher("reports").await?;
/// assert_eq!(report.thread().await?, "reports");
/// system.shutdown().await;
/// # Ok::<(), Box<dyn std::error::Error>>(()) }).unwrap();
/// # }
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DispatcherConfig {
    threads: usize,
    fairness: Fairness,
}

impl DispatcherConfig {
    /// Creates a configuration with the given number of threads, from 1 to 64.
    #[must_use]
    pub const fn new(threads: usize) -> Self {
        Self {
            threads,
            fairness: Fairness::DEFAULT,
        }
    }

    /// Sets the maximum number of messages an actor handles per turn. Defaults to 32; the minimum
    /// is 1, which is the fairest and slowest setting.
    #[must_use]
    pub const fn throughput(mut self, messages: u32) -> Self {
        self.fairness.throughput = if messages == 0 { 1 } else { messages };
        self
    }

    /// Like [`ActorSystemBuilder::slice`](crate::system::ActorSystemBuilder::slice), but for this
    /// dispatcher. Defaults to 50 µs. A longer slice improves throughput if no handler waits for
    /// I/O or timers.
    #[must_use]
    pub const fn slice(mut self, time: Duration) -> Self {
        self.fairness.slice = time;
        self
    }
}

/// An event published once for each handler that blocks a worker, by a blocking call or a long
/// computation.
///
/// Such a handler delays other actors, and stalls them entirely in a system with one worker. Use
/// `#[handler(blocking)]` or a dedicated dispatcher for blocking work.
///
/// The event identifies the actor but not the method: the handler has already consumed the message,
/// and recording the method in advance would slow down every message. Enable
/// [`message_spans`](crate::system::ActorSystemBuilder::message_spans) to see the method in a
/// `tracing` subscriber.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct WorkerBlocked {
    /// The actor's path, or `None` if it has terminated or the bounded search of the actor tree did
    /// not find it.
    pub path: Option<ActorPath>,
    /// The actor's incarnation, or 0 if unknown.
    pub uid: u64,
    /// The index of the blocked worker within its dispatcher.
    pub worker: usize,
    /// A lower bound on how long the worker had been blocked when this was detected.
    pub since: Duration,
}

impl fmt::Display for WorkerBlocked {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.path {
            Some(path) => write!(f, "a handler of {path} ")?,
            None => f.write_str("a handler ")?,
        }
        write!(f, "has blocked worker {} for {:?}", self.worker, self.since)
    }
}

/// The named dispatchers of one system.
#[derive(Default)]
pub(super) struct Dispatchers {
    named: Mutex<BTreeMap<String, Named>>,
}

struct Named {
    dispatcher: Dispatcher,
    fairness: Fairness,
    /// Shared by this dispatcher's actors. Weak, because a `Home` holds a strong reference to its
    /// system.
    home: Weak<Home>,
}

impl Dispatchers {
    /// Starts the dispatcher `name`.
    pub(super) fn add(
        &self,
        name: &str,
        threads: DispatcherConfig,
        runtime: &task::Handle,
        owner: Weak<dyn Owner>,
        watchdog: Option<Duration>,
    ) -> io::Result<()> {
        let count = threads.threads.clamp(1, WORKERS_MAX);
        let dispatcher =
            Dispatcher::start_threads(name, count, threads.fairness.slice, runtime, owner)?;
        if let Some(limit) = watchdog {
            dispatcher.watch(limit, runtime)?;
        }
        let named = Named {
            dispatcher,
            fairness: threads.fairness,
            home: Weak::new(),
        };
        self.named.lock().insert(name.to_owned(), named);
        Ok(())
    }

    #[cfg(feature = "cluster")]
    pub(super) fn contains(&self, name: &str) -> bool {
        self.named.lock().contains_key(name)
    }

    /// Returns the `Home` for actors on the dispatcher `name`.
    pub(super) fn home(&self, name: &str, services: Arc<dyn Services>) -> Option<Arc<Home>> {
        let mut named = self.named.lock();
        let named = named.get_mut(name)?;
        if let Some(home) = named.home.upgrade() {
            return Some(home);
        }
        let home = HomeServices::home(
            named.dispatcher.handle().clone(),
            named.fairness,
            None,
            services,
        );
        named.home = Arc::downgrade(&home);
        Some(home)
    }
}

/// Creates a `Home` that runs one actor on a dedicated thread. Its children use `around`.
pub(super) fn pinned(
    around: Arc<Home>,
    runtime: &task::Handle,
    owner: Weak<dyn Owner>,
    services: Arc<dyn Services>,
) -> io::Result<Arc<Home>> {
    let thread = Dispatcher::start_threads("akt-pinned", 1, around.fairness.slice, runtime, owner)?;
    let handle = thread.handle().clone();
    let fairness = around.fairness;
    let pinned = Some(Pinned { thread, around });
    Ok(HomeServices::home(handle, fairness, pinned, services))
}

impl Core {
    /// Starts the watchdog and the named dispatchers.
    pub(super) fn start_dispatchers(
        &self,
        watchdog: Option<Duration>,
        named: Vec<(String, DispatcherConfig)>,
    ) -> io::Result<()> {
        if let Some(limit) = watchdog {
            self.dispatcher.watch(limit, &self.runtime)?;
        }
        for (name, threads) in named {
            let owner = Weak::<Self>::clone(&self.me);
            self.dispatchers
                .add(&name, threads, &self.runtime, owner, watchdog)?;
        }
        Ok(())
    }

    /// Finds the live actor whose cell is at `address`, by linear search.
    pub(super) fn at(&self, address: usize) -> Option<AnyRef> {
        /// Bounds the search, since the result is only used for diagnostics.
        const LOOKS: usize = 1_000_000;
        let mut waiting = self.roots.all();
        for _ in 0..LOOKS {
            let actor = waiting.pop()?;
            if actor.address() == address {
                return Some(actor);
            }
            waiting.extend(actor.children());
        }
        None
    }

    /// Logs and publishes a `WorkerBlocked` event.
    pub(super) fn handler_blocks(&self, address: usize, worker: usize, since: Duration) {
        let actor = self.at(address);
        let event = WorkerBlocked {
            path: actor.as_ref().map(AnyRef::path),
            uid: actor.as_ref().map_or(0, AnyRef::uid),
            worker,
            since,
        };
        tracing::warn!(
            "{}; use `#[handler(blocking)]` or yield periodically",
            Sanitized(&event)
        );
        self.events.publish(event);
    }
}
