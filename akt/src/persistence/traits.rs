//! The traits that the `durable` option implements, and the context methods that they enable.

use std::any::Any;
use std::sync::Arc;
use std::time::Duration;

use super::entity::Entity;
use super::index::IndexSpec;
use super::records::format;
use crate::actor::{Actor, ActorSpec, Ctx, Durability, StoredSchema, StoredState};
use crate::base::limits;
use crate::wire::{NamedError, Wire, WireType, fingerprint};

/// An actor or grain that is declared `durable`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not durable",
    label = "requires a durable actor or grain",
    note = "add `durable` to `#[grain(…)]` or `#[actor(…)]`",
    note = "see:  akt::docs::errors#akt0102"
)]
pub trait Durable: ActorSpec + StoredState {
    #[doc(hidden)]
    const OPTIONS: DurableOptions;

    /// `#[handlers]` shadows this with an inherent constant if it finds indexed methods.
    #[doc(hidden)]
    const __AKT_COMPUTED_INDEXES: &'static [IndexSpec] = &[];

    /// Describes the stored fields and the events.
    #[doc(hidden)]
    fn describe_stored(_schema: &mut StoredSchema) {}
}

/// An actor or grain that is declared `durable(events = …)`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not event sourced",
    label = "requires an event type",
    note = "add `durable(events = MyEvent)` to `#[grain(…)]` or `#[actor(…)]`",
    note = "see:  akt::docs::errors#akt0102"
)]
pub trait EventSourced {
    /// The type of the events.
    type Event: Wire;
}

/// Folds events of type `E` into the state. Implemented by `#[on(event)]`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` does not apply events of type `{E}`",
    label = "needs an `#[on(event)]` hook",
    note = "add `#[on(event)] fn apply(&mut self, event: {E})` to the `#[handlers]` block",
    note = "see:  akt::docs::errors#akt0102"
)]
pub trait Apply<E>: EventSourced {
    /// Applies one event.
    fn apply_event(&mut self, event: E);
}

/// The arguments of the `durable` option.
#[derive(Debug, Clone, Copy)]
#[allow(missing_docs, reason = "documented with the macro")]
pub struct DurableOptions {
    pub has_events: bool,
    pub records_changes: bool,
    pub has_collections: bool,
    pub field_indexes: &'static [IndexSpec],
    pub computed_indexes: &'static [IndexSpec],
    pub snapshot_every: u64,
    pub snapshot_version: u64,
    pub has_complete_history: bool,
    pub keep_events: u64,
    /// `Duration::MAX` keeps keys forever, and `None` selects the default of 30 days.
    pub idempotency_max_age: Option<Duration>,
    pub has_transient_fields: bool,
    /// The transient fields without `keep`.
    pub caches: &'static [&'static str],
    pub describe: fn(&mut StoredSchema),
}

impl DurableOptions {
    /// The options of plain `durable`.
    pub const DEFAULT: Self = Self {
        has_events: false,
        records_changes: false,
        has_collections: false,
        field_indexes: &[],
        computed_indexes: &[],
        snapshot_every: limits::SNAPSHOT_EVERY,
        snapshot_version: 1,
        has_complete_history: false,
        keep_events: u64::MAX,
        idempotency_max_age: None,
        has_transient_fields: false,
        caches: &[],
        describe: |_| {},
    };
}

/// Returns the value of `ActorSpec::DURABILITY`.
#[must_use]
pub const fn durability<A: Durable>() -> Option<Durability<A>> {
    Some(Durability {
        state: |actor| actor,
        describe: A::describe_stored,
        options: const { &A::OPTIONS },
        has_transient_fields: A::OPTIONS.has_transient_fields,
        caches: A::OPTIONS.caches,
        has_unique_index: A::OPTIONS.has_unique_index(),
        open: |actor, methods, previous| {
            Ok(Entity::new(
                actor,
                const { &A::OPTIONS },
                methods,
                previous,
            )?)
        },
    })
}

/// Implements `StoredState::replay`.
///
/// # Errors
/// Fails if the event cannot be decoded.
pub fn replay_event<A: EventSourced + Apply<<A as EventSourced>::Event>>(
    actor: &mut A,
    event: &[u8],
) -> Result<(), NamedError> {
    A::Event::decode_stored(event).map(|event| actor.apply_event(event))
}

/// Adds the event type to a description.
pub fn describe_events<A: EventSourced>(schema: &mut StoredSchema) {
    schema.events = Some(fingerprint::<A::Event>());
    schema.event_type = Some(WireType::of::<A::Event>());
    schema.read_event = Some(A::Event::check_named);
    schema.reencode_event = Some(|stored| {
        let event: A::Event = format::decode(stored).ok()?;
        format::encode_record(&event, None).ok()
    });
}

impl<A: Actor> Ctx<A> {
    /// Records an event. The events of a handler are applied in order after it returns, and are
    /// committed together.
    ///
    /// If an event cannot be stored, nothing is committed and the caller gets
    /// [`StoreErrorKind::Rejected`](super::StoreErrorKind::Rejected).
    ///
    /// ```
    /// # use akt::prelude::*;
    /// #[message]
    /// struct Deposited(u64);
    ///
    /// #[actor(name = "Account", durable(events = Deposited))]
    /// struct Account(u64);
    ///
    /// #[handlers]
    /// impl Account {
    ///     #[handler]
    ///     pub fn deposit(&self, cents: u64, ctx: &mut Ctx<Self>) {
    ///         ctx.emit(Deposited(cents));
    ///     }
    ///
    ///     #[on(event)]
    ///     fn apply(&mut self, event: Deposited) {
    ///         self.0 += event.0;
    ///     }
    /// }
    /// ```
    pub fn emit<E: Wire>(&mut self, event: E)
    where
        A: EventSourced<Event = E>,
    {
        self.entity().emit(format::encode(&event));
    }

    /// Deletes the stored state and events when the handler returns, and resets the stored fields
    /// to their initial values.
    ///
    /// This cancels the grain's reminders, except those that the same handler sets. Tasks and durable sends
    /// are not affected. Idempotency keys and their replies remain until they expire.
    ///
    /// ```
    /// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
    /// # fn example<Account: Actor + Durable>(ctx: &mut Ctx<Account>) {
    /// ctx.delete_state(); // The next call finds a new account.
    /// # }
    /// ```
    pub fn delete_state(&mut self)
    where
        A: Durable,
    {
        let entity = self.entity();
        entity.delete_state();
        // Only a grain has reminders.
        if self.base().owner().is_some() {
            entity.cancel_earlier_reminders();
        }
    }

    pub(crate) fn entity(&mut self) -> Arc<Entity> {
        let gate = self.gate().map(|gate| gate as Arc<dyn Any + Send + Sync>);
        match gate.map(Arc::downcast) {
            Some(Ok(entity)) => entity,
            _ => unreachable!("invariant: a durable actor is recovered before its code runs"),
        }
    }
}
