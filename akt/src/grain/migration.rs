//! Encodes and restores the [migrated](super::GrainKind::migrate) fields of a grain that moves.
//!
//! Each field is sent after its length, in the order of registration. Another release may have sent more or fewer
//! fields, or values with fields that this one does not know. An activation carries those to its next handoff, so
//! that they outlast a rollback. A field that could not be encoded has no bytes.
//!
//! A position does not identify a field, because a later release may reuse that of a removed one. So the ID of the
//! program that has set a value precedes its length, and only that program restores a value that another has carried.

use std::any::Any;
use std::fmt::Display;
use std::hash::{Hash, Hasher};
use std::panic::Location;
use std::sync::OnceLock;

use xxhash_rust::xxh3::Xxh3;

use crate::wire::differences::SkippedSetField;
use crate::wire::{
    AlignedBuffer, CodecError, EncodeError, Marking, NamedError, NamedReader, ReadBack,
    UnknownFields, WireType,
};

type Save = dyn Fn(&mut dyn Any, &mut AlignedBuffer) -> Result<(), EncodeError> + Send + Sync;
type Restore = dyn Fn(&mut dyn Any, &[u8]) -> Result<(), CodecError> + Send + Sync;

/// The fields that a grain takes along.
#[derive(Default)]
pub(super) struct Migration {
    pub(super) fields: Vec<MigratedField>,
    /// The ID of the executable. The start sets it, if the executable can be read.
    pub(super) executable: OnceLock<u64>,
}

pub(super) struct MigratedField {
    pub(super) ty: WireType,
    /// The call of `migrate`, which identifies the field within an executable.
    pub(super) location: &'static Location<'static>,
    /// Decodes a value, and drops it.
    pub(super) read: fn(&mut NamedReader<'_>) -> Result<(), NamedError>,
    pub(super) save: Box<Save>,
    pub(super) restore: Box<Restore>,
}

/// What an activation has received, but has no place for.
#[derive(Default)]
pub(super) struct Carried {
    /// The unknown fields within each migrated field that has some, after that field's position.
    unknown: Vec<(usize, Box<UnknownFields>)>,
    /// The migrated fields after the last one of this release, as they were sent.
    pub(super) surplus: Vec<u8>,
}

impl Carried {
    pub(super) fn is_empty(&self) -> bool {
        self.unknown.is_empty() && self.surplus.is_empty()
    }
}

impl MigratedField {
    fn encode(
        &self,
        grain: &mut dyn Any,
        read_back: ReadBack,
    ) -> Result<AlignedBuffer, EncodeError> {
        let mut value = AlignedBuffer::new();
        value.marking = Some(Marking::Optional);
        value.read_back = read_back;
        (self.save)(grain, &mut value)?;
        Ok(value)
    }

    /// Sets the field to `value`, and returns the unknown fields in it if one of them is set.
    fn load(
        &self,
        grain: &mut dyn Any,
        value: &[u8],
    ) -> Result<Option<Box<UnknownFields>>, CodecError> {
        let search = SkippedSetField::search_with_codecs(self.ty);
        (self.restore)(grain, value)?;
        if search.finish().is_none() {
            return Ok(None);
        }

        let mut unknown = UnknownFields::read(value, &mut |input| (self.read)(input))?;
        if let Some(unknown) = &mut unknown {
            unknown.locate(self.encode(grain, ReadBack::Unchecked)?.as_slice());
        }
        Ok(unknown)
    }
}

impl Migration {
    /// Returns an ID that changes with the executable, and with the fields that it has registered.
    fn program(&self) -> [u8; 8] {
        let mut id = Xxh3::new();
        self.executable.get().hash(&mut id);
        for field in &self.fields {
            field.location.hash(&mut id);
        }
        id.finish().to_le_bytes()
    }

    pub(super) fn types(&self) -> impl Iterator<Item = WireType> {
        self.fields.iter().map(|field| field.ty)
    }

    /// Saves all that it can, and calls `report` for the rest: a value that its codec changes or refuses, or an
    /// unknown field whose place is not clear.
    pub(super) fn save(
        &self,
        grain: &mut dyn Any,
        mut carried: Carried,
        out: &mut AlignedBuffer,
        report: &dyn Fn(&dyn Display),
    ) {
        let program = self.program();
        for (position, field) in self.fields.iter().enumerate() {
            out.extend_from_slice(&program);
            let mut known = field.encode(grain, ReadBack::Whole);
            if let Err(error) = &known {
                report(error);
                // The grain leaves anyway, so a refusal would also lose the parts that the codec keeps.
                known = field.encode(grain, ReadBack::Unchecked);
            }
            let Ok(known) = known else {
                out.extend_from_slice(&0_u32.to_le_bytes());
                continue;
            };

            let mut value = known.as_slice();
            let mut merged = Vec::new();
            if let Some((_, unknown)) = carried.unknown.iter_mut().find(|it| it.0 == position) {
                match unknown.write(value, &mut merged) {
                    Ok(_) => value = &merged,
                    Err(lost) => report(&lost),
                }
            }

            let length = u32::try_from(value.len()).unwrap_or(u32::MAX);
            out.extend_from_slice(&length.to_le_bytes());
            out.extend_from_slice(value);
        }
        out.extend_from_slice(&carried.surplus);
    }

    /// Restores every field that it can, and returns the first error.
    pub(super) fn restore(
        &self,
        grain: &mut dyn Any,
        mut state: &[u8],
        carried: &mut Carried,
    ) -> Result<(), CodecError> {
        let program = self.program();
        // Every release has a first field of its own.
        let sender = state.first_chunk::<8>().copied();
        let mut result = Ok(());
        for (position, field) in self.fields.iter().enumerate() {
            let Some((setter, rest)) = state.split_first_chunk::<8>() else {
                return result;
            };
            let (length, rest) = rest.split_first_chunk().ok_or("the state is truncated")?;
            let length = usize::try_from(u32::from_le_bytes(*length))?;
            let (value, rest) = rest
                .split_at_checked(length)
                .ok_or("the state is truncated")?;
            state = rest;
            if value.is_empty() {
                continue;
            }
            if Some(*setter) != sender && *setter != program {
                let problem = "a value that another program has set was dropped, because it may \
                    belong to a removed field";
                result = result.and(Err(CodecError::from(problem)));
                continue;
            }
            match field.load(grain, value) {
                Ok(unknown) => carried.unknown.extend(unknown.map(|it| (position, it))),
                Err(error) => result = result.and(Err(error)),
            }
        }
        carried.surplus = state.to_vec();
        result
    }
}
