//! Schema descriptions. rkyv's format is not self-describing, so nodes compare fingerprints of
//! these descriptions before they exchange messages.
//!
//! A description is a traversal of the type graph. A named type is written in full on the first
//! visit and as a back-reference afterward, so the traversal terminates on recursive types and is
//! linear in the number of types.

use core::any::{TypeId, type_name};
use std::collections::BTreeMap;

use rkyv::{Archive, Deserialize, Serialize, bytecheck::CheckBytes};

use crate::base::limits::WIRE_DEPTH;
use crate::wire::redaction::SecretsOutline;
use crate::wire::serde_info::SerdeOutline;
use crate::wire::{
    NamedError, NamedReader, NamedWriter, Part, Wire, WireDecoder, WireEncoder, WireValidator,
};

/// A type that describes its wire layout and supports the named encoding for schema evolution.
/// Implemented by `#[message]`.
///
/// Some types that a message can contain do not implement it, such as `usize`, `Arc` and `SystemTime`.
/// The macros recognize those by name, and convert them.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be sent between nodes",
    label = "not a wire type",
    note = "add `#[message]` to the type; for a type of uuid, jiff, chrono or rust_decimal, enable akt's feature of that name",
    note = "for another crate's type, write `#[message(via(Url = text))]` on the field or `#[handler(via(Url = text))]` on the handler; the ways are `text`, `serde`, `list`, `set` and `map`, and `#[message(codec = skip)]` leaves a field out",
    note = "for another crate's error in a variant of your own, put `#[message(status = 500)]` or `503` on the variant",
    note = "types such as `usize`, `Arc` and `DateTime<Utc>` are recognized by name, so declare an alias with `via(Id = usize)`; wrap them in a `#[message]` struct if they are a type argument, or a reply in a transaction or saga"
)]
pub trait Schema:
    Archive<
        Archived: for<'a> CheckBytes<WireValidator<'a>>
                      + Deserialize<Self, WireDecoder>
                      + Send
                      + Sync,
    > + for<'a> Serialize<WireEncoder<'a>>
    + Sized
    + Send
    + 'static
{
    /// Whether a value can share the buffer that it was read from.
    #[doc(hidden)]
    const LENDS: bool = false;

    /// Whether it is known at compile time that no value is too deep. A recursive type owns heap memory.
    #[doc(hidden)]
    const IS_FLAT: bool = !core::mem::needs_drop::<Self>();

    /// Whether the named encoding of a value is that of a `Result`.
    #[doc(hidden)]
    const IS_RESULT: bool = false;

    /// The declared version of the type.
    #[doc(hidden)]
    const VERSION: u32 = 1;

    /// Whether a variant has the status 500 or 503.
    #[doc(hidden)]
    const MAY_FAIL: bool = false;

    /// Describes `value` if it is such a variant.
    #[doc(hidden)]
    fn failure(_value: &Self) -> Option<super::Failure> {
        None
    }

    /// Returns `true` if `value` is the `Err` of a `Result`.
    #[doc(hidden)]
    fn holds_error(_value: &Self) -> bool {
        false
    }

    /// Describes the type.
    #[doc(hidden)]
    fn describe(schema: &mut SchemaWriter);

    /// Serializes the value in the named encoding.
    #[doc(hidden)]
    fn put(&self, out: &mut NamedWriter<'_>);

    /// Deserializes a value in the named encoding.
    ///
    /// # Errors
    ///
    /// Fails if the input is incompatible with this version of the type.
    #[doc(hidden)]
    fn take(input: &mut NamedReader<'_>) -> Result<Self, NamedError>;

    /// [`put`](Self::put) for a list of values.
    #[doc(hidden)]
    fn put_all(items: &[Self], out: &mut NamedWriter<'_>) {
        out.list(items.iter());
    }

    /// [`take`](Self::take) for a list of values.
    #[doc(hidden)]
    fn take_all(input: &mut NamedReader<'_>) -> Result<Vec<Self>, NamedError> {
        input.list()
    }

    /// Returns the implicit default for a field that the sender omits, if the type has one.
    #[doc(hidden)]
    #[must_use]
    fn missing() -> Option<Self> {
        None
    }
}

/// Asserts that `T` is serializable. Generated code uses it once per field, so that the error
/// points at the user's type.
#[derive(Debug)]
pub struct RequiresSchema<T: Schema>(core::marker::PhantomData<fn() -> T>);

/// The kinds of description entries. The discriminants are part of every fingerprint and must never
/// change.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Tag {
    Structure = 1,
    Enumeration = 2,
    Field = 3,
    Variant = 4,
    End = 5,
    Back = 6,
    Primitive = 7,
    Generic = 8,
    Infallible = 9,
    Version = 10,
    Coded = 11,
}

/// Collects the description of a type.
#[derive(Debug, Default)]
pub struct SchemaWriter {
    out: Vec<u8>,
    /// Named types, in the order of their first visit.
    seen: Vec<TypeId>,
    /// The type being described, until its name is written.
    current: Option<TypeId>,
    /// The stack of types being described.
    open: Vec<TypeId>,
    /// Whether values can exceed the depth limit, because a type is recursive or nested that
    /// deeply.
    deep: bool,
    /// Whether a part of the type has a custom codec.
    has_codec: bool,
    /// Whether serde writes a part of the type.
    pub(super) has_serde_codec: bool,
    /// The format of a part whose contents are not described, and which may not keep every value.
    #[cfg_attr(not(feature = "cluster"), allow(dead_code))]
    pub(super) opaque_format: Option<&'static str>,
    /// Whether a part of the type declares a check.
    pub(super) has_check: bool,
    pub(super) has_failure: bool,
    /// A part has a codec that may leave data out.
    pub(super) skips_data: bool,
    /// While it is set, the parts of a type are listed here instead of being described.
    pub(super) outline: Option<Outline>,
}

/// A wire type, as a value.
#[derive(Debug, Clone, Copy)]
pub(crate) struct WireType {
    pub(crate) rust_name: &'static str,
    /// `None` for a description that is not that of one wire type, such as a field's.
    pub(super) id: Option<TypeId>,
    describe: fn(&mut SchemaWriter),
}

/// The top level of a type's description.
#[derive(Debug, Default)]
#[allow(dead_code, reason = "each feature reads only some of the fields")]
pub(crate) struct Outline {
    /// The wire name, without type arguments. Empty for a wrapper that adds nothing to its part.
    pub(crate) name: String,
    /// `false` for primitives and standard containers.
    pub(crate) is_message: bool,
    /// The types of a message's fields, or of a container's contents.
    pub(crate) parts: Vec<WireType>,
    /// The length of an array.
    pub(crate) length: Option<u64>,
    /// The version of a message, if it is above 1.
    pub(crate) version: Option<u32>,
    /// The `from` type, which reads the earlier versions.
    pub(crate) previous: Option<WireType>,
    /// Whether a codec writes the type.
    pub(crate) is_coded: bool,
    /// The fields of a struct, or each variant of an enum followed by its fields.
    pub(crate) members: Vec<Member>,
    /// The positions in `members` of the fields whose type supplies a default, as `Option` does.
    pub(crate) implicit_defaults: Vec<usize>,
    /// The name of the codec that writes the type.
    pub(crate) codec: String,
    /// The layout of a durable map's key.
    pub(crate) key_layout: Option<String>,
    pub(crate) annotations: Vec<Annotation>,
    /// The names in `drop_fields`.
    pub(crate) dropped: Vec<&'static str>,
    /// The HTTP statuses of the variants that declare one.
    pub(crate) statuses: BTreeMap<&'static str, u16>,
    pub(crate) renamed: Vec<Renamed>,
    pub(crate) default_conflicts: Vec<super::DefaultConflict>,
    pub(crate) serde: SerdeOutline,
    pub(super) secrets: SecretsOutline,
}

/// A field or variant that has `#[rename_from]`.
#[derive(Debug)]
#[allow(dead_code, reason = "only the HTTP API reads them")]
pub(crate) struct Renamed {
    /// The variant that contains the field, or else empty.
    pub(crate) parent: &'static str,
    /// The current name, then the former ones: `title|item`.
    pub(crate) names: &'static str,
}

#[derive(Debug)]
#[allow(dead_code, reason = "only the conversion from JSON reads them")]
pub(crate) enum Member {
    Variant(String),
    Field(String, WireType),
}

/// The doc comment of a type, variant or field, and whether a field has a default.
#[derive(Debug)]
#[allow(dead_code, reason = "only the HTTP API reads them")]
pub(crate) struct Annotation {
    /// Empty unless the item is a variant, or is in one.
    pub(crate) variant: &'static str,
    /// Empty unless the item is a field.
    pub(crate) field: &'static str,
    pub(crate) docs: &'static str,
    pub(crate) has_default: bool,
}

impl WireType {
    pub(crate) fn of<T: Wire>() -> Self {
        Self {
            rust_name: type_name::<T>(),
            id: Some(TypeId::of::<T>()),
            describe: T::describe_wire,
        }
    }

    pub(crate) fn of_part<T>(part: &Part<T>) -> Self {
        Self {
            rust_name: type_name::<T>(),
            id: None,
            describe: part.visit,
        }
    }

    #[allow(dead_code, reason = "only some features need it")]
    pub(crate) fn outline(self) -> Outline {
        let mut schema = SchemaWriter {
            outline: Some(Outline::default()),
            ..SchemaWriter::default()
        };
        (self.describe)(&mut schema);
        schema.outline.unwrap_or_default()
    }

    /// Returns `true` if a part of the type may be left out of its encoding.
    pub(crate) fn may_skip_data(self) -> bool {
        let mut schema = SchemaWriter::default();
        (self.describe)(&mut schema);
        schema.skips_data
    }

    /// Returns `true` if serde writes a part of the type.
    #[cfg(feature = "http")]
    pub(crate) fn has_serde_codec(self) -> bool {
        let mut schema = SchemaWriter::default();
        (self.describe)(&mut schema);
        schema.has_serde_codec
    }

    /// Returns the format of a part that is written by code which akt cannot examine.
    #[cfg(feature = "cluster")]
    pub(crate) fn opaque_format(self) -> Option<&'static str> {
        let mut schema = SchemaWriter::default();
        (self.describe)(&mut schema);
        schema.opaque_format
    }

    /// Returns `true` if the type has a field with one of `names`: `title|item`.
    #[cfg(feature = "persistence")]
    pub(crate) fn has_field(self, names: &str) -> bool {
        self.outline().members.iter().any(|member| {
            matches!(member, Member::Field(own, _) if names.split('|').any(|name| name == own))
        })
    }

    pub(crate) fn described_by(describe: fn(&mut SchemaWriter)) -> Self {
        Self {
            rust_name: "",
            id: None,
            describe,
        }
    }

    /// Returns what [`fingerprint`](super::fingerprint) returns for the type, if it is one wire type.
    #[cfg(feature = "cluster")]
    pub(crate) fn wire_fingerprint(self) -> Option<u64> {
        let mut schema = SchemaWriter::default();
        schema.visit_erased(self.id?, self.describe);
        let description = schema.into_description();
        Some(xxhash_rust::const_xxh3::xxh3_64(&description))
    }

    #[cfg(feature = "persistence")]
    pub(crate) fn fingerprint(self) -> u64 {
        let mut schema = SchemaWriter::default();
        (self.describe)(&mut schema);
        xxhash_rust::const_xxh3::xxh3_64(&schema.into_description())
    }

    /// Returns the outlines of the messages in this type, at any depth.
    pub(crate) fn messages(self) -> Vec<Outline> {
        let mut messages = Vec::new();
        let mut seen = std::collections::BTreeSet::new();
        let mut pending = vec![self];
        while let Some(ty) = pending.pop() {
            let outline = ty.outline();
            if outline.is_message && !seen.insert(ty.rust_name) {
                continue;
            }
            pending.extend(&outline.parts);
            if !outline.members.is_empty() || !outline.dropped.is_empty() {
                messages.push(outline);
            }
        }
        messages
    }
}

impl SchemaWriter {
    /// Notes that the type declares a check. This is not part of the description.
    #[doc(hidden)]
    pub fn note_check(&mut self) {
        self.has_check = true;
    }

    /// Notes that the type is a cause, or has a variant with the status 500 or 503.
    #[doc(hidden)]
    pub fn note_failure(&mut self) {
        self.has_failure = true;
    }

    /// Returns where to record facts about serde, unless nothing will read them.
    #[inline]
    pub(super) fn serde_outline(&mut self) -> Option<&mut SerdeOutline> {
        if !cfg!(feature = "http") {
            return None;
        }
        Some(&mut self.outline.as_mut()?.serde)
    }

    /// Records the type's `drop_fields`. This is not part of the description.
    #[doc(hidden)]
    pub fn annotate_dropped(&mut self, fields: &[&'static str]) {
        if let Some(outline) = &mut self.outline {
            outline.dropped.extend(fields);
        }
    }

    /// Describes a struct: its name without module path, then its fields in order.
    pub fn structure(&mut self, name: &str, fields: impl FnOnce(&mut FieldWriter<'_>)) {
        self.named(Tag::Structure, name);
        fields(&mut FieldWriter { schema: self });
        self.tag(Tag::End);
    }

    /// Describes an enum: its name without module path, then its variants in order.
    pub fn enumeration(&mut self, name: &str, variants: impl FnOnce(&mut VariantWriter<'_>)) {
        self.named(Tag::Enumeration, name);
        variants(&mut VariantWriter { schema: self });
        self.tag(Tag::End);
    }

    /// Records the version of the next type. This distinguishes versions that have the same layout
    /// but different meanings.
    pub fn version(&mut self, version: u32) {
        if version > 1 {
            if let Some(outline) = self.unnamed_outline() {
                outline.version = Some(version);
            }
            self.tag(Tag::Version);
            self.number(version.into());
        }
    }

    /// Records the `from` type of the next type. This is not part of the description.
    #[doc(hidden)]
    pub fn annotate_previous<T: Schema>(&mut self) {
        if let Some(outline) = self.unnamed_outline() {
            outline.previous = Some(WireType::of::<T>());
        }
    }

    /// Records a doc comment or a default. Without the `http` feature,
    /// inlining removes the text from the program.
    #[doc(hidden)]
    #[inline]
    pub fn annotate(
        &mut self,
        variant: &'static str,
        field: &'static str,
        docs: &'static str,
        has_default: bool,
    ) {
        let docs = if cfg!(feature = "http") { docs } else { "" };
        if (cfg!(feature = "http") || has_default)
            && let Some(outline) = &mut self.outline
        {
            outline.annotations.push(Annotation {
                variant,
                field,
                docs,
                has_default,
            });
        }
    }

    /// Records the HTTP status of an error's variant.
    #[doc(hidden)]
    pub fn annotate_status(&mut self, variant: &'static str, status: u16) {
        if let Some(outline) = &mut self.outline {
            outline.statuses.insert(variant, status);
        }
    }

    /// Records the former names of a field or variant.
    #[doc(hidden)]
    pub fn annotate_names(&mut self, parent: &'static str, names: &'static str) {
        if let Some(outline) = &mut self.outline {
            outline.renamed.push(Renamed { parent, names });
        }
    }

    super::conflict_annotations!();

    fn add_conflict(&mut self, conflict: super::DefaultConflict) {
        if let Some(outline) = &mut self.outline {
            outline.default_conflicts.push(conflict);
        }
    }

    /// Records the layout of a durable map's key. It is not part of the fingerprint.
    #[cfg(feature = "persistence")]
    pub(crate) fn note_key_layout(&mut self, layout: String) {
        if let Some(outline) = &mut self.outline {
            outline.key_layout = Some(layout);
        }
    }

    /// Describes a type that a codec writes.
    pub(crate) fn coded(&mut self, name: &str, codec: &str) {
        self.has_codec = true;
        if let Some(outline) = self.unnamed_outline() {
            outline.is_coded = true;
            outline.codec = codec.to_owned();
        }
        self.named(Tag::Coded, name);
        self.text(codec);
    }

    /// Describes a primitive type by its stable name.
    pub(crate) fn primitive(&mut self, name: &str) {
        self.outline_name(name, false);
        self.tag(Tag::Primitive);
        self.text(name);
    }

    /// Opens a container such as a list by its fixed name; its parts follow through
    /// [`visit`](Self::visit), then [`end`](Self::end).
    pub(crate) fn generic(&mut self, name: &str) {
        self.outline_name(name, false);
        self.tag(Tag::Generic);
        self.text(name);
    }

    pub(crate) fn end(&mut self) {
        self.tag(Tag::End);
    }

    /// Describes the length of an array.
    pub(crate) fn length(&mut self, length: u64) {
        if let Some(outline) = &mut self.outline {
            outline.length = Some(length);
        }
        self.number(length);
    }

    fn number(&mut self, number: u64) {
        self.out.extend_from_slice(&number.to_le_bytes());
    }

    pub(crate) fn infallible<T: Wire>(&mut self) {
        self.tag(Tag::Infallible);
        self.visit::<T>();
    }

    /// Describes `T`, or refers to where it was described already.
    pub(crate) fn visit<T: Wire>(&mut self) {
        if let Some(outline) = &mut self.outline {
            return outline.parts.push(WireType::of::<T>());
        }
        self.visit_erased(TypeId::of::<T>(), T::describe_wire);
    }

    fn visit_erased(&mut self, id: TypeId, describe: fn(&mut Self)) {
        if let Some(first) = self.seen.iter().position(|seen| *seen == id) {
            self.tag(Tag::Back);
            self.number(first as u64);
            self.deep |= self.open.contains(&id);
            return;
        }
        self.current = Some(id);
        self.open.push(id);
        self.deep |= self.open.len() > WIRE_DEPTH;
        describe(self);
        self.open.pop();
        self.current = None;
    }

    /// Returns `true` if values of the described type can exceed the depth limit.
    pub(crate) fn is_deep(&self) -> bool {
        self.deep
    }

    pub(crate) fn has_codec(&self) -> bool {
        self.has_codec
    }

    pub(crate) fn into_description(self) -> Vec<u8> {
        self.out
    }

    /// A field can describe itself without a visit, so only the first name is the type's.
    fn unnamed_outline(&mut self) -> Option<&mut Outline> {
        let outline = self.outline.as_mut();
        outline.filter(|outline| outline.name.is_empty())
    }

    fn outline_name(&mut self, name: &str, is_message: bool) {
        if let Some(outline) = self.unnamed_outline() {
            outline.name = name.to_owned();
            outline.is_message = is_message;
        }
    }

    fn begin_variant(&mut self, name: &str) {
        if let Some(outline) = &mut self.outline {
            outline.members.push(Member::Variant(name.to_owned()));
        }
        self.tag(Tag::Variant);
        self.text(name);
    }

    fn named(&mut self, tag: Tag, name: &str) {
        self.outline_name(name, true);
        if let Some(id) = self.current.take() {
            self.seen.push(id);
        }
        self.tag(tag);
        self.text(name);
    }

    fn tag(&mut self, tag: Tag) {
        self.out.push(tag as u8);
    }

    fn text(&mut self, text: &str) {
        self.number(text.len() as u64);
        self.out.extend_from_slice(text.as_bytes());
    }
}

/// Collects the fields of a struct or of a variant.
#[derive(Debug)]
pub struct FieldWriter<'a> {
    schema: &'a mut SchemaWriter,
}

impl FieldWriter<'_> {
    /// Describes the next field. Fields of a tuple are named `0`, `1`, ….
    pub fn field<T>(&mut self, name: &str, part: Part<T>) {
        if let Some(outline) = &mut self.schema.outline
            && (part.missing)().is_some()
        {
            outline.implicit_defaults.push(outline.members.len());
        }
        self.describe(name, WireType::of_part(&part));
    }

    fn describe(&mut self, name: &str, ty: WireType) {
        if let Some(outline) = &mut self.schema.outline {
            outline.members.push(Member::Field(name.to_owned(), ty));
        }
        self.schema.tag(Tag::Field);
        self.schema.text(name);
        (ty.describe)(self.schema);
    }
}

/// Collects the variants of an enum.
#[derive(Debug)]
pub struct VariantWriter<'a> {
    schema: &'a mut SchemaWriter,
}

impl VariantWriter<'_> {
    /// Describes the next variant with its fields.
    pub fn variant(&mut self, name: &str, fields: impl FnOnce(&mut FieldWriter<'_>)) {
        self.schema.begin_variant(name);
        fields(&mut FieldWriter {
            schema: self.schema,
        });
        self.schema.tag(Tag::End);
    }
}
