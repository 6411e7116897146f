//! The [schema check](crate::persistence::data::schema) for the values in a saga's journal.
//!
//! Only the saga's function knows the types of its steps, so the check replays it. That takes no step.

use bytes::Bytes;
use futures_util::future::BoxFuture;

use super::host::Stored;
use super::journal::{Cause, Journal, State};
use super::obstacle::Obstacle;
use super::replay::Kind;
use super::signal_pages::Page;
use super::step_records::StepRecords;
use super::{Saga, SignalType};
use crate::persistence::data::StoredEntity;
use crate::persistence::data::schema::{Embedded, Finding, ValueCheck};
use crate::persistence::records::format;
use crate::persistence::store::EntityId;
use crate::schema::Contracts;
use crate::system::ActorSystem;
use crate::wire::differences::observe;
use crate::wire::{KeyBytes, NamedError, NamedReader, Wire, WireType};

type Read = fn(&mut NamedReader<'_>) -> Result<(), NamedError>;

/// The code that reads the values of one kind.
struct Readers {
    kind: Kind,
    signals: &'static [SignalType],
    output: Read,
    error: Read,
}

pub(super) fn embedded<S: Saga>() -> Embedded {
    Embedded {
        types: || {
            let own = [
                WireType::of::<S>(),
                WireType::of::<S::Output>(),
                WireType::of::<S::Error>(),
            ];
            with_signals(&own, S::SIGNALS)
        },
        check: |check, saga, stored| {
            let readers = Readers {
                kind: Kind {
                    checks_all_results: true,
                    ..Kind::of::<S>()
                },
                signals: S::SIGNALS,
                output: <S::Output as Wire>::check_named,
                error: <S::Error as Wire>::check_named,
            };
            readers.check(check, saga, stored)
        },
    }
}

/// Lists the user's types only. The grain that runs the saga may change with each release of akt.
pub(super) fn add_to_lock<S: Saga>(contracts: &mut Contracts) {
    let mut parts = vec![
        ("input".to_owned(), WireType::of::<S>()),
        ("output".to_owned(), WireType::of::<S::Output>()),
        ("error".to_owned(), WireType::of::<S::Error>()),
    ];
    let mut signals = S::SIGNALS.to_vec();
    signals.sort_by_key(|signal| signal.name);
    for signal in signals {
        parts.push((format!("signal {}", signal.name), (signal.wire_type)()));
    }
    contracts.entry("saga", S::NAME.to_owned(), &parts);
}

fn with_signals(types: &[WireType], signals: &[SignalType]) -> Vec<WireType> {
    let signals = signals.iter().map(|signal| (signal.wire_type)());
    types.iter().copied().chain(signals).collect()
}

impl Readers {
    #[inline(never)]
    fn check<'a>(
        mut self,
        check: &'a ValueCheck,
        saga: &'a StoredEntity,
        stored: Bytes,
    ) -> BoxFuture<'a, Finding> {
        Box::pin(async move {
            let Ok(Stored { state, .. }) = format::decode(&stored) else {
                return Ok(None);
            };
            let mismatch = match state.report() {
                Some(State::Completed(output)) => check.compare(&output, &mut self.output),
                Some(State::Compensated(Cause::Failed(error))) => {
                    check.compare(&error, &mut self.error)
                }
                _ => None,
            };
            if let Some(mismatch) = mismatch {
                return Ok(Some(format!("its result: {mismatch}")));
            }
            let entity = EntityId::new(self.kind.name, saga.key().clone());
            let steps = StepRecords::load(saga.system(), &entity, &state).await?;
            let mut state = steps.complete(&state);
            // A suspended saga has raised an alert, and must not block the release that fixes another.
            let Some(journal) = state.journal_mut().filter(|it| it.suspension.is_none()) else {
                return Ok(None);
            };
            let id = KeyBytes::decode::<String>(saga.key())?;
            let (read, differences) = observe(|| self.read(saga.system(), &id, journal));
            let obstacle = read
                .err()
                .filter(|it| it.is_in_value && !differences.has_unresolved_reference);
            Ok(obstacle.map(|obstacle| obstacle.reason))
        })
    }

    fn read(&self, system: &ActorSystem, id: &str, journal: &mut Journal) -> Result<(), Obstacle> {
        for signal in journal.signals.iter().filter(|it| Page::of(it).is_none()) {
            if let Some(declared) = self.signals.iter().find(|it| it.name == signal.name) {
                (declared.check)(signal)?;
            }
        }
        if !journal.awaits_start {
            self.kind.replay(system, id, journal)?;
        }
        Ok(())
    }
}
