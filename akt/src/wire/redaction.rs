//! Finds the types whose `Debug` output must not be logged.

use std::any::TypeId;
use std::cell::RefCell;
use std::collections::BTreeMap;

use crate::wire::{SchemaWriter, Wire};

thread_local! {
    /// Saves describing a type for each span.
    static KNOWN: RefCell<BTreeMap<TypeId, bool>> = const { RefCell::new(BTreeMap::new()) };
}

/// Returns `true` if `T` has, at any depth, a redacted field in a type whose `Debug` impl
/// `#[message]` did not generate.
pub(crate) fn may_show_redacted<T: Wire>() -> bool {
    look_up(TypeId::of::<T>(), SchemaWriter::visit::<T>)
}

fn look_up(id: TypeId, visit: fn(&mut SchemaWriter)) -> bool {
    let describe = || {
        let mut schema = SchemaWriter::default();
        visit(&mut schema);
        schema.may_show_redacted
    };
    let known = KNOWN.try_with(|known| *known.borrow_mut().entry(id).or_insert_with(describe));
    known.unwrap_or(true)
}
