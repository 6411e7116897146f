//! Encodes and restores the [migrated](super::GrainKind::migrate) fields of a grain that moves.
//!
//! Each field is sent with its [label](field_labels), in the order of registration. Another release may have
//! sent more or fewer fields, or values with fields that this one does not know. An activation carries those to its
//! next handoff, so that they outlast a rollback. A field that could not be encoded has no bytes.
//!
//! A later release may reuse the position of a removed field. So each value has the ID of the program that has set it,
//! and only that program restores a carried value which no name identifies.

pub(super) mod field_labels;
pub(super) mod first_grain;
mod migrated_types;

use std::any::Any;
use std::fmt::Display;
use std::hash::{Hash, Hasher};
use std::ops::Range;
use std::panic::Location;
use std::sync::OnceLock;

use xxhash_rust::xxh3::Xxh3;

use self::field_labels::{FieldAddresses, Label, match_labels};
use self::first_grain::Successors;
use super::proto::{MigratedFields, ProgramId};
use crate::wire::differences::SkippedSetField;
use crate::wire::{
    AlignedBuffer, CodecError, EncodeError, Marking, NamedError, NamedReader, ReadBack, TypeShape,
    UnknownFields, WireType,
};

type Locate = dyn Fn(&mut dyn Any) -> Range<usize> + Send + Sync;
type Save = dyn Fn(&mut dyn Any, &mut AlignedBuffer) -> Result<(), EncodeError> + Send + Sync;
type Restore = dyn Fn(&mut dyn Any, &[u8]) -> Result<(), CodecError> + Send + Sync;

/// The fields that a grain takes along.
pub(super) struct Migration {
    /// Lists all fields of a grain.
    addresses: fn(&mut dyn Any) -> FieldAddresses,
    pub(super) fields: Vec<MigratedField>,
    /// The ID of the executable. The start sets it, if the executable can be read.
    pub(super) executable: OnceLock<u64>,
    /// The name of each field. Only a grain shows them, so a kind with a factory may learn them from its first activation.
    pub(super) names: OnceLock<Vec<String>>,
    /// The key of a grain that has run in the cluster, for which a starting node can call its own factory.
    pub(super) sample_key: OnceLock<Vec<u8>>,
    pub(super) successors: Successors,
    /// The positions of the fields whose type another field has too, grouped by type.
    same_typed: OnceLock<Vec<Vec<usize>>>,
}

pub(super) struct MigratedField {
    pub(super) ty: WireType,
    /// The name that `migrate_as` has declared.
    pub(super) name: Option<&'static str>,
    /// The call of `migrate`, which identifies the field within an executable.
    pub(super) location: &'static Location<'static>,
    /// Decodes a value, and drops it.
    pub(super) read: fn(&mut NamedReader<'_>) -> Result<(), NamedError>,
    /// Returns the memory of the field in a grain.
    pub(super) locate: Box<Locate>,
    pub(super) save: Box<Save>,
    pub(super) restore: Box<Restore>,
}

/// What an activation has received, but has no place for.
#[derive(Default)]
pub(super) struct Carried {
    /// The unknown fields within each migrated field that has some, after that field's position.
    unknown: Vec<(usize, Box<UnknownFields>)>,
    /// The migrated fields that match none of this release, as they were sent.
    pub(super) surplus: Vec<u8>,
}

impl Carried {
    pub(super) fn is_empty(&self) -> bool {
        self.unknown.is_empty() && self.surplus.is_empty()
    }
}

/// A migrated field in a handoff.
struct SentField<'a> {
    /// The ID of the program that has set the value.
    setter: ProgramId,
    label: Label<'a>,
    value: &'a [u8],
}

impl<'a> SentField<'a> {
    fn write(&self, write: &mut dyn FnMut(&[u8])) {
        write(&self.setter);
        write(&[u8::from(self.label.is_part)]);
        for bytes in [self.label.name, self.value] {
            let length = u32::try_from(bytes.len()).unwrap_or(u32::MAX);
            write(&length.to_le_bytes());
            write(bytes);
        }
    }

    /// Returns `None` if the state is truncated.
    fn read_all(mut state: &'a [u8]) -> Option<Vec<Self>> {
        let mut fields = Vec::new();
        while !state.is_empty() {
            let (&setter, rest) = state.split_first_chunk::<8>()?;
            let (&is_part, rest) = rest.split_first()?;
            let (name, rest) = split_after_length(rest)?;
            let (value, rest) = split_after_length(rest)?;
            let is_part = is_part != 0;
            fields.push(Self {
                setter,
                label: Label { name, is_part },
                value,
            });
            state = rest;
        }
        Some(fields)
    }
}

fn split_after_length(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let (length, rest) = bytes.split_first_chunk::<4>()?;
    rest.split_at_checked(usize::try_from(u32::from_le_bytes(*length)).ok()?)
}

impl MigratedField {
    fn label(&self, addresses: &FieldAddresses, memory: &Range<usize>) -> Label<'static> {
        let mut label = addresses.label(memory);
        if let Some(name) = self.name {
            label.name = name.as_bytes();
        }
        label
    }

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
    pub(super) fn new(addresses: fn(&mut dyn Any) -> FieldAddresses) -> Self {
        Self {
            addresses,
            fields: Vec::new(),
            executable: OnceLock::new(),
            names: OnceLock::new(),
            sample_key: OnceLock::new(),
            successors: Successors::default(),
            same_typed: OnceLock::new(),
        }
    }

    fn program(&self) -> ProgramId {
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

    pub(super) fn describe(&self) -> MigratedFields {
        let declared = self.fields.iter().map(|it| it.name.map(str::to_owned));
        MigratedFields {
            program: self.program(),
            types: self.types().map(TypeShape::of).collect(),
            names: self.names.get().cloned().or_else(|| declared.collect()),
        }
    }

    fn same_typed(&self) -> &[Vec<usize>] {
        self.same_typed.get_or_init(|| {
            let mut groups: Vec<(TypeShape, Vec<usize>)> = Vec::new();
            for (position, shape) in self.types().map(TypeShape::of).enumerate() {
                match groups.iter_mut().find(|(it, _)| *it == shape) {
                    Some((_, positions)) => positions.push(position),
                    None => groups.push((shape, vec![position])),
                }
            }
            let groups = groups.into_iter().map(|(_, positions)| positions);
            groups.filter(|positions| positions.len() > 1).collect()
        })
    }

    fn labels(&self, grain: &mut dyn Any) -> Vec<Label<'static>> {
        let addresses = (self.addresses)(grain);
        let mut labels = Vec::new();
        for field in &self.fields {
            labels.push(field.label(&addresses, &(field.locate)(grain)));
        }

        // A declared name that no other value has identifies a part, as a field's name does the field.
        let names: Vec<_> = labels.iter().map(|label| label.name).collect();
        for (label, field) in labels.iter_mut().zip(&self.fields) {
            let is_unique = names.iter().filter(|name| **name == label.name).count() == 1;
            label.is_part &= !(field.name.is_some() && is_unique);
        }
        labels
    }

    /// Sets [`Self::names`], unless an earlier grain has.
    pub(super) fn learn_names(&self, grain: &mut dyn Any) {
        self.names.get_or_init(|| {
            let labels = self.labels(grain).into_iter();
            let names = labels.map(|label| String::from_utf8_lossy(label.name).into_owned());
            names.collect()
        });
    }

    /// Fails if only the order of their calls tells two values apart, because nothing would notice its change.
    pub(super) fn check_names(&self, grain: &mut dyn Any) -> Result<(), String> {
        for positions in self.same_typed() {
            let addresses = (self.addresses)(grain);
            let mut seen: Vec<(&[u8], Range<usize>)> = Vec::new();
            for field in positions.iter().filter_map(|it| self.fields.get(*it)) {
                let memory = (field.locate)(grain);
                let name = field.label(&addresses, &memory).name;
                if seen.iter().any(|it| it.0 == name && it.1 != memory) {
                    return Err(format!(
                        "it migrates two values of the type `{}` that have no distinct names, so a later \
                         release could exchange them; make each a named field of the grain, or name \
                         each with `migrate_as`",
                        field.ty.rust_name
                    ));
                }
                if !memory.is_empty() {
                    seen.push((name, memory));
                }
            }
        }
        Ok(())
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
        let setter = self.program();
        let labels = self.labels(grain);
        for (position, (field, label)) in self.fields.iter().zip(labels).enumerate() {
            let mut known = field.encode(grain, ReadBack::Whole);
            if let Err(error) = &known {
                report(error);
                // The grain leaves anyway, so a refusal would also lose the parts that the codec keeps.
                known = field.encode(grain, ReadBack::Unchecked);
            }

            let mut value = known
                .as_ref()
                .map(AlignedBuffer::as_slice)
                .unwrap_or_default();
            let mut merged = Vec::new();
            if known.is_ok()
                && let Some((_, unknown)) = carried.unknown.iter_mut().find(|it| it.0 == position)
            {
                match unknown.write(value, &mut merged) {
                    Ok(_) => value = &merged,
                    Err(lost) => report(&lost),
                }
            }

            let sent = SentField {
                setter,
                label,
                value,
            };
            sent.write(&mut |bytes| out.extend_from_slice(bytes));
        }
        out.extend_from_slice(&carried.surplus);
    }

    /// Restores every field that it can, and returns the first error.
    pub(super) fn restore(
        &self,
        grain: &mut dyn Any,
        state: &[u8],
        carried: &mut Carried,
    ) -> Result<(), CodecError> {
        let sent = SentField::read_all(state).ok_or("the state is truncated")?;
        let own = self.labels(grain);
        let labels: Vec<_> = sent.iter().map(|field| field.label).collect();

        let program = self.program();
        // Every release has a first field of its own.
        let sender = sent.first().map(|field| field.setter);
        let positions = match_labels(&labels, &own);
        let has_new_field = positions.iter().flatten().count() < own.len();
        let mut result = Ok(());
        for (theirs, position) in sent.iter().zip(positions) {
            let Some(position) = position else {
                // The start refuses this, unless it was accepted or is a rollback.
                if has_new_field && Some(theirs.setter) == sender {
                    let name = String::from_utf8_lossy(theirs.label.name);
                    let problem = format!(
                        "the value {name:?} has no field in this release; if it was renamed, use `migrate_as`"
                    );
                    result = result.and(Err(CodecError::from(problem)));
                }
                theirs.write(&mut |bytes| carried.surplus.extend_from_slice(bytes));
                continue;
            };
            let Some((field, &label)) = self.fields.get(position).zip(own.get(position)) else {
                unreachable!("invariant: each migrated field has a label");
            };
            if theirs.value.is_empty() {
                continue;
            }

            let is_foreign = Some(theirs.setter) != sender && theirs.setter != program;
            if is_foreign && !theirs.label.is_same_field(label) {
                let problem = "a value that another program has set was dropped, because it may \
                    belong to a removed field";
                result = result.and(Err(CodecError::from(problem)));
                continue;
            }
            match field.load(grain, theirs.value) {
                Ok(unknown) => carried.unknown.extend(unknown.map(|it| (position, it))),
                Err(error) => result = result.and(Err(error)),
            }
        }
        result
    }
}
