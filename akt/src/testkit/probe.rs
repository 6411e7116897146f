//! Probes: actors that record their messages for a test to check.

use std::fmt;
use std::future::Future;
use std::panic::Location;
use std::sync::Arc;
use std::time::Duration;

use crate::actor::{ActorPath, ActorRef, Protocol, Recipient, Terminated};
use crate::base::time::later;
use crate::testkit::inbox::Inbox;
use crate::testkit::kit::TestKit;
use crate::testkit::probe_actor::{ProbeActor, ProbeProtocol};

/// A message or termination notice received by a probe.
pub(super) enum Item<M> {
    Message(M),
    Ended(Terminated),
}

impl<M: fmt::Debug> Item<M> {
    pub(super) fn describe(&self) -> String {
        match self {
            Self::Message(message) => format!("{message:?}"),
            Self::Ended(Terminated { path, reason, .. }) => {
                format!("termination of {path} ({reason})")
            }
        }
    }
}

/// A test actor that records messages of type `M` for assertions. Created by [`TestKit::probe`].
///
/// Cheap to clone; all clones share the received messages. Dropping the last clone stops the actor
/// and releases its name.
///
/// Each expectation consumes the next message, waiting if necessary, and panics if it does not
/// match. The default timeout is 3 seconds on the test's clock, which elapses instantly in virtual
/// time.
///
/// ```
/// use std::time::Duration;
///
/// use akt::testkit;
///
/// testkit::run(async |kit| {
///     let probe = kit.probe::<u32>();
///     let recipient = probe.recipient(); // given to whatever is tested
///     for number in 1..=5 {
///         recipient.tell(number).unwrap();
///     }
///     probe.expect_message(1).await;
///     probe.expect_in_order([2, 3]).await;
///     let four = probe.expect_matching("an even number", |number| number % 2 == 0).await;
///     assert_eq!(four, 4);
///     assert_eq!(probe.fish_for("a five", |number| *number == 5).await, 5);
///     probe.expect_none_within(Duration::from_secs(60)).await;
/// });
/// ```
pub struct Probe<M: Send + 'static> {
    kit: TestKit,
    life: Arc<StopOnDrop<M>>,
    inbox: Arc<Inbox<Item<M>>>,
    expect_timeout: Duration,
}

/// Stops the probe's actor on drop.
struct StopOnDrop<M: Send + 'static>(ActorRef<ProbeProtocol<M>>);

impl<M: Send + 'static> Drop for StopOnDrop<M> {
    fn drop(&mut self) {
        self.0.stop();
    }
}

impl TestKit {
    /// Spawns a probe for messages of type `M`.
    ///
    /// # Panics
    /// Panics if the system is shutting down.
    #[must_use]
    pub fn probe<M: fmt::Debug + Send + 'static>(&self) -> Probe<M> {
        Probe::start(self, None)
    }

    /// Spawns a named probe.
    ///
    /// # Panics
    /// Panics if the name is taken or invalid, or the system is shutting down.
    #[must_use]
    pub fn probe_named<M: fmt::Debug + Send + 'static>(&self, name: &str) -> Probe<M> {
        Probe::start(self, Some(name))
    }
}

impl<M: fmt::Debug + Send + 'static> Probe<M> {
    #[allow(clippy::panic, reason = "this is how a test fails")]
    fn start(kit: &TestKit, name: Option<&str>) -> Self {
        let label = format!("the probe {}", name.unwrap_or(std::any::type_name::<M>()));
        let inbox = Arc::new(Inbox::new(label, Item::<M>::describe));
        let spawn = kit.spawn(ProbeActor::new(&inbox));
        let started = match name {
            Some(name) => spawn.name(name).start(),
            None => spawn.start(),
        };
        match started {
            Ok(reference) => Self {
                kit: kit.clone(),
                life: Arc::new(StopOnDrop(reference.into_inner())),
                inbox,
                expect_timeout: kit.expect_timeout(),
            },
            Err(error) => panic!("the probe could not be spawned: {error}"),
        }
    }

    /// Returns a recipient that sends to this probe.
    #[must_use]
    pub fn recipient(&self) -> Recipient<M> {
        self.life.0.recipient()
    }

    /// Returns the probe's path.
    #[must_use]
    pub fn path(&self) -> ActorPath {
        self.life.0.path()
    }

    /// Stops the probe. Further messages to it become dead letters.
    pub fn stop(&self) {
        self.life.0.stop();
    }

    /// Returns a handle to the same probe whose expectations time out after `limit`.
    #[must_use]
    pub fn within(&self, limit: Duration) -> Self {
        Self {
            expect_timeout: limit,
            ..self.clone()
        }
    }

    /// Discards unread and future messages for which `ignored` returns `true`.
    pub fn ignore(&self, ignored: impl Fn(&M) -> bool + Send + 'static) {
        self.inbox.ignore(move |item| match item {
            Item::Message(message) => ignored(message),
            Item::Ended(_) => false,
        });
    }

    /// Removes and returns all unread messages without waiting.
    #[must_use]
    pub fn received(&self) -> Vec<M> {
        let all = self.inbox.take_all().into_iter();
        all.filter_map(|item| match item {
            Item::Message(message) => Some(message),
            Item::Ended(_) => None,
        })
        .collect()
    }

    /// Makes the probe watch an actor. The watch is active when the future completes. See
    /// [`expect_terminated`](Self::expect_terminated).
    pub async fn watch<P: Protocol + Send>(&self, target: &ActorRef<P>) {
        // A stopped probe cannot watch. The later expectation reports the failure.
        let _ = self
            .life
            .0
            .deliver_or_note(ProbeProtocol::watch(target.clone()));
        self.kit.settle().await;
    }

    /// Waits for the next message and returns it.
    ///
    /// # Panics
    /// Panics if no message arrives before the timeout.
    #[track_caller]
    pub fn expect_any(&self) -> impl Future<Output = M> {
        self.next_that(Location::caller(), "a message".into(), |_| true)
    }

    /// Asserts that the next message equals `expected`, and returns it.
    ///
    /// # Panics
    /// Panics on timeout or if a different message arrives.
    #[track_caller]
    pub fn expect_message(&self, expected: M) -> impl Future<Output = M>
    where
        M: PartialEq,
    {
        let what = format!("{expected:?}");
        self.next_that(Location::caller(), what, move |message| {
            *message == expected
        })
    }

    /// Asserts that the next message satisfies `matches`, and returns it. `what` describes the
    /// expected message on failure.
    ///
    /// # Panics
    /// Panics on timeout or if a different message arrives.
    #[track_caller]
    pub fn expect_matching(
        &self,
        what: &str,
        matches: impl FnOnce(&M) -> bool,
    ) -> impl Future<Output = M> {
        self.next_that(Location::caller(), what.to_owned(), matches)
    }

    /// Asserts that the next message is one of `expected`, and returns it.
    ///
    /// # Panics
    /// Panics on timeout or if a different message arrives.
    #[track_caller]
    pub fn expect_any_of(&self, expected: impl IntoIterator<Item = M>) -> impl Future<Output = M>
    where
        M: PartialEq,
    {
        let expected: Vec<M> = expected.into_iter().collect();
        let what = format!("one of {expected:?}");
        self.next_that(Location::caller(), what, move |message| {
            expected.contains(message)
        })
    }

    /// Asserts that the next messages equal `expected`, in order.
    ///
    /// # Panics
    /// Panics on timeout or if a different message arrives.
    #[track_caller]
    pub fn expect_in_order(&self, expected: impl IntoIterator<Item = M>) -> impl Future<Output = ()>
    where
        M: PartialEq,
    {
        let at = Location::caller();
        let expected: Vec<M> = expected.into_iter().collect();
        async move {
            for (index, next) in expected.iter().enumerate() {
                let what = format!("{next:?}, which is number {} of {expected:?}", index + 1);
                self.next_that(at, what, |message| message == next).await;
            }
        }
    }

    /// Asserts that the next messages equal `expected`, in any order.
    ///
    /// # Panics
    /// Panics on timeout or if a different message arrives.
    #[track_caller]
    pub fn expect_all_of(&self, expected: impl IntoIterator<Item = M>) -> impl Future<Output = ()>
    where
        M: PartialEq,
    {
        let at = Location::caller();
        let mut left: Vec<M> = expected.into_iter().collect();
        async move {
            while !left.is_empty() {
                let what = format!("each of {left:?}");
                let next = self
                    .next_that(at, what, |message| left.contains(message))
                    .await;
                if let Some(found) = left.iter().position(|message| *message == next) {
                    left.swap_remove(found);
                }
            }
        }
    }

    /// Discards messages until one satisfies `matches`, and returns it. `what` describes the
    /// expected message on failure.
    ///
    /// # Panics
    /// Panics if no matching message arrives before the timeout.
    #[track_caller]
    pub fn fish_for(&self, what: &str, matches: impl FnMut(&M) -> bool) -> impl Future<Output = M> {
        let at = Location::caller();
        let what = what.to_owned();
        let mut matches = matches;
        async move {
            let deadline = later(self.kit.now(), self.expect_timeout);
            loop {
                let left = deadline.saturating_duration_since(self.kit.now());
                match self.inbox.next(left).await {
                    Some(Item::Message(message)) if matches(&message) => return message,
                    Some(_) => {}
                    None => {
                        let nothing = Inbox::<Item<M>>::nothing(self.expect_timeout);
                        self.inbox.fail(at, &what, &nothing);
                    }
                }
            }
        }
    }

    /// Asserts that nothing is pending and that nothing arrives within `duration`.
    ///
    /// # Panics
    /// Panics if a message is received or a watched actor terminates.
    #[track_caller]
    pub fn expect_none_within(&self, duration: Duration) -> impl Future<Output = ()> {
        let at = Location::caller();
        async move {
            let mut next = self.inbox.next(duration).await;
            if next.is_none() {
                // A message sent exactly at the deadline may still be in flight.
                self.kit.settle().await;
                next = self.inbox.next(Duration::ZERO).await;
            }
            if let Some(item) = next {
                let expected = format!("nothing within {duration:?}");
                self.inbox.fail(at, &expected, &item.describe());
            }
        }
    }

    /// Asserts that the next item received is the termination of `target`, which the probe must
    /// [watch](Self::watch). Consume any earlier messages first.
    ///
    /// # Panics
    /// Panics on timeout, if a message arrives first, or if a different actor terminates.
    #[track_caller]
    pub fn expect_terminated<P: Protocol>(
        &self,
        target: &ActorRef<P>,
    ) -> impl Future<Output = Terminated> {
        let at = Location::caller();
        let target = target.clone();
        async move {
            let expected = format!("termination of {} (requires `watch`)", target.path());
            match self.inbox.next(self.expect_timeout).await {
                Some(Item::Ended(end)) if end.is(&target) => end,
                Some(item) => self.inbox.fail(at, &expected, &item.describe()),
                None => {
                    let nothing = Inbox::<Item<M>>::nothing(self.expect_timeout);
                    self.inbox.fail(at, &expected, &nothing)
                }
            }
        }
    }

    async fn next_that(
        &self,
        at: &Location<'_>,
        what: String,
        matches: impl FnOnce(&M) -> bool,
    ) -> M {
        match self.inbox.next(self.expect_timeout).await {
            Some(Item::Message(message)) if matches(&message) => message,
            Some(item) => self.inbox.fail(at, &what, &item.describe()),
            None => {
                let nothing = Inbox::<Item<M>>::nothing(self.expect_timeout);
                self.inbox.fail(at, &what, &nothing)
            }
        }
    }
}

impl<M: Send + 'static> Clone for Probe<M> {
    fn clone(&self) -> Self {
        Self {
            kit: self.kit.clone(),
            life: Arc::clone(&self.life),
            inbox: Arc::clone(&self.inbox),
            expect_timeout: self.expect_timeout,
        }
    }
}

impl<M: Send + 'static> fmt::Debug for Probe<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Probe")
            .field("path", &self.life.0.path())
            .field("unread", &self.inbox.len())
            .finish_non_exhaustive()
    }
}
