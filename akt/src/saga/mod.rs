//! Sagas, which are workflows that survive crashes and undo their steps when they fail. Requires the `saga` feature.
//!
//! A saga is an `async fn` that awaits steps through a [`SagaCtx`]. Implement [`Saga`], which has an
//! example, to write one, and use a [`SagaRef`] to start it. The manual's sagas chapter describes the guarantees.
//!
//! akt stores the result of each step, and can run the function again from its start at any time. The steps
//! that have a stored result then return it at once, so the function must be deterministic, and must do all
//! I/O inside steps.

mod arguments;
mod child;
mod context;
mod engine;
mod function;
mod handle;
mod history;
#[allow(unreachable_pub, reason = "only `pub` handlers can be called remotely")]
mod host;
mod index;
mod input;
mod journal;
mod keyed;
mod keys;
mod list;
mod lost_attempt;
mod obstacle;
mod payload;
mod policy;
#[cfg(all(debug_assertions, not(test)))]
mod precompiled;
mod registry;
mod replay;
mod report;
mod schema;
mod signal;
mod signal_pages;
mod status;
mod status_index;
mod step;
mod step_records;

pub use self::child::Child;
pub use self::context::{SagaCtx, StepReply};
#[cfg(feature = "testkit")]
pub(crate) use self::function::always_replay;
pub use self::handle::{SagaExt, SagaRef};
pub use self::history::{ReplayError, SagaHistory, StepRecord};
pub(crate) use self::index::suspended;
#[cfg(feature = "http")]
pub(crate) use self::keys::KeyHash;
pub use self::list::{BulkOutcome, SagaFilter, SagaSummary, Sagas};
pub use self::policy::{FinalError, StepError, StepFailure, StepPolicy};
#[cfg(feature = "admin")]
pub(crate) use self::registry::ErasedKind;
#[cfg(feature = "metrics")]
pub(crate) use self::registry::Registry;
pub use self::signal::{SagaSignal, SignalError, SignalType};
#[cfg(feature = "admin")]
pub(crate) use self::status::Command;
pub use self::status::{SagaError, SagaStatus};

use std::time::Duration;

use crate::base::backoff::Backoff;
use crate::base::limits::{SAGA_ATTEMPTS, SAGA_SIGNALS, SAGA_STEP_TIMEOUT};
use crate::wire::{Schema, Wire};

/// A kind of saga. The implementing type is its input, and must be a `#[message]`.
///
/// ```
/// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
/// #[message]
/// struct Trial { cents: u64 }
///
/// impl Saga for Trial {
///     const NAME: &'static str = "shop.Trial";
///     type Output = String;
///     type Error = String;
///
///     async fn run(self, ctx: &mut SagaCtx) -> Result<String, String> {
///         ctx.sleep(Duration::from_hours(14 * 24)).await;
///         let charge = move |key: String| async move { Ok(charge_card(self.cents, &key).await?) };
///         Ok(ctx.step("charge", charge).await)
///     }
/// }
/// ```
pub trait Saga: Schema {
    /// The name under which sagas of this kind are stored. It must differ from those of all grains.
    const NAME: &'static str;

    /// The number of failed attempts at one step or compensation after which the saga is suspended.
    const ATTEMPTS: u32 = SAGA_ATTEMPTS;

    /// The delay between those attempts.
    const BACKOFF: Backoff =
        Backoff::exponential(Duration::from_millis(200), Duration::from_secs(60));

    /// How long one attempt may take.
    ///
    /// A call to a durable grain cannot be withdrawn, so the saga is then suspended until the reply
    /// arrives. Any other attempt is dropped and counts as failed.
    const STEP_TIMEOUT: Duration = SAGA_STEP_TIMEOUT;

    /// Whether a call whose arguments differ from the recorded ones suspends the saga.
    const COMPARE_ARGUMENTS: bool = true;

    /// Whether a step's idempotency key depends only on the saga's ID and the step.
    ///
    /// By default, it also depends on when the saga started. With stable keys, a saga that runs again
    /// after the store was restored repeats no effect. Nor does one that was deleted, so never reuse
    /// an ID for other work. A change applies to the sagas that start afterwards.
    ///
    /// A saga that sets this must also set one of [`SHA256_KEYS`](Self::SHA256_KEYS) and
    /// [`XXH3_KEYS`](Self::XXH3_KEYS), or registering it does not compile. Never change that choice,
    /// because a saga that runs again with another hash repeats its effects.
    const STABLE_KEYS: bool = false;

    /// Declares that a step's idempotency key is derived with SHA-256. That is the default, so only a
    /// saga with [`STABLE_KEYS`](Self::STABLE_KEYS) needs to set this.
    ///
    /// A saga records its hash when it starts, SHA-256 as the [patch](SagaCtx::patched) `akt.sha256_keys`,
    /// and keeps it whatever the constants of its later hosts. The exception is that this constant moves
    /// a saga from XXH3 to SHA-256 when it [continues](SagaCtx::continue_as) with a new input.
    const SHA256_KEYS: bool = false;

    /// Whether a step's idempotency key is derived with XXH3 instead of SHA-256. Untrusted clients
    /// that choose the IDs could then construct two that get the same keys.
    ///
    /// Set this only if [stable keys](Self::STABLE_KEYS) must equal those of earlier sagas that used
    /// XXH3, as `docs/upgrading.md` explains. A saga that also sets [`SHA256_KEYS`](Self::SHA256_KEYS)
    /// does not compile.
    const XXH3_KEYS: bool = false;

    /// Whether the function is replayed after every step, even once the journal is long. Set this if it
    /// holds a lock or another resource across a step. A step then takes time in proportion to the journal.
    ///
    /// By default, the function gets its own thread after 64 steps, for up to 64 sagas per node. It is then replayed
    /// after an activation, a failed attempt or a wait of 10 s, at its end, and before and after its compensations.
    /// A `TestKit` always replays.
    const ALWAYS_REPLAY: bool = false;

    /// How long a saga that has ended is kept, together with its steps. Its ID can be started again
    /// afterwards. With `None`, only its result is kept, until it is deleted.
    const RETENTION: Option<Duration> = None;

    /// Whether the store keeps an index by status, so that [`Sagas::list`] reads only the selected
    /// sagas. A saga updates it in the commits that it makes anyway.
    const INDEX_STATUS: bool = false;

    /// The number of unread signals at which further ones get [`SignalError::Full`], unless they are
    /// sent durably.
    const SIGNAL_CAPACITY: usize = SAGA_SIGNALS;

    /// The signals that an operator can send as JSON, with `akt sagas signal`. The host also needs
    /// their types to run their `#[message(check = …)]` on a signal from a `Client`.
    const SIGNALS: &'static [SignalType] = &[];

    /// The result of a saga that completes.
    type Output: Wire;

    /// The error that makes a saga run its compensations.
    type Error: Wire;

    /// Runs the saga.
    ///
    /// This can be called again after any step, so it must be deterministic, and may await only the
    /// methods of `ctx`. Do I/O, and read clocks or random numbers, in [`SagaCtx::step`].
    fn run(self, ctx: &mut SagaCtx) -> impl Future<Output = Result<Self::Output, Self::Error>>;
}

fn shortened(mut text: String, bytes: usize) -> String {
    text.truncate(text.floor_char_boundary(bytes));
    text
}
