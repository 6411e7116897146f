//! Restores the stored fields of an actor one by one, so that an undo keeps the data that codecs skip.
//!
//! A field gets back its clone, if one was taken. It is decoded only if it then differs from its saved encoding.

use std::any::Any;
use std::fmt;

use super::ticket::Gated;
use crate::base::panic::contain;
use crate::wire::inspect::Field;
use crate::wire::{AlignedBuffer, NamedError, NamedReader, NamedWriter, Part, Purpose};

/// The clone of a stored field, or `None` if its type is not `Clone`.
pub(crate) type FieldClone = Option<Box<dyn Any + Send>>;

/// The clones of an actor's stored fields, in the order of their declaration.
#[derive(Debug, Default)]
pub struct FieldClones(Vec<FieldClone>);

impl FieldClones {
    /// Adds the clone of the next field.
    pub fn push(&mut self, clone: FieldClone) {
        self.0.push(clone);
    }
}

impl Drop for FieldClones {
    fn drop(&mut self) {
        if self.0.is_empty() {
            return;
        }
        // The gate may be locked, so a user's destructor must neither send through it nor unwind.
        let _ungated = Gated::enter(None);
        contain(|| self.0.clear());
    }
}

/// The stored fields before a step. Generated code takes them in the order of their declaration.
pub struct SavedFields<'a> {
    encoded: std::vec::IntoIter<Field<'a>>,
    clones: std::vec::IntoIter<FieldClone>,
    /// Why the store would have refused the saved fields.
    refusals: &'a str,
}

impl<'a> SavedFields<'a> {
    pub(crate) fn new(encoded: Vec<Field<'a>>, mut clones: FieldClones, refusals: &'a str) -> Self {
        Self {
            encoded: encoded.into_iter(),
            clones: std::mem::take(&mut clones.0).into_iter(),
            refusals,
        }
    }

    /// Takes the clone of the next field.
    pub fn next_clone(&mut self) -> FieldClone {
        self.clones.next().flatten()
    }

    /// Decodes the next field, unless it is unchanged. The encoding of a collection does not show its changes.
    ///
    /// # Errors
    /// Fails if the saved encoding cannot be read.
    pub fn restore<T>(
        &mut self,
        field: &mut T,
        is_collection: bool,
        part: Part<T>,
    ) -> Result<(), NamedError> {
        let is_comparable = !is_collection;
        let changed = self.next_if_changed(is_comparable, &|out| (part.put)(field, out))?;
        let Some(saved) = changed else {
            return Ok(());
        };
        NamedReader::read_stored(saved, &mut |input| {
            *field = (part.take)(input)?;
            Ok(())
        })
    }

    /// Returns the saved encoding of the next field, unless `put` writes the same.
    fn next_if_changed(
        &mut self,
        is_comparable: bool,
        put: &dyn Fn(&mut NamedWriter<'_>),
    ) -> Result<Option<&'a [u8]>, NamedError> {
        let Some(saved) = self.encoded.next() else {
            return Err(NamedError::new("the copy of the state lacks a field"));
        };
        if !is_comparable {
            return Ok(Some(saved.value));
        }
        let mut buffer = AlignedBuffer::with_limit(usize::MAX).with_purpose(Purpose::Snapshot);
        let mut writer = NamedWriter::new(&mut buffer, None);
        put(&mut writer);
        // A codec that loses a part of a new value may still write the same bytes.
        let is_exact = self.refusals.contains(&writer.refusals) && writer.finish().is_ok();
        let is_unchanged = is_exact && buffer.as_slice() == saved.value;
        Ok((!is_unchanged).then_some(saved.value))
    }
}

impl fmt::Debug for SavedFields<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SavedFields").finish_non_exhaustive()
    }
}
