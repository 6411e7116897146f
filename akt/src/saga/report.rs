//! Tells operators what has become of a saga, once that is committed.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::journal::State;
use super::signal::Buffered;
use super::{SagaStatus, index};
use crate::actor::meter::Measure;
use crate::actor::step::output::{Output, Verdict};
use crate::base::text::Sanitized;
use crate::persistence::entity::Entity;
use crate::system::ActorSystem;

impl Measure {
    pub(crate) const SAGA: Self = Self::new("saga");
    pub(crate) const SAGA_UNREAD_SIGNAL: Self = Self::new("saga_unread_signal");
}

/// Reports a change of status to the list of suspended sagas, the log and the metrics.
pub(super) fn announce(
    entity: &Arc<Entity>,
    system: &ActorSystem,
    id: &str,
    before: SagaStatus,
    now: &State,
) {
    let after = now.status();
    let kind = Arc::clone(&entity.id.kind);
    if before.name() == after.name() {
        return;
    }
    let is_suspended = |status: &SagaStatus| matches!(status, SagaStatus::Suspended(_));
    if is_suspended(&before) || is_suspended(&after) {
        for record in index::update(&kind, id, is_suspended(&after)) {
            entity.put(Ok(record));
        }
    }
    let system = system.clone();
    let id = id.to_owned();
    // The log and the metrics wait for the commit, because a failed write undoes the change.
    let report = move |verdict: Verdict| {
        if verdict.is_err() {
            return;
        }
        if before == SagaStatus::NotStarted {
            system.count(Measure::SAGA, "started", 1);
        }
        match &after {
            SagaStatus::NotStarted | SagaStatus::Running(_) | SagaStatus::Compensating(_) => return,
            SagaStatus::Suspended(reason) => {
                if let Some(line) = system.line_for_failure("suspended saga", "", &id) {
                    let reason = Sanitized(&reason);
                    let omitted = line.omitted;
                    tracing::error!(saga = %kind, ?id, %reason, omitted, "saga suspended");
                }
            }
            _ => {}
        }
        system.count(Measure::SAGA, after.name(), 1);
    };
    entity.hold_in_step(Output::Run(Box::new(report)));
}

/// Reports the signals that a saga has accepted, but will never receive.
pub(super) fn report_unread(
    entity: &Arc<Entity>,
    system: &ActorSystem,
    id: &str,
    signals: &[Buffered],
) {
    if signals.is_empty() {
        return;
    }
    let count: usize = signals.iter().map(Buffered::count).sum();
    let names: BTreeSet<_> = signals.iter().map(|signal| signal.name.clone()).collect();
    let kind = Arc::clone(&entity.id.kind);
    let system = system.clone();
    let id = id.to_owned();
    let report = move |verdict: Verdict| {
        if verdict.is_ok() {
            tracing::warn!(saga = %kind, ?id, count, ?names, "dropping signals that the saga has not read");
            system.count(Measure::SAGA_UNREAD_SIGNAL, "", count);
        }
    };
    entity.hold_in_step(Output::Run(Box::new(report)));
}

/// Warns, once for each kind, that a start was ignored although its sender cannot learn that.
pub(super) fn report_start_of_ended(system: &ActorSystem, kind: &'static str, id: &str) {
    if system.is_first_warning("durable start of an ended saga", kind) {
        tracing::warn!(
            saga = %kind,
            ?id,
            "ignoring a durable start of a saga that has ended; use a new ID for new work"
        );
    }
}

/// Warns, once for each kind, that a signal for a deleted saga may reach the next one.
pub(super) fn report_late_signal(system: &ActorSystem, kind: &'static str, id: &str) {
    if system.is_first_warning("late signal", kind) {
        tracing::warn!(
            saga = %kind,
            ?id,
            "keeping a signal for the next saga with this ID, which was used before; use \
             `existing()` to refuse late signals"
        );
    }
}
