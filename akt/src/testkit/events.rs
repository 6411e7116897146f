//! Expectations for dead letters and events.
//!
//! A subscription filter records each event as it is published and then rejects it. This preserves
//! the order of events and needs no task to drain the subscription.

use std::any::{Any, TypeId, type_name};
use std::collections::HashMap;
use std::fmt;
use std::future::{Future, IntoFuture};
use std::panic::Location;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use crate::actor::{ActorPath, ActorRef, DeadLetter, DeadLetterReason, Lifecycle, Protocol};
use crate::system::{ActorSystem, Subscribe, Subscription};
use crate::testkit::inbox::Inbox;
use crate::testkit::kit::TestKit;

/// The recorded events of one type and the subscription that records them.
struct Kept<E: Send + Sync + 'static> {
    inbox: Arc<Inbox<E>>,
    _subscription: Subscription<E>,
}

/// The recorded events, by type.
pub(super) struct Events(Mutex<HashMap<TypeId, Box<dyn Any + Send + Sync>>>);

impl Events {
    /// Starts recording dead letters and lifecycle events.
    pub(super) fn new(system: &ActorSystem) -> Self {
        let events = Self(Mutex::default());
        events.keep(system, |letter: &DeadLetter| {
            let DeadLetter {
                path,
                method,
                reason,
                ..
            } = letter;
            format!("`{method}` for {path} ({reason})")
        });
        events.keep(system, Lifecycle::to_string);
        events
    }

    /// Returns the inbox for events of type `E`. Recording starts with the first call.
    fn keep<E: Clone + Send + Sync + 'static>(
        &self,
        system: &ActorSystem,
        describe: fn(&E) -> String,
    ) -> Arc<Inbox<E>> {
        let mut all = self.0.lock();
        let known = all.entry(TypeId::of::<E>()).or_insert_with(|| {
            let name = type_name::<E>().rsplit("::").next().unwrap_or_default();
            let inbox = Arc::new(Inbox::new(format!("the events `{name}`"), describe));
            let tap = Arc::clone(&inbox);
            let options = Subscribe::lagging(1).filter(move |event: &E| {
                tap.push(event.clone());
                false
            });
            Box::new(Kept {
                inbox,
                _subscription: system.events().subscribe(options),
            })
        });
        match known.downcast_ref::<Kept<E>>() {
            Some(kept) => Arc::clone(&kept.inbox),
            None => unreachable!("invariant: events are keyed by their type"),
        }
    }
}

impl TestKit {
    /// Starts recording events of type `E` for [`expect_event`](Self::expect_event).
    ///
    /// [`Lifecycle`] and [`DeadLetter`] events are always recorded from the start of the test.
    pub fn keep_events<E: Clone + fmt::Debug + Send + Sync + 'static>(&self) {
        self.kept::<E>();
    }

    /// Removes and returns the first recorded event for which `matches` returns `true`, waiting for
    /// one if necessary. Other events remain available.
    ///
    /// ```
    /// use akt::actor::Lifecycle;
    /// use akt::testkit;
    ///
    /// #[derive(Debug, Clone)]
    /// struct Reloaded(u32);
    ///
    /// testkit::run(async |kit| {
    ///     kit.keep_events::<Reloaded>();
    ///     kit.system().events().publish(Reloaded(3));
    ///     kit.expect_event(|event: &Reloaded| event.0 == 3).await;
    ///
    ///     let probe = kit.probe_named::<u32>("it");
    ///     probe.stop();
    ///     kit.expect_event::<Lifecycle>(|event| event.to_string() == "/user/it ended: stopped").await;
    /// });
    /// ```
    ///
    /// # Panics
    /// Panics if no matching event arrives before the timeout.
    #[track_caller]
    pub fn expect_event<E: Clone + fmt::Debug + Send + Sync + 'static>(
        &self,
        matches: impl FnMut(&E) -> bool,
    ) -> impl Future<Output = E> {
        let at = Location::caller();
        let limit = self.expect_timeout();
        let inbox = self.kept::<E>();
        async move {
            match inbox.find(limit, matches).await {
                Some(event) => event,
                None => inbox.fail(at, "one that matches", &Inbox::<E>::nothing(limit)),
            }
        }
    }

    /// Returns an expectation that, when awaited, consumes a recorded dead letter or waits for one.
    /// By default it matches any dead letter.
    ///
    /// ```
    /// use akt::actor::DeadLetterReason;
    /// use akt::testkit;
    ///
    /// testkit::run(async |kit| {
    ///     let probe = kit.probe::<u32>();
    ///     probe.stop();
    ///     kit.settle().await;
    ///     let _ = probe.recipient().tell(5);
    ///     kit.expect_dead_letter().method("message").reason(DeadLetterReason::Stopped).await;
    /// });
    /// ```
    #[track_caller]
    pub fn expect_dead_letter(&self) -> DeadLetterExpectation<'_> {
        DeadLetterExpectation {
            kit: self,
            at: Location::caller(),
            method: None,
            reason: None,
            target: None,
            limit: self.expect_timeout(),
        }
    }

    /// Runs `future`, waits for the system to settle, and asserts that no dead letters occurred.
    ///
    /// # Panics
    /// Panics if a dead letter occurred.
    #[track_caller]
    pub fn expect_no_dead_letters<F: IntoFuture>(
        &self,
        future: F,
    ) -> impl Future<Output = F::Output> {
        let at = Location::caller();
        let future = future.into_future();
        async move {
            self.settle().await;
            let before = self.system().dead_letter_count();
            let output = future.await;
            self.settle().await;
            let came = self.system().dead_letter_count() - before;
            if came > 0 {
                let inbox = self.kept::<DeadLetter>();
                inbox.fail(at, "none", &came.to_string());
            }
            output
        }
    }

    fn kept<E: Clone + fmt::Debug + Send + Sync + 'static>(&self) -> Arc<Inbox<E>> {
        let describe = |event: &E| format!("{event:?}");
        self.shared.events.keep(self.system(), describe)
    }
}

/// An awaitable expectation of a dead letter. Created by [`TestKit::expect_dead_letter`].
///
/// # Panics
/// Panics when awaited if no matching dead letter arrives before the timeout.
#[derive(Debug)]
#[must_use = "an expectation does nothing until it is awaited"]
pub struct DeadLetterExpectation<'a> {
    kit: &'a TestKit,
    at: &'static Location<'static>,
    method: Option<String>,
    reason: Option<DeadLetterReason>,
    /// Path and incarnation.
    target: Option<(ActorPath, u64)>,
    limit: Duration,
}

impl DeadLetterExpectation<'_> {
    /// Matches only calls to this method.
    pub fn method(mut self, method: impl Into<String>) -> Self {
        self.method = Some(method.into());
        self
    }

    /// Matches only dead letters with this reason.
    pub fn reason(mut self, reason: DeadLetterReason) -> Self {
        self.reason = Some(reason);
        self
    }

    /// Matches only messages sent to this incarnation of the actor.
    pub fn to<P: Protocol>(mut self, target: &ActorRef<P>) -> Self {
        self.target = Some((target.path(), target.uid()));
        self
    }

    /// Sets the timeout. Defaults to the test's `expect_timeout`.
    pub fn within(mut self, limit: Duration) -> Self {
        self.limit = limit;
        self
    }

    fn fits(&self, letter: &DeadLetter) -> bool {
        self.method.as_ref().is_none_or(|it| it == letter.method)
            && self.reason.is_none_or(|it| it == letter.reason)
            && self
                .target
                .as_ref()
                .is_none_or(|(path, uid)| *path == letter.path && *uid == letter.uid)
    }

    fn describe(&self) -> String {
        let mut text = String::from("one");
        if let Some(method) = &self.method {
            text += &format!(" of `{method}`");
        }
        if let Some((path, _)) = &self.target {
            text += &format!(" for {path}");
        }
        if let Some(reason) = &self.reason {
            text += &format!(" ({reason})");
        }
        text
    }
}

impl<'a> IntoFuture for DeadLetterExpectation<'a> {
    type Output = DeadLetter;
    type IntoFuture = Pin<Box<dyn Future<Output = DeadLetter> + 'a>>;

    fn into_future(self) -> Self::IntoFuture {
        Box::pin(async move {
            let inbox = self.kit.kept::<DeadLetter>();
            match inbox.find(self.limit, |letter| self.fits(letter)).await {
                Some(letter) => letter,
                None => {
                    let nothing = Inbox::<DeadLetter>::nothing(self.limit);
                    inbox.fail(self.at, &self.describe(), &nothing)
                }
            }
        })
    }
}
