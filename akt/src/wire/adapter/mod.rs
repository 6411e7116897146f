//! Serializes foreign types, such as `SystemTime`, at any depth of standard containers.
//!
//! The orphan rule prevents implementing rkyv's traits for a type of another crate, so neither it
//! nor a container of it has a [`Schema`]. The macros instead name an [`Adapter`] with the structure
//! of the declared type: a tuple for each container's type arguments, and a [`Leaf`] for the rest.
//! For `Vec<(SystemTime, u64)>`, that is `((Leaf<true>, Leaf<false>),)`.
//!
//! The result has the encodings and the fingerprint of `Vec<(UnixTime, u64)>`.
//!
//! Macros see only names, and a program may have an `Error` or a `Range` of its own. So a constant
//! [probes](ForeignProbe) what each such name refers to, and selects the adapter.

pub(super) mod cause;
mod containers;
#[cfg(feature = "persistence")]
pub(super) mod entry;
pub(super) mod generic_field;
mod standard;
pub(super) mod via;

use core::marker::PhantomData;

use rkyv::rancor::Fallible;
use rkyv::tuple::ArchivedTuple1;
use rkyv::with::{ArchiveWith, DeserializeWith, SerializeWith};
use rkyv::{Archive, Archived, Deserialize, Place, Resolver, Serialize};

use crate::wire::{
    Carries, NamedError, NamedReader, NamedWriter, Schema, SchemaWriter, WireDecoder, WireEncoder,
    WireFailure,
};

/// Serializes `T` as another type.
#[diagnostic::on_unimplemented(
    message = "`{T}` cannot be sent between nodes",
    label = "not a wire type",
    note = "put it in the containers of the standard library, or in a field of a `#[message]` type",
    note = "in `via(…)`, `text` needs `Display` and `FromStr`; `serde` needs serde's traits and akt's `json` feature; `list`, `set` and `map` need `IntoIterator` and `FromIterator`"
)]
pub trait Adapter<T: 'static>: 'static {
    /// `T` with each foreign type replaced. Values are described and read as this type.
    type Owned: Schema;
    /// The type that rkyv writes. It refers to the parts of a `T`, which need not be `Clone`.
    type Borrowed<'a>: Archive<Archived = Archived<Self::Owned>, Resolver = Resolver<Self::Owned>>
        + for<'e> Serialize<WireEncoder<'e>>;

    /// Prepares a value for rkyv.
    fn borrowed(value: &T) -> Self::Borrowed<'_>;

    /// Converts a value that was read.
    fn from_owned(owned: Self::Owned) -> T;

    /// Writes the named encoding of [`Owned`](Self::Owned).
    fn put_named(value: &T, out: &mut NamedWriter<'_>);
}

/// The adapter of a foreign type, or of a type that needs no conversion.
#[derive(Debug)]
pub struct Leaf<const IS_FOREIGN: bool>;

impl<T: Schema> Adapter<T> for Leaf<false> {
    type Owned = T;
    type Borrowed<'a> = ByRef<'a, T>;

    fn borrowed(value: &T) -> ByRef<'_, T> {
        ByRef(value)
    }

    fn from_owned(owned: T) -> T {
        owned
    }

    fn put_named(value: &T, out: &mut NamedWriter<'_>) {
        value.put(out);
    }
}

/// A reference that is archived as its target.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ByRef<'a, T>(pub(super) &'a T);

impl<T: Archive> Archive for ByRef<'_, T> {
    type Archived = T::Archived;
    type Resolver = T::Resolver;

    fn resolve(&self, resolver: T::Resolver, out: Place<T::Archived>) {
        self.0.resolve(resolver, out);
    }
}

impl<T: Serialize<S>, S: Fallible + ?Sized> Serialize<S> for ByRef<'_, T> {
    fn serialize(&self, out: &mut S) -> Result<T::Resolver, S::Error> {
        self.0.serialize(out)
    }
}

/// Detects whether `T` is a supported foreign type, since macros see only its name. If the inherent
/// constant applies, rustc prefers it to the one from [`NotForeign`].
#[derive(Debug)]
pub struct ForeignProbe<T: ?Sized>(PhantomData<T>);

impl<T: 'static> ForeignProbe<T>
where
    Leaf<true>: Adapter<T>,
{
    /// `T` needs an adapter.
    pub const IS_FOREIGN: bool = true;
}

impl<T: Container> ForeignProbe<T> {
    /// `T` is the container that its name suggests.
    pub const IS_CONTAINER: bool = true;
}

impl<T: Schema> ForeignProbe<T> {
    /// `T` needs no adapter.
    pub const HAS_SCHEMA: bool = true;
}

impl<T: PartialEq> ForeignProbe<T> {
    /// `T` can be compared with what is read back.
    pub const HAS_EQ: bool = true;
}

impl<T: core::fmt::Debug> ForeignProbe<T> {
    /// `T` can be compared by what it shows.
    pub const HAS_DEBUG: bool = true;
}

/// The fallback of [`ForeignProbe`] for all other types.
pub trait NotForeign {
    /// The type only has the name of a foreign type.
    const IS_FOREIGN: bool = false;
    /// The type only has the name of a container.
    const IS_CONTAINER: bool = false;
    /// The type is not serializable by itself.
    const HAS_SCHEMA: bool = false;
    /// The type has no `PartialEq`.
    const HAS_EQ: bool = false;
    /// The type has no `Debug`.
    const HAS_DEBUG: bool = false;
}

/// A container with an adapter, whose name a program might also give to a type of its own.
pub trait Container {}

/// The adapter `A` if the condition holds, and otherwise `B`.
pub type Either<const CONDITION: bool, A, B> = <Condition<CONDITION> as Choose<A, B>>::Chosen;

/// The result of a probe, as a type.
#[derive(Debug)]
pub struct Condition<const HOLDS: bool>;

/// Implements [`Either`].
pub trait Choose<A, B> {
    /// `A` or `B`.
    type Chosen;
}

impl<A, B> Choose<A, B> for Condition<true> {
    type Chosen = A;
}

impl<A, B> Choose<A, B> for Condition<false> {
    type Chosen = B;
}

impl<T: ?Sized> NotForeign for ForeignProbe<T> {}

/// Selects the wire type: `Adapted` if the type contains a foreign type, and otherwise the type
/// itself.
///
/// The impls have no bounds, because the handlers of a local actor may use any type.
pub trait StandIn<A, const HAS_FOREIGN: bool>: Sized {
    /// The wire type.
    type Sent;
    /// The field's rkyv wrapper. `Own` is the one for types that need no conversion.
    type Writer<Own>;

    /// Converts to the wire type.
    fn leave(self) -> Self::Sent;

    /// Converts from the wire type.
    fn back(sent: Self::Sent) -> Self;
}

impl<A, T> StandIn<A, false> for T {
    type Sent = T;
    type Writer<Own> = Own;

    fn leave(self) -> T {
        self
    }

    fn back(sent: T) -> T {
        sent
    }
}

impl<A, T> StandIn<A, true> for T {
    type Sent = Adapted<T, A>;
    type Writer<Own> = Adapted<T, A>;

    fn leave(self) -> Self::Sent {
        Adapted::new(self)
    }

    fn back(sent: Self::Sent) -> T {
        sent.0
    }
}

/// A `T` that is serialized by the adapter `A`. It is also the rkyv wrapper for a field of type `T`.
#[derive(Debug)]
pub struct Adapted<T, A>(T, PhantomData<fn() -> A>);

impl<T, A> Adapted<T, A> {
    fn new(value: T) -> Self {
        Self(value, PhantomData)
    }
}

impl<T: 'static, A: Adapter<T>> ArchiveWith<T> for Adapted<T, A> {
    type Archived = Archived<A::Owned>;
    type Resolver = Resolver<A::Owned>;

    fn resolve_with(field: &T, resolver: Self::Resolver, out: Place<Self::Archived>) {
        // A resolver cannot borrow, so it cannot keep the value from `serialize_with`.
        A::borrowed(field).resolve(resolver, out);
    }
}

impl<T: 'static, A: Adapter<T>, S: Fallible + ?Sized> SerializeWith<T, S> for Adapted<T, A>
where
    for<'a> A::Borrowed<'a>: Serialize<S> + Archive<Resolver = Resolver<A::Owned>>,
{
    fn serialize_with(field: &T, out: &mut S) -> Result<Self::Resolver, S::Error> {
        Serialize::<S>::serialize(&A::borrowed(field), out)
    }
}

impl<T: 'static, A: Adapter<T>, F, D> DeserializeWith<F, T, D> for Adapted<T, A>
where
    F: Deserialize<A::Owned, D>,
    D: Fallible + ?Sized,
{
    fn deserialize_with(field: &F, input: &mut D) -> Result<T, D::Error> {
        field.deserialize(input).map(A::from_owned)
    }
}

impl<T: 'static, A: Adapter<T>> Carries<T> for Adapted<T, A> {
    fn describe_as(schema: &mut SchemaWriter) {
        schema.visit::<A::Owned>();
    }

    fn put_as(value: &T, out: &mut NamedWriter<'_>) {
        A::put_named(value, out);
    }

    fn take_as(input: &mut NamedReader<'_>) -> Result<T, NamedError> {
        A::Owned::take(input).map(A::from_owned)
    }

    fn missing_as() -> Option<T> {
        A::Owned::missing().map(A::from_owned)
    }
}

/// A tuple of one has the layout of its element. The orphan rule forbids implementing `Deserialize`
/// for the element itself.
impl<T: 'static, A: Adapter<T>> Archive for Adapted<T, A> {
    type Archived = ArchivedTuple1<Archived<A::Owned>>;
    type Resolver = Resolver<A::Owned>;

    fn resolve(&self, resolver: Self::Resolver, out: Place<Self::Archived>) {
        (A::borrowed(&self.0),).resolve((resolver,), out);
    }
}

impl<'e, T: 'static, A: Adapter<T>> Serialize<WireEncoder<'e>> for Adapted<T, A> {
    fn serialize(&self, out: &mut WireEncoder<'e>) -> Result<Self::Resolver, WireFailure> {
        A::borrowed(&self.0).serialize(out)
    }
}

impl<T: 'static, A: Adapter<T>, F> Deserialize<Adapted<T, A>, WireDecoder> for ArchivedTuple1<F>
where
    F: Deserialize<A::Owned, WireDecoder>,
{
    fn deserialize(&self, input: &mut WireDecoder) -> Result<Adapted<T, A>, WireFailure> {
        Ok(Adapted::new(A::from_owned(self.0.deserialize(input)?)))
    }
}

impl<T: Send + 'static, A: Adapter<T>> Schema for Adapted<T, A> {
    const LENDS: bool = A::Owned::LENDS;
    const IS_RESULT: bool = A::Owned::IS_RESULT;
    const IS_FLAT: bool = A::Owned::IS_FLAT;

    fn describe(schema: &mut SchemaWriter) {
        A::Owned::describe(schema);
    }

    fn put(&self, out: &mut NamedWriter<'_>) {
        A::put_named(&self.0, out);
    }

    fn take(input: &mut NamedReader<'_>) -> Result<Self, NamedError> {
        Self::take_as(input).map(Self::new)
    }

    fn missing() -> Option<Self> {
        Self::missing_as().map(Self::new)
    }
}
