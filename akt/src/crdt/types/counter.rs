//! Counters, which have one entry per writer.

use crate::crdt::error::CrdtError;
use crate::crdt::proto::state::sum;
use crate::crdt::types::{Crdt, Entries, Replicated};
use crate::wire::DecodeError;

/// A counter in a map has entries under several paths if the type of the map's keys has changed.
fn total(entries: Entries<'_>) -> i128 {
    let paths = entries.all.chunk_by(|a, b| a.path == b.path);
    paths.map(sum).fold(0, i128::saturating_add)
}

/// A counter that only grows. If concurrent updates overflow it, reads saturate.
#[derive(Debug, Clone)]
pub struct GCounter(());

impl Crdt for GCounter {
    type Value = u64;

    fn type_name() -> String {
        "GCounter".into()
    }

    fn read(entries: Entries<'_>) -> Result<u64, DecodeError> {
        Ok(total(entries).try_into().unwrap_or(u64::MAX))
    }
}

impl Replicated<'_, GCounter> {
    /// Adds `amount` to the counter.
    pub fn increment(&mut self, amount: u64) {
        add(self, amount.into());
    }
}

/// A counter that grows and shrinks. If concurrent updates overflow it, reads saturate.
#[derive(Debug, Clone)]
pub struct PNCounter(());

impl Crdt for PNCounter {
    type Value = i64;

    fn type_name() -> String {
        "PNCounter".into()
    }

    fn read(entries: Entries<'_>) -> Result<i64, DecodeError> {
        let sum = total(entries);
        Ok(sum
            .try_into()
            .unwrap_or(if sum < 0 { i64::MIN } else { i64::MAX }))
    }
}

impl Replicated<'_, PNCounter> {
    /// Adds `amount` to the counter.
    pub fn increment(&mut self, amount: u64) {
        add(self, amount.into());
    }

    /// Subtracts `amount` from the counter.
    pub fn decrement(&mut self, amount: u64) {
        add(self, -i128::from(amount));
    }
}

fn add<T: Crdt<Value: TryFrom<i128> + Into<i128>>>(counter: &mut Replicated<'_, T>, amount: i128) {
    if T::Value::try_from(counter.value().into() + amount).is_err() {
        counter.transaction.fail(CrdtError::Overflow);
    }
    counter.transaction.add(counter.base, &counter.path, amount);
}
