//! Given/when/then tests of event-sourced actors and grains.

use std::any::Any;
use std::fmt::{self, Debug};
use std::sync::Arc;

use crate::actor::{Actor, AskError, Call, WireProtocol};
use crate::persistence::records::format;
use crate::persistence::store::{EntityId, LogSync, Write};
use crate::persistence::{Durable, EventSourced, MemoryStore, Store};
use crate::system::ActorSystem;

/// The store and the settings with which a scenario runs its actor.
pub(super) struct Stage<A> {
    pub(super) factory: Box<dyn Fn() -> A + Send>,
    pub(super) key: Arc<dyn Any + Send + Sync>,
    pub(super) store: MemoryStore,
}

impl<A: Actor> Stage<A> {
    pub(super) fn new(factory: impl Fn() -> A + Send + 'static) -> Self {
        Self {
            factory: Box::new(factory),
            key: Arc::new(()),
            store: MemoryStore::without_retention(),
        }
    }

    pub(super) fn entity() -> EntityId {
        EntityId::new(A::Protocol::name().text, "/user/scenario")
    }

    /// Returns an empty write, to which a scenario adds what is given.
    pub(super) fn first_write() -> Write {
        Write::new(Self::entity(), 1, 0)
    }

    /// Stores `given`, and starts the actor from it. The borrow is exclusive because the factory
    /// need not be `Sync`.
    pub(super) async fn start(&mut self, given: Write) -> (ActorSystem, A::Ref) {
        let activated = self
            .store
            .activate(vec![Self::entity()], LogSync::Awaited)
            .await;
        activated
            .and(self.store.commit(vec![given]).await)
            .expect("failed to store the given data");

        let system = ActorSystem::builder("scenario")
            .store(self.store.clone())
            .start()
            .expect("failed to start a system");
        let spawning = system
            .spawn((self.factory)())
            .name("scenario")
            .identity(Arc::clone(&self.key))
            .into_future();
        let actor = spawning.await.expect("failed to start the actor");
        (system, actor)
    }
}

/// Tests one call to an event-sourced actor or grain, given its earlier events.
///
/// The actor runs in its own system on a [`MemoryStore`], so its events are serialized and
/// replayed as in production. The manual's persistence chapter has an example. For an actor that
/// stores its state, use [`StateScenario`](super::StateScenario).
#[must_use = "a scenario does nothing until `when` is awaited"]
pub struct Scenario<A: EventSourced> {
    stage: Stage<A>,
    given: Vec<A::Event>,
}

/// The result of a [`Scenario`].
#[non_exhaustive]
pub struct ScenarioOutcome<A: EventSourced, T, E> {
    /// The reply to the call.
    pub reply: Result<T, AskError<E>>,
    /// The events that the call committed.
    pub events: Vec<A::Event>,
    /// The state after the given and the new events.
    pub state: A,
}

impl<A: Actor + Durable + EventSourced> Scenario<A> {
    /// Creates a scenario whose initial state comes from `factory`.
    pub fn new(factory: impl Fn() -> A + Send + 'static) -> Self {
        Self {
            stage: Stage::new(factory),
            given: Vec::new(),
        }
    }

    /// Sets the value of `ctx.key()`.
    pub fn key(mut self, key: impl Any + Send + Sync) -> Self {
        self.stage.key = Arc::new(key);
        self
    }

    /// Adds events that are already stored.
    pub fn given(mut self, events: impl IntoIterator<Item = A::Event>) -> Self {
        self.given.extend(events);
        self
    }

    /// Recovers the actor, makes the call and stops the actor.
    ///
    /// # Panics
    /// Panics if the given events cannot be stored or replayed, or if the actor does not start.
    pub async fn when<T: Send + 'static, E: Send + 'static>(
        self,
        call: impl FnOnce(&A::Ref) -> Call<'_, A::Protocol, T, E>,
    ) -> ScenarioOutcome<A, T, E> {
        let mut stage = self.stage;
        let given: Result<_, _> = self
            .given
            .into_iter()
            .map(|event| format::encode(&event))
            .collect();
        let mut write = Stage::<A>::first_write();
        write.events = given.expect("failed to serialize a given event");
        let given = write.events.len() as u64;
        write.last_event = given;
        let (system, actor) = stage.start(write).await;
        let reply = call(&actor).await;
        let stored = stage
            .store
            .events(&Stage::<A>::entity(), 0, usize::MAX)
            .await;
        let stored = stored.expect("failed to read the events");
        system.shutdown().await;

        let mut state = (stage.factory)();
        let mut events = Vec::new();
        system.enter(|| {
            for event in stored {
                format::apply_event(&mut state, &event.data).expect("failed to apply an event");
                if event.number > given {
                    events.push(format::decode(&event.data).expect("failed to decode an event"));
                }
            }
        });
        ScenarioOutcome {
            reply,
            events,
            state,
        }
    }
}

#[allow(clippy::missing_panics_doc, reason = "assertions")]
impl<A: EventSourced, T, E> ScenarioOutcome<A, T, E> {
    /// Asserts that the call committed exactly these events.
    #[track_caller]
    pub fn then_events(self, events: impl IntoIterator<Item = A::Event>) -> Self
    where
        A::Event: PartialEq + Debug,
    {
        assert_eq!(self.events, Vec::from_iter(events), "unexpected events");
        self
    }

    /// Asserts the handler's return value. Use `Ok` for a handler that cannot fail.
    #[track_caller]
    pub fn then_reply(self, reply: Result<T, E>) -> Self
    where
        T: PartialEq + Debug,
        E: PartialEq + Debug,
    {
        assert_eq!(
            self.reply,
            reply.map_err(AskError::Handler),
            "unexpected reply"
        );
        self
    }

    /// Passes the resulting state to `check`.
    pub fn then_state(self, check: impl FnOnce(&A)) -> Self {
        check(&self.state);
        self
    }
}

impl<A: EventSourced> Debug for Scenario<A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Scenario").finish_non_exhaustive()
    }
}

impl<A: EventSourced, T: Debug, E: Debug> Debug for ScenarioOutcome<A, T, E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ScenarioOutcome")
            .field("reply", &self.reply)
            .finish_non_exhaustive()
    }
}
