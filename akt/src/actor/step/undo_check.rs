//! Refuses the undos that the compiler cannot check, and that would erase or outdate an actor's memory.

use std::any::TypeId;
use std::cell::RefCell;
use std::collections::BTreeMap;

use super::StoredSchema;
use crate::actor::store_error::{StoreError, StoreErrorKind};
use crate::actor::traits::{Actor, Protocol};

/// A stored field that may hold skipped data, and whose type is not `Clone`.
#[derive(Debug, Clone, Copy, thiserror::Error)]
#[error(
    "the stored field `{0}` is not `Clone`, so an undo would reset any data that a codec in it skips; derive \
     `Clone` for its type, or add an `#[on(abort)]` hook that repairs such data"
)]
pub(crate) struct UnrestorableField(pub(crate) &'static str);

/// What the undos of a durable actor without an abort hook must not meet.
#[derive(Clone, Copy)]
pub(crate) struct UndoCheck {
    actor: TypeId,
    describe: fn(&mut StoredSchema),
    /// The fields that a handler may change before its error or its lost claim undoes it. `None` stands for all.
    undone_fields: Option<&'static [&'static str]>,
    /// A handler may change a transient field without `keep`.
    has_cache: bool,
}

impl UndoCheck {
    /// Returns `None` if the actor is not durable, or repairs its memory itself.
    pub(crate) const fn of<A: Actor>() -> Option<Self> {
        let Some(durability) = A::DURABILITY else {
            return None;
        };
        if A::HAS_ABORT {
            return None;
        }
        Some(Self {
            actor: TypeId::of::<A>(),
            describe: durability.describe,
            undone_fields: if durability.has_unique_index {
                None
            } else {
                A::Protocol::UNDONE_FIELDS
            },
            has_cache: A::Protocol::NEEDS_ABORT_HOOK,
        })
    }

    /// Fails if the actor's own handlers can cause such an undo.
    pub(crate) fn at_start(&self) -> Result<(), UnrestorableField> {
        match self.undone_fields {
            Some([]) => Ok(()),
            undone => self.check_fields(undone),
        }
    }

    /// Fails if the abort of a transaction would be such an undo. The compiler sees a cache only if the
    /// transaction names the actor's type, which one through a protocol does not.
    pub(crate) fn in_transaction(&self) -> Result<(), StoreError> {
        if self.has_cache {
            let detail = "an aborted transaction does not restore this grain's `#[transient]` fields; mark them \
                `#[transient(keep)]`, or repair them in an `#[on(abort)]` hook";
            return Err(StoreError::new(StoreErrorKind::Config, detail));
        }
        Ok(self.check_fields(None)?)
    }

    fn check_fields(&self, undone: Option<&[&str]>) -> Result<(), UnrestorableField> {
        thread_local! {
            /// Describing the fields of an actor is too slow for each activation or transaction.
            static UNRESTORABLE: RefCell<BTreeMap<TypeId, Vec<&'static str>>> = RefCell::default();
        }
        UNRESTORABLE.with_borrow_mut(|known| {
            let fields = known
                .entry(self.actor)
                .or_insert_with(|| self.unrestorable());
            let mut fields = fields.iter().copied();
            match fields.find(|field| undone.is_none_or(|undone| undone.contains(field))) {
                Some(field) => Err(UnrestorableField(field)),
                None => Ok(()),
            }
        })
    }

    fn unrestorable(&self) -> Vec<&'static str> {
        let mut schema = StoredSchema::default();
        (self.describe)(&mut schema);
        let types = schema.types.iter();
        let fields =
            types.filter(|(name, ty)| schema.uncloned.contains(name) && ty.may_skip_data());
        fields.map(|(name, _)| *name).collect()
    }
}

impl From<UnrestorableField> for StoreError {
    fn from(field: UnrestorableField) -> Self {
        Self::new(StoreErrorKind::Config, field)
    }
}
