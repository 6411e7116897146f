//! Lets an activation outlast an outage of the store, if it has memory that the next one would lack.
//!
//! Any other activation ends at its first failed operation, which tells its callers at once that nothing was written.

use std::pin::pin;
use std::sync::atomic::{AtomicBool, AtomicU8, Ordering};

use crate::actor::step::output::Output;
use crate::actor::{AskFault, StoreError, StoreErrorKind};
use crate::base::backoff::Delays;
use crate::base::limits::{OUTAGE_BACKOFF, OUTAGE_REPLY_WAIT};
use crate::base::panic::contain;
use crate::base::time::{self, Instant};
use crate::persistence::entity::Entity;
use crate::persistence::entity::env::Env;
use crate::persistence::store::unavailable;

/// Whether an activation waits for the store to return.
pub(in crate::persistence::entity) struct Patience {
    is_memory_derived: AtomicBool,
    has_memory: AtomicBool,
    /// The operations that are waiting. The driver has one, and the running handler may have others.
    waiting: AtomicU8,
}

impl Patience {
    pub(in crate::persistence::entity) fn of(env: &Env) -> Self {
        Self {
            is_memory_derived: AtomicBool::new(false),
            has_memory: AtomicBool::new(env.options.has_transient_fields),
            waiting: AtomicU8::new(0),
        }
    }

    pub(in crate::persistence::entity) fn note_memory(&self) {
        self.has_memory.store(true, Ordering::Relaxed);
    }

    pub(in crate::persistence::entity) fn outlasts_outage(&self) -> bool {
        !self.is_memory_derived.load(Ordering::Relaxed) && self.has_memory.load(Ordering::Relaxed)
    }

    pub(super) fn is_waiting(&self) -> bool {
        self.waiting.load(Ordering::Relaxed) > 0
    }

    pub(in crate::persistence::entity) fn outage(&self) -> Option<StoreError> {
        self.is_waiting()
            .then(|| unavailable("an earlier operation is waiting for the store to return"))
    }
}

#[cfg(feature = "saga")]
impl Entity {
    /// Declares that the next activation rebuilds all of this one's memory from the store, as a saga does.
    /// This must precede the first write.
    pub(crate) fn note_derived_memory(&self) {
        self.patience
            .is_memory_derived
            .store(true, Ordering::Relaxed);
    }
}

/// Counts an operation that has failed as waiting, until it is dropped.
pub(super) struct Waiting<'a> {
    entity: &'a Entity,
    since: Instant,
    delays: Delays,
}

impl<'a> Waiting<'a> {
    pub(super) fn begin(entity: &'a Entity) -> Self {
        let mut core = entity.core();
        entity.patience.waiting.fetch_add(1, Ordering::Relaxed);
        // A hook's refusal is not held, so a hook must not decide from a state that is being verified.
        core.set_stalled(!entity.actor.base().has_call_hook());
        Self {
            entity,
            since: time::now(),
            delays: OUTAGE_BACKOFF.delays(),
        }
    }

    /// Waits for the time of the next attempt.
    pub(super) async fn pause(&mut self, error: &StoreError) {
        if time::now().saturating_duration_since(self.since) >= OUTAGE_REPLY_WAIT {
            fail_waiting_replies(self.entity, error);
        }
        self.entity.actor.wake();
        let delay = self.delays.next().unwrap_or_default();
        self.during(time::sleep(delay)).await;
    }

    /// Awaits `future`, and keeps waking the actor. One that waits for this operation is not woken by a message, and
    /// refuses its asks whenever it is woken.
    pub(super) async fn during<F: Future>(&self, future: F) -> F::Output {
        let mut future = pin!(future);
        loop {
            if let Some(output) = time::within(OUTAGE_REPLY_WAIT, future.as_mut()).await {
                return output;
            }
            self.entity.actor.wake();
        }
    }
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        let mut core = self.entity.core();
        let before = self.entity.patience.waiting.fetch_sub(1, Ordering::Relaxed);
        if before == 1 {
            core.set_stalled(false);
        }
    }
}

pub(super) fn must_retry(entity: &Entity, error: &StoreError) -> bool {
    use StoreErrorKind::{OutcomeUnknown, Unavailable};
    matches!(error.kind(), Unavailable | OutcomeUnknown)
        && entity.patience.outlasts_outage()
        && entity.core().failure().is_none()
        && !entity.has_ended()
        && entity.is_exclusive() != Some(false)
}

/// Runs an operation that is safe to repeat, until the store answers or the activation has nothing left to lose.
pub(in crate::persistence::entity) async fn outlast<
    T,
    F: Future<Output = Result<T, StoreError>>,
>(
    entity: &Entity,
    mut attempt: impl FnMut() -> F,
) -> Result<T, StoreError> {
    let mut waiting: Option<Waiting<'_>> = None;
    loop {
        let attempted = match &waiting {
            None => attempt().await,
            Some(waiting) => Box::pin(waiting.during(attempt())).await,
        };
        let error = match attempted {
            Err(error) if must_retry(entity, &error) => error,
            result => return result,
        };
        let waiting = waiting.get_or_insert_with(|| Waiting::begin(entity));
        Box::pin(waiting.pause(&error)).await;
        if entity.has_ended() {
            return Err(error);
        }
    }
}

fn fail_waiting_replies(entity: &Entity, cause: &StoreError) {
    let replies = entity.core().take_waiting_replies();
    for reply in replies {
        if let Output::Reply(send) = reply {
            let error = entity
                .named(cause)
                .with_kind(StoreErrorKind::OutcomeUnknown);
            contain(|| send(Err(AskFault::Store(error))));
        }
    }
}
