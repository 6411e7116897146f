//! Custom codecs, as in `#[message(codec = json)]`.
//!
//! A value with a custom codec is an opaque byte string, whether sent alone or nested in an rkyv
//! message. The codec is responsible for the format and for schema evolution. Nodes compare only
//! the names of the type and the codec.

use core::error::Error;
use core::fmt;

use rkyv::bytecheck::CheckBytes;
use rkyv::munge::munge;
use rkyv::rancor::{Fallible, Source};
use rkyv::ser::{Allocator, Writer};
use rkyv::vec::{ArchivedVec, VecResolver};
use rkyv::{Deserialize, Place, Portable};

use crate::base::exposure::{Exposure, exposure_of};
use crate::wire::check::without_checks;
use crate::wire::contents::comparable;
use crate::wire::differences;
use crate::wire::document::Structure;
use crate::wire::{
    CodedOrder, EncodeError, NamedError, NamedReader, NamedWriter, Purpose, ReadBack, SchemaWriter,
};

/// An error returned by a custom codec.
pub type CodecError = Box<dyn Error + Send + Sync>;

/// A codec that serializes `T` in place of rkyv. Select it with `#[message(codec = …)]`, on a
/// type or on one of its fields.
///
/// ```
/// # #[cfg(feature = "macros")] {
/// use akt::prelude::*;
/// use akt::wire::{CodecError, MessageCodec};
///
/// /// Encodes a note as plain UTF-8.
/// pub struct Plain;
///
/// impl MessageCodec<Note> for Plain {
///     const NAME: &'static str = "plain";
///
///     fn encode(note: &Note, out: &mut Vec<u8>) -> Result<(), CodecError> {
///         out.extend_from_slice(note.0.as_bytes());
///         Ok(())
///     }
///
///     fn decode(bytes: &[u8]) -> Result<Note, CodecError> {
///         Ok(Note(std::str::from_utf8(bytes)?.to_owned()))
///     }
/// }
///
/// #[message(codec = Plain)]
/// pub struct Note(pub String);
/// # }
/// ```
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a codec for `{T}`",
    label = "no codec for this type",
    note = "`json`, `cbor` and `protobuf` require the akt feature of the same name; a custom codec must implement `MessageCodec<{T}>`"
)]
pub trait MessageCodec<T> {
    /// The codec name that nodes compare. Change it when the format changes incompatibly.
    const NAME: &'static str;

    /// Appends the serialized value to `out`.
    ///
    /// # Errors
    ///
    /// Fails if the value cannot be serialized.
    fn encode(value: &T, out: &mut Vec<u8>) -> Result<(), CodecError>;

    /// Deserializes exactly one value from untrusted input.
    ///
    /// # Errors
    ///
    /// Fails if the input is not a valid `T`.
    fn decode(bytes: &[u8]) -> Result<T, CodecError>;

    /// What writes the values.
    #[doc(hidden)]
    const KIND: CodecKind = CodecKind::Other;

    /// Whether values are addresses. An address has one encoding, and decoding it has side effects.
    #[doc(hidden)]
    const IS_ADDRESS: bool = false;

    /// Lets a stored value keep the fields that `decode` ignores.
    #[doc(hidden)]
    const STRUCTURE: Option<Structure> = None;

    /// Takes the place of `check_encoded` for an address, which may not outlive its target.
    #[doc(hidden)]
    fn note_stored_address(_encoded: &[u8]) {}

    /// Checks that `value` can be read back from its encoding, before it is stored.
    ///
    /// # Errors
    ///
    /// Fails if it cannot.
    #[doc(hidden)]
    fn check_encoded(_value: &T, encoded: &[u8]) -> Result<(), CodecError> {
        without_checks(|| Self::decode(encoded)).map(drop)
    }

    /// Checks that `encoded` is read as `value`, before it is stored or sent.
    ///
    /// # Errors
    ///
    /// Fails if it is known to be read as another value.
    #[doc(hidden)]
    fn check_unchanged(value: &T, encoded: &[u8], made_up: MadeUp) -> Result<(), CodecError> {
        Self::check_written_fields(value, encoded, made_up)?;
        let found = Self::unwritten_fields(value);
        match found.fields.first() {
            Some(field) => Err(unwritten::<T>(Self::NAME, field.name)),
            None if found.has_flattened => Err(incomparable::<T>(Self::NAME)),
            None => Ok(()),
        }
    }

    /// Returns the fields in `value` that the codec reads, but never writes.
    #[doc(hidden)]
    fn unwritten_fields(_value: &T) -> Unwritten {
        Unwritten::default()
    }

    /// Returns the fields and map entries that the codec writes for `value`, at any depth.
    #[doc(hidden)]
    fn written_fields(_value: &T) -> Vec<WrittenField> {
        Vec::new()
    }

    /// Returns `true` if `same` notices that an unwritten field is set to a value that the codec makes up.
    #[doc(hidden)]
    fn is_covered(_value: &T, _field: UnwrittenField, _same: &dyn Fn(&T, &T) -> bool) -> bool {
        false
    }

    /// Returns what is known about the type of an unwritten field.
    #[doc(hidden)]
    fn field_type(_value: &T, _field: UnwrittenField) -> FieldType {
        FieldType::Other
    }

    /// Like `check_unchanged`, but ignores the fields that the codec does not write.
    ///
    /// # Errors
    ///
    /// Fails if the value that is read from `encoded` would be written differently.
    #[doc(hidden)]
    fn check_written_fields(
        _value: &T,
        _encoded: &[u8],
        _made_up: MadeUp,
    ) -> Result<(), CodecError> {
        Ok(())
    }

    /// Returns `false` if a value is known to hold nothing that its encoding lacks. serde's traits do not reveal a
    /// field with `#[serde(skip)]`, and another codec reveals no field at all.
    #[doc(hidden)]
    #[must_use]
    fn may_skip_data() -> bool {
        !Self::IS_ADDRESS
    }

    /// Writes `value` as if it had no codec, if it is a wire type. The purpose of `out` is a visit.
    #[doc(hidden)]
    fn visit(_value: &T, _out: &mut NamedWriter<'_>) {}

    /// Records the wire types inside a value, which may have hidden fields.
    #[doc(hidden)]
    fn annotate_parts(_schema: &mut SchemaWriter) {}

    /// Runs the checks of the messages that the codec finds in `value`.
    #[doc(hidden)]
    fn run_checks(_value: &T, _out: &mut NamedWriter<'_>) {}

    /// Writes `value` for a comparison.
    ///
    /// Where order is ignored, equal values must give equal bytes. The default knows nothing about
    /// the format, so it also equates values whose encodings are permutations of each other.
    ///
    /// # Errors
    ///
    /// Fails if the value cannot be serialized.
    #[doc(hidden)]
    fn put_comparable(value: &T, out: &mut NamedWriter<'_>) -> Result<(), CodecError> {
        let mut encoded = Vec::new();
        Self::encode(value, &mut encoded)?;
        put_comparable_bytes(encoded, out);
        Ok(())
    }
}

/// What writes the values of a codec.
#[doc(hidden)]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CodecKind {
    /// The type's serde impls write them.
    Serde,
    /// Nothing is written, because the field is declared to be no part of its message.
    Skip,
    /// Any other code writes them.
    Other,
}

/// The fields in a value that its codec reads, but never writes.
#[doc(hidden)]
#[derive(Debug, Default)]
pub struct Unwritten {
    /// A field occurs once for each struct that has it.
    pub(super) fields: Vec<UnwrittenField>,
    /// The value has a part that does not reveal its fields, so there may be more.
    pub(super) is_incomplete: bool,
    /// One such part has a `flatten` field. Unlike those of an enum, its fields cannot be searched for.
    pub(super) has_flattened: bool,
}

/// One of the [`Unwritten`] fields.
#[doc(hidden)]
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct UnwrittenField {
    /// The name of the nearest field around the struct, because `PartialEq` may cover only one use of a struct.
    pub(super) within: &'static str,
    /// The name of the struct or enum.
    pub(super) owner: &'static str,
    pub(super) name: &'static str,
    /// Identifies the struct, if serde hides its list of names.
    pub(super) hidden_site: Option<u64>,
}

/// A field or a map entry that a codec writes.
#[doc(hidden)]
#[derive(Debug)]
pub struct WrittenField {
    pub(super) name: String,
    /// The value, if it is a text, as the tag of an enum is.
    pub(super) text: Option<String>,
    /// The value is, or contains, a struct with a `flatten` field.
    pub(super) has_flattened: bool,
}

/// What is known about the type of an [`UnwrittenField`].
#[doc(hidden)]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FieldType {
    /// It has only one value.
    Empty,
    /// Any other type.
    Other,
}

/// Whether a written field may be replaced whenever the value is read, as by a new ID.
#[doc(hidden)]
#[derive(Debug, Clone, Copy)]
pub enum MadeUp {
    /// No code has seen the field's value, or the bytes only serve to detect a change.
    Accepted,
    /// The reader would get another value than the writer had.
    Refused,
}

/// Returns `true` if `C` is, or refers to, a map or a set that is known to have no order.
pub(super) fn is_hash_table<C>() -> bool {
    let name = core::any::type_name::<C>().trim_start_matches('&');
    let path = name.split('<').next().unwrap_or_default();
    (path.starts_with("std::") || path.starts_with("hashbrown::"))
        && (path.ends_with("::HashMap") || path.ends_with("::HashSet"))
}

/// Writes the output of a codec whose format is unknown, for a comparison.
pub(crate) fn put_comparable_bytes(mut encoded: Vec<u8>, out: &mut NamedWriter<'_>) {
    if out.purpose() == Purpose::Comparison(CodedOrder::Ignored) {
        encoded.sort_unstable();
    }
    out.bytes(&encoded);
}

/// The JSON codec for serde types: `#[message(codec = json)]`. Requires the `json` feature.
#[derive(Debug)]
pub struct Json;

/// The CBOR (RFC 8949) codec for serde types: `#[message(codec = cbor)]`. Requires the `cbor`
/// feature.
#[derive(Debug)]
pub struct Cbor;

/// The codec of `#[message(codec = protobuf)]`, for prost 0.14 messages. Requires the `protobuf`
/// feature.
#[derive(Debug)]
pub struct Protobuf;

/// A type with a custom codec. Implemented by `#[message(codec = …)]`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` has no custom codec",
    note = "add `#[message(codec = …)]`"
)]
pub trait Coded: Sized + Send + 'static {
    /// The stable name of the type.
    const NAME: &'static str;
    /// The codec that serializes the type.
    type Codec: MessageCodec<Self>;
}

/// The output of a custom codec, embedded in an rkyv message.
///
/// rkyv needs the comparisons for a map's key. A map is decoded by visiting its entries, so they need not
/// agree with those of the original type.
#[doc(hidden)]
#[derive(Portable, CheckBytes, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[bytecheck(crate = rkyv::bytecheck)]
#[rkyv(crate = rkyv)]
#[repr(C)]
pub struct ArchivedCoded {
    bytes: ArchivedVec<u8>,
}

impl fmt::Debug for ArchivedCoded {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ArchivedCoded({} bytes)", self.bytes.len())
    }
}

/// The position and length of a codec's output.
pub struct CodedResolver {
    length: usize,
    bytes: VecResolver,
}

impl fmt::Debug for CodedResolver {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "CodedResolver({} bytes)", self.length)
    }
}

/// Adapts a codec error to rkyv's error traits.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct CodecFailure(CodecError);

fn written<C: MessageCodec<T>, T>(value: &T) -> Result<Vec<u8>, CodecError> {
    let mut bytes = Vec::new();
    C::encode(value, &mut bytes)?;
    Ok(bytes)
}

/// Implements `Serialize::serialize` for a type with a codec.
///
/// # Errors
///
/// Returns the codec's error.
pub fn serialize_coded<T: Coded, S>(value: &T, out: &mut S) -> Result<CodedResolver, S::Error>
where
    S: Fallible<Error: Source> + Writer + Allocator + ?Sized,
{
    serialize_by::<T::Codec, T, S>(value, out)
}

pub(super) fn serialize_by<C: MessageCodec<T>, T, S>(
    value: &T,
    out: &mut S,
) -> Result<CodedResolver, S::Error>
where
    S: Fallible<Error: Source> + Writer + Allocator + ?Sized,
{
    let bytes = written::<C, T>(value).map_err(|error| match error.downcast::<EncodeError>() {
        Ok(error) => S::Error::new(*error),
        Err(error) => S::Error::new(CodecFailure(error)),
    })?;
    C::check_unchanged(value, &bytes, MadeUp::Refused)
        .map_err(|error| S::Error::new(CodecFailure(error)))?;
    Ok(CodedResolver {
        length: bytes.len(),
        bytes: ArchivedVec::<u8>::serialize_from_slice(&bytes, out)?,
    })
}

/// `Archive::resolve` of a type with a codec.
pub fn resolve_coded(resolver: CodedResolver, out: Place<ArchivedCoded>) {
    munge!(let ArchivedCoded { bytes } = out);
    ArchivedVec::resolve_from_len(resolver.length, resolver.bytes, bytes);
}

impl<T: Coded, D: Fallible<Error: Source> + ?Sized> Deserialize<T, D> for ArchivedCoded {
    fn deserialize(&self, _: &mut D) -> Result<T, D::Error> {
        deserialize_by::<T::Codec, T, D::Error>(self)
    }
}

pub(super) fn deserialize_by<C: MessageCodec<T>, T, E: Source>(
    archived: &ArchivedCoded,
) -> Result<T, E> {
    decode_noting_ignored::<C, T>(archived.bytes.as_slice())
        .map_err(|error| E::new(CodecFailure(error)))
}

fn decode_noting_ignored<C: MessageCodec<T>, T>(bytes: &[u8]) -> Result<T, CodecError> {
    let value = without_checks(|| C::decode(bytes))?;
    if let Some(structure) = C::STRUCTURE
        && differences::is_searching_codecs()
        && let Ok(known) = written::<C, T>(&value)
    {
        differences::note_ignored(structure.ignored_set_fields(bytes, &known, meaning::<C, T>));
    }
    Ok(value)
}

fn meaning<C: MessageCodec<T>, T>(bytes: &[u8]) -> Option<Vec<u8>> {
    let value = without_checks(|| C::decode(bytes)).ok()?;
    Some(comparable(|out| drop(C::put_comparable(&value, out))))
}

/// Returns what `bytes` expose, or `None` if `T` does not read all of them. The rest may belong to a hidden
/// field of another release.
fn examine<C: MessageCodec<T>, T>(bytes: &[u8]) -> Option<Exposure> {
    let value = without_checks(|| C::decode(bytes)).ok()?;
    let (known, exposure) = exposure_of(|| written::<C, T>(&value));
    if exposure != Exposure::None {
        return Some(exposure);
    }

    let known = known.ok()?;
    let is_read_whole = match C::STRUCTURE {
        Some(structure) => {
            let ignored = structure.ignored_set_fields(bytes, &known, meaning::<C, T>);
            ignored.is_empty()
        }
        None => C::KIND != CodecKind::Skip || known == bytes,
    };
    is_read_whole.then_some(exposure)
}

/// `Schema::describe` of a type with a codec.
pub fn describe_coded<T: Coded>(schema: &mut SchemaWriter) {
    schema.coded(T::NAME, <T::Codec as MessageCodec<T>>::NAME);
    schema.skips_data |= <T::Codec as MessageCodec<T>>::may_skip_data();
    // The description does not say what the value contains.
    if !<T::Codec as MessageCodec<T>>::IS_ADDRESS {
        schema.note_check();
    }

    let kind = <T::Codec as MessageCodec<T>>::KIND;
    schema.has_serde_codec |= kind == CodecKind::Serde;
    if kind != CodecKind::Skip && <T::Codec as MessageCodec<T>>::may_skip_data() {
        schema.opaque_format = Some(<T::Codec as MessageCodec<T>>::NAME);
    }

    <T::Codec as MessageCodec<T>>::annotate_parts(schema);
    if let Some(outline) = &mut schema.outline {
        outline.secrets.is_serde_codec = kind == CodecKind::Serde;
        if !<T::Codec as MessageCodec<T>>::IS_ADDRESS {
            outline.secrets.examine = Some(examine::<T::Codec, T>);
        }
    }
}

/// `Schema::put` of a type with a codec.
pub fn put_coded<T: Coded>(value: &T, out: &mut NamedWriter<'_>) {
    // The caller visits the fields itself, so `visit` would call it again.
    match out.purpose() {
        Purpose::Check => out.inside_codec(|out| T::Codec::run_checks(value, out)),
        Purpose::Inspection => {}
        _ => put_by::<T::Codec, T>(value, out),
    }
}

pub(super) fn put_by<C: MessageCodec<T>, T>(value: &T, out: &mut NamedWriter<'_>) {
    // A visit needs no bytes, and encoding an address would export its target.
    if out.purpose().is_visit() {
        return out.inside_codec(|out| {
            C::visit(value, out);
            if out.purpose() == Purpose::Check {
                C::run_checks(value, out);
            }
        });
    }
    if out.purpose() == Purpose::Depth {
        return;
    }
    out.has_coded_value |= !C::IS_ADDRESS;
    let result = if matches!(out.purpose(), Purpose::Comparison(_)) && !C::IS_ADDRESS {
        out.mark_coded_order();
        C::put_comparable(value, out)
    } else if out.purpose() == Purpose::Snapshot && !C::IS_ADDRESS {
        return put_snapshot::<C, T>(value, out);
    } else {
        put_checked::<C, T>(value, out)
    };
    if let Err(error) = result {
        out.fail(EncodeError::of_codec(&error));
    }
}

fn put_snapshot<C: MessageCodec<T>, T>(value: &T, out: &mut NamedWriter<'_>) {
    let mut bytes = Vec::new();
    let written = C::encode(value, &mut bytes)
        .and_then(|()| C::check_unchanged(value, &bytes, MadeUp::Accepted));
    if let Err(error) = written {
        out.refusals.push_str(&error.to_string());
    }
    out.bytes(&bytes);
}

fn put_checked<C: MessageCodec<T>, T>(
    value: &T,
    out: &mut NamedWriter<'_>,
) -> Result<(), CodecError> {
    let (bytes, exposure) = exposure_of(|| written::<C, T>(value));
    let bytes = bytes?;
    if exposure != Exposure::None {
        out.mark_secret_bytes();
    }

    check_written::<C, T>(value, &bytes, out.purpose(), out.read_back())?;
    out.bytes(&bytes);
    Ok(())
}

fn check_written<C: MessageCodec<T>, T>(
    value: &T,
    bytes: &[u8],
    purpose: Purpose,
    read_back: ReadBack,
) -> Result<(), CodecError> {
    if purpose == Purpose::Storage {
        if C::IS_ADDRESS {
            C::note_stored_address(bytes);
            return Ok(());
        }
        let checked = C::check_encoded(value, bytes);
        checked.map_err(|error| unreadable(core::any::type_name::<T>(), C::NAME, &error))?;
    }
    match read_back {
        ReadBack::Whole => C::check_unchanged(value, bytes, MadeUp::Refused),
        ReadBack::Request => C::check_unchanged(value, bytes, MadeUp::Accepted),
        ReadBack::WrittenFields => C::check_written_fields(value, bytes, MadeUp::Refused),
        ReadBack::Unchecked => Ok(()),
    }
}

/// The refusal of a `T` that is read back as another value.
#[cold]
pub(super) fn changed<T>(codec: &str) -> CodecError {
    let name = core::any::type_name::<T>();
    let reason = format!(
        "the {codec} codec would change this `{name}`, for example by skipping a field; convert it \
         to a `#[message]` type without a codec"
    );
    reason.into()
}

/// The refusal of a `T` with a field that is never written, and that cannot be compared with its default.
#[cold]
pub(super) fn unwritten<T>(codec: &str, field: &str) -> CodecError {
    let name = core::any::type_name::<T>();
    let reason = format!(
        "the {codec} codec never writes `{field}` in this `{name}`; convert it to a `#[message]` type \
         without a codec, or derive `PartialEq` and `Debug` for it, and leave the field at its default"
    );
    reason.into()
}

/// The refusal of a `T` whose fields serde hides, and that cannot be compared.
#[cold]
pub(super) fn incomparable<T>(codec: &str) -> CodecError {
    let name = core::any::type_name::<T>();
    let reason = format!(
        "akt cannot tell whether the {codec} codec writes all of this `{name}`, because it uses `flatten`, \
         `untagged` or `tag`; derive `PartialEq` or `Debug` (`Debug` if it has a `#[serde(skip)]` field), and \
         name the type without a type parameter"
    );
    reason.into()
}

/// The refusal of a `T` whose fields are hidden by both serde and `Debug`.
#[cold]
pub(super) fn partly_shown<T>(codec: &str) -> CodecError {
    let name = core::any::type_name::<T>();
    let reason = format!(
        "akt cannot tell whether the {codec} codec writes all of this `{name}`, because it uses `flatten` and its \
         `Debug` omits fields with `..` or redacts an unwritten one; show every field, or convert it to a \
         `#[message]` type without a codec"
    );
    reason.into()
}

#[cold]
fn unreadable(type_name: &str, codec: &str, error: &CodecError) -> CodecError {
    format!("the {codec} codec cannot read this `{type_name}` back: {error}").into()
}

/// Implements `Schema::take` for a type with a codec.
///
/// # Errors
///
/// Returns the codec's error.
pub fn take_coded<T: Coded>(input: &mut NamedReader<'_>) -> Result<T, NamedError> {
    take_by::<T::Codec, T>(input)
}

/// What keeping the ignored fields of a stored value needs from its codec.
#[derive(Debug, Clone, Copy)]
#[cfg_attr(not(feature = "persistence"), allow(dead_code))]
pub(super) struct ErasedCodec {
    pub(super) structure: Option<Structure>,
    /// Returns equal bytes for encodings that are read as equal values, and `None` for an unreadable one.
    pub(super) meaning: fn(&[u8]) -> Option<Vec<u8>>,
}

pub(super) fn take_by<C: MessageCodec<T>, T>(input: &mut NamedReader<'_>) -> Result<T, NamedError> {
    let encode = |value: &T| {
        if C::IS_ADDRESS {
            return None;
        }
        written::<C, T>(value).ok()
    };
    let codec = ErasedCodec {
        structure: C::STRUCTURE,
        meaning: meaning::<C, T>,
    };
    let value = input.coded(decode_noting_ignored::<C, T>, encode, codec);
    if C::IS_ADDRESS && value.is_err() {
        differences::note_unresolved_reference();
    }
    value
}
