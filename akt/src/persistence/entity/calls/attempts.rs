//! Refuses a call that an earlier [attempt](crate::actor::call::request_attempt) at its HTTP request may have made.

use crate::actor::call::request_attempt::{AttemptNote, History};
use crate::actor::meter::Measure;
use crate::actor::step::AttemptVerdict;
use crate::actor::{StoreError, StoreErrorKind};
use crate::base::text::Sanitized;
use crate::persistence::entity::Entity;

pub(in crate::persistence::entity) fn judge(entity: &Entity, note: &AttemptNote) -> AttemptVerdict {
    let mut core = entity.core();
    let key = core.note_key(note);
    let earlier = core.earlier_call(&key);
    drop(core);

    let stored = match earlier {
        Ok(None) => return AttemptVerdict::New,
        Ok(Some(earlier)) => earlier.record.history,
        Err(error) => return AttemptVerdict::Refused(error),
    };
    match stored.as_deref().and_then(History::from_bytes) {
        Some(stored) if stored.agrees_with(&note.history) => {
            if note.history.count() > stored.count() {
                AttemptVerdict::New
            } else {
                AttemptVerdict::Known
            }
        }
        _ if note.history.is_numbered() => {
            AttemptVerdict::Refused(entity.named(&diverged(note.method)))
        }
        _ => AttemptVerdict::Refused(entity.named(&relayed_again(note.method))),
    }
}

pub(in crate::persistence::entity) fn apply(
    entity: &Entity,
    note: &AttemptNote,
    verdict: Option<&AttemptVerdict>,
) {
    let cx = entity.context();
    let mut core = entity.core();
    let key = core.note_key(note);
    let is_new = matches!(verdict, Some(AttemptVerdict::New));
    core.admit_note(&cx, key, is_new.then(|| note.history.to_bytes()));
    drop(core);

    if let Some(AttemptVerdict::Refused(error)) = verdict {
        report(entity, error);
    }
}

/// The client gets only `key-reused`, so the log names the fix.
pub(super) fn report(entity: &Entity, error: &StoreError) {
    if error.kind() != StoreErrorKind::KeyReused {
        return;
    }
    entity
        .system
        .count(Measure::KEY_REUSE, entity.actor.type_name(), 1);
    if let Some(line) = entity.line_for_failure("repeated request") {
        tracing::warn!(
            entity = ?entity.path(),
            error = %Sanitized(error),
            omitted = line.omitted,
            "refusing a call of a repeated HTTP request"
        );
    }
}

pub(super) fn diverged(method: &str) -> StoreError {
    let detail = format!(
        "a repeated HTTP request makes its calls of `{method}` with other arguments or in another order than at \
         first; make the same calls in each attempt, and derive a time or a new ID from the request or its \
         `IdempotencyKey`, or give each call its own idempotency key"
    );
    StoreError::new(StoreErrorKind::KeyReused, detail)
}

fn relayed_again(method: &str) -> StoreError {
    let detail = format!(
        "an earlier attempt at the same HTTP request has already called `{method}`, in a way that keeps no reply; let \
         the route itself call a grain's serializable handler, or give the call its own idempotency key; if the call is \
         not for that request, use a reference or an `ActorSystem` that was obtained outside of the route"
    );
    StoreError::new(StoreErrorKind::KeyReused, detail)
}
