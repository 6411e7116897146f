//! Given/when/then tests of durable actors and grains that store their state.

use std::any::Any;
use std::fmt::{self, Debug};
use std::sync::Arc;

use super::scenario::Stage;
use crate::actor::{Actor, AskError, Call};
use crate::persistence::records::format;
use crate::persistence::store::{LogSync, Snapshot};
use crate::persistence::{Durable, Store};

/// Tests one call to a durable actor or grain, given its stored state.
///
/// The actor runs in its own system on a [`MemoryStore`](crate::persistence::MemoryStore), and the
/// resulting state is read back from that store. The given and the resulting state therefore lack
/// `#[transient]` fields. They also lack the entries of durable collections, so test those with a
/// [`TestKit`](super::TestKit). For an event-sourced actor, use [`Scenario`](super::Scenario).
///
/// ```
/// use akt::prelude::*;
/// use akt::testkit::StateScenario;
///
/// #[actor(name = "Stock", durable)]
/// #[derive(Default)]
/// struct Stock(u64);
///
/// #[handlers]
/// impl Stock {
///     #[handler]
///     pub fn take(&mut self, count: u64) {
///         self.0 -= count;
///     }
/// }
///
/// # #[akt::main]
/// # async fn main() {
/// StateScenario::new(Stock::default)
///     .given(Stock(10))
///     .when(|stock| stock.take(3))
///     .await
///     .then_state(|stock| assert_eq!(stock.0, 7));
/// # }
/// ```
#[must_use = "a scenario does nothing until `when` is awaited"]
pub struct StateScenario<A> {
    stage: Stage<A>,
    given: Option<A>,
}

/// The result of a [`StateScenario`].
#[non_exhaustive]
pub struct StateOutcome<A, T, E> {
    /// The reply to the call.
    pub reply: Result<T, AskError<E>>,
    /// The stored state after the call, or `None` if it was deleted or never saved.
    pub state: Option<A>,
}

impl<A: Actor + Durable> StateScenario<A> {
    /// Creates a scenario whose initial state comes from `factory`.
    pub fn new(factory: impl Fn() -> A + Send + 'static) -> Self {
        Self {
            stage: Stage::new(factory),
            given: None,
        }
    }

    /// Sets the value of `ctx.key()`.
    pub fn key(mut self, key: impl Any + Send + Sync) -> Self {
        self.stage.key = Arc::new(key);
        self
    }

    /// Sets the state that is already stored.
    pub fn given(mut self, state: A) -> Self {
        self.given = Some(state);
        self
    }

    /// Recovers the actor, makes the call and stops the actor.
    ///
    /// # Panics
    /// Panics if the given state cannot be stored, or if the actor does not start.
    pub async fn when<T: Send + 'static, E: Send + 'static>(
        self,
        call: impl FnOnce(&A::Ref) -> Call<'_, A::Protocol, T, E>,
    ) -> StateOutcome<A, T, E> {
        let mut stage = self.stage;
        let mut given = Stage::<A>::first_write();
        given.snapshot = self.given.map(|state| Snapshot {
            state: Some(format::encode_state(&state).expect("failed to serialize the given state")),
            event: 0,
        });
        let (system, actor) = stage.start(given).await;
        let reply = call(&actor).await;
        // This fences the activation, so a stop hook cannot change the result.
        let loaded = stage
            .store
            .activate(vec![Stage::<A>::entity()], LogSync::Awaited)
            .await;
        let loaded = loaded.expect("failed to read the state").pop();
        system.shutdown().await;

        let stored = loaded.and_then(|loaded| loaded.snapshot.state);
        let state = stored.map(|stored| {
            let mut state = (stage.factory)();
            let decoded = system.enter(|| format::load_state(&mut state, &stored));
            decoded.expect("failed to decode the state");
            state
        });
        StateOutcome { reply, state }
    }
}

#[allow(clippy::missing_panics_doc, reason = "assertions")]
impl<A, T, E> StateOutcome<A, T, E> {
    /// Asserts the handler's return value. Use `Ok` for a handler that cannot fail.
    #[track_caller]
    pub fn then_reply(self, reply: Result<T, E>) -> Self
    where
        T: PartialEq + Debug,
        E: PartialEq + Debug,
    {
        let expected = reply.map_err(AskError::Handler);
        assert_eq!(self.reply, expected, "unexpected reply");
        self
    }

    /// Asserts that a state is stored, and passes it to `check`.
    #[track_caller]
    pub fn then_state(self, check: impl FnOnce(&A)) -> Self {
        check(self.state.as_ref().expect("no state is stored"));
        self
    }

    /// Asserts that no state is stored.
    #[track_caller]
    pub fn then_no_state(self) -> Self {
        assert!(self.state.is_none(), "a state is stored");
        self
    }
}

impl<A> Debug for StateScenario<A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StateScenario").finish_non_exhaustive()
    }
}

impl<A, T: Debug, E: Debug> Debug for StateOutcome<A, T, E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StateOutcome")
            .field("reply", &self.reply)
            .finish_non_exhaustive()
    }
}
