//! The adapters that `via(…)` selects for the types of other crates. They rely only on standard traits.
//!
//! The adapter for `via(T = serde)` is in `ext::json`.

use core::fmt::Display;
use core::hash::{Hash, Hasher};
use core::marker::PhantomData;
use core::str::FromStr;

use rkyv::rancor::{Fallible, Source};
use rkyv::ser::Writer;
use rkyv::string::{ArchivedString, StringResolver};
use rkyv::vec::{ArchivedVec, VecResolver};
use rkyv::{Archive, Archived, Deserialize, Place, Serialize};

use super::containers::put_nested;
use super::{Adapter, Condition};
use crate::wire::check::without_checks;
use crate::wire::coded::is_hash_table;
use crate::wire::ext::text::{AsText, TextForm};
use crate::wire::probed::{ComparedBy, Compares, ComparesText, Visits};
use crate::wire::{
    EncodeError, NamedError, NamedReader, NamedWriter, Purpose, Schema, SchemaWriter,
};

/// Serializes a type as JSON, with its serde impls.
#[derive(Debug)]
pub struct ViaSerde<const BY: u8, const HAS_SCHEMA: bool>;

/// Serializes a type as a string, with its `Display` and `FromStr` impls.
#[derive(Debug)]
pub struct ViaText<const BY: u8, const HAS_SCHEMA: bool>;

/// The text form of any type with `Display` and `FromStr`.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Parsed<T>(T);

impl<T: Display + FromStr<Err: Display> + Send + 'static> TextForm for Parsed<T> {
    // It differs from the name of `String`, so that the schema check parses the stored strings.
    const NAME: &'static str = "parsed string";
    const IS_OPAQUE: bool = true;

    fn to_text(&self) -> String {
        self.0.to_string()
    }

    fn from_text(text: &str) -> Option<Self> {
        parse(text).ok().map(Self)
    }

    fn refusal(text: &str) -> Option<String> {
        parse::<T>(text).err().map(|error| error.to_string())
    }
}

/// A `FromStr` impl may call `Deserialize`.
fn parse<T: FromStr>(text: &str) -> Result<T, T::Err> {
    without_checks(|| text.parse())
}

/// A `Display` impl has rounded a value of the named type, or left out a part.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
#[error(
    "this `{0}` differs from what `FromStr` reads from its `Display` text; use `via(… = serde)`, or \
     convert it to a `#[message]` type"
)]
struct LossyText(&'static str);

/// The text of a value, which cannot be written if it is read as another value.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Displayed {
    text: String,
    loss: Option<LossyText>,
}

/// An archived map is searched by the text alone.
impl Hash for Displayed {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.text.hash(state);
    }
}

impl Archive for Displayed {
    type Archived = ArchivedString;
    type Resolver = StringResolver;

    fn resolve(&self, resolver: StringResolver, out: Place<ArchivedString>) {
        self.text.resolve(resolver, out);
    }
}

impl<S: Fallible<Error: Source> + Writer + ?Sized> Serialize<S> for Displayed {
    fn serialize(&self, out: &mut S) -> Result<StringResolver, S::Error> {
        match self.loss {
            Some(loss) => Err(S::Error::new(loss)),
            None => self.text.serialize(out),
        }
    }
}

impl<T, const BY: u8, const HAS_SCHEMA: bool> Adapter<T> for ViaText<BY, HAS_SCHEMA>
where
    T: Display + FromStr<Err: Display> + Send + 'static,
    ComparedBy<BY>: ComparesText<T>,
    Condition<HAS_SCHEMA>: Visits<T>,
{
    type Owned = AsText<Parsed<T>>;
    type Borrowed<'a> = Displayed;

    fn borrowed(value: &T) -> Displayed {
        let text = value.to_string();
        let is_lossy = ComparedBy::<BY>::differs(value, || parse(&text).ok());
        let loss = is_lossy.then(|| LossyText(core::any::type_name::<T>()));
        Displayed { text, loss }
    }

    fn from_owned(owned: Self::Owned) -> T {
        owned.0.0
    }

    fn put_named(value: &T, out: &mut NamedWriter<'_>) {
        if out.purpose().is_visit() {
            return <Condition<HAS_SCHEMA> as Visits<T>>::visit(value, out);
        }
        if out.purpose() == Purpose::Depth {
            return;
        }
        let Displayed { text, loss } = <Self as Adapter<T>>::borrowed(value);
        match loss.map(|loss| loss.to_string()) {
            Some(reason) if out.purpose() == Purpose::Snapshot => out.refusals.push_str(&reason),
            Some(reason) => out.fail(EncodeError::Failed(reason.into())),
            None => {}
        }
        // A state with such a value could never be loaded again.
        if out.purpose() == Purpose::Storage && parse::<T>(&text).is_err() {
            let name = core::any::type_name::<T>();
            let reason = format!("`{name}` cannot parse what its `Display` impl has written");
            out.fail(EncodeError::Failed(reason.into()));
        }
        out.text(&text);
    }
}

/// Writes the items of a set or a map in their own order, which may matter to the program, as that of an
/// `IndexMap` does. A comparison sorts them anyway, because any `C` may be a hash table.
fn put_entries<C, T>(
    items: Vec<T>,
    out: &mut NamedWriter<'_>,
    write: impl Fn(T, &mut NamedWriter<'_>),
) {
    if matches!(out.purpose(), Purpose::Comparison(_)) || is_hash_table::<C>() {
        out.unordered(items.into_iter(), |item, out| write(item, out));
    } else {
        items.into_iter().for_each(|item| write(item, out));
    }
}

/// Serializes a collection as a `Vec` of its items, whose adapter is `A`.
#[derive(Debug)]
pub struct ViaList<A, const IS_SET: bool>(PhantomData<A>);

impl<C, T: 'static, A: Adapter<T>, const IS_SET: bool> Adapter<C> for ViaList<A, IS_SET>
where
    C: IntoIterator<Item = T> + FromIterator<T> + 'static,
    for<'a> &'a C: IntoIterator<Item = &'a T>,
{
    type Owned = Vec<A::Owned>;
    type Borrowed<'a> = Vec<A::Borrowed<'a>>;

    fn borrowed(value: &C) -> Self::Borrowed<'_> {
        value.into_iter().map(A::borrowed).collect()
    }

    fn from_owned(owned: Self::Owned) -> C {
        <Vec<A::Owned> as IntoIterator>::into_iter(owned)
            .map(A::from_owned)
            .collect()
    }

    fn put_named(value: &C, out: &mut NamedWriter<'_>) {
        let items: Vec<&T> = value.into_iter().collect();
        out.claim::<A::Owned>(items.len());
        out.open_list(items.len());
        if IS_SET {
            put_entries::<C, _>(items, out, put_nested::<T, A>);
        } else {
            items.iter().for_each(|item| put_nested::<T, A>(item, out));
        }
    }
}

/// Serializes a collection as a map, whose keys and values have the adapters `A` and `B`.
#[derive(Debug)]
pub struct ViaMap<A, B>(PhantomData<(A, B)>);

impl<C, K: 'static, V: 'static, A: Adapter<K>, B: Adapter<V>> Adapter<C> for ViaMap<A, B>
where
    C: IntoIterator<Item = (K, V)> + FromIterator<(K, V)> + 'static,
    for<'a> &'a C: IntoIterator<Item = (&'a K, &'a V)>,
{
    type Owned = Entries<A::Owned, B::Owned>;
    type Borrowed<'a> = Vec<(A::Borrowed<'a>, B::Borrowed<'a>)>;

    fn borrowed(value: &C) -> Self::Borrowed<'_> {
        let entries = value.into_iter();
        entries
            .map(|(key, value)| (A::borrowed(key), B::borrowed(value)))
            .collect()
    }

    fn from_owned(owned: Self::Owned) -> C {
        let entries = owned.0.into_iter();
        entries
            .map(|(key, value)| (A::from_owned(key), B::from_owned(value)))
            .collect()
    }

    fn put_named(value: &C, out: &mut NamedWriter<'_>) {
        let entries: Vec<(&K, &V)> = value.into_iter().collect();
        out.claim::<(A::Owned, B::Owned)>(entries.len());
        out.open_map(entries.len());
        put_entries::<C, _>(entries, out, |(key, value), out| {
            put_nested::<K, A>(key, out);
            put_nested::<V, B>(value, out);
        });
    }
}

/// A map that keeps the order of its entries. In the named encoding, it looks like any other map.
#[derive(Debug)]
pub struct Entries<K, V>(Vec<(K, V)>);

impl<K: Archive, V: Archive> Archive for Entries<K, V> {
    type Archived = Archived<Vec<(K, V)>>;
    type Resolver = VecResolver;

    fn resolve(&self, resolver: VecResolver, out: Place<Self::Archived>) {
        self.0.resolve(resolver, out);
    }
}

impl<K: Archive, V: Archive, S: Fallible + ?Sized> Serialize<S> for Entries<K, V>
where
    Vec<(K, V)>: Serialize<S, Resolver = VecResolver>,
{
    fn serialize(&self, out: &mut S) -> Result<VecResolver, S::Error> {
        self.0.serialize(out)
    }
}

impl<K, V, F, D> Deserialize<Entries<K, V>, D> for ArchivedVec<F>
where
    F: Deserialize<(K, V), D>,
    D: Fallible + ?Sized,
{
    fn deserialize(&self, input: &mut D) -> Result<Entries<K, V>, D::Error> {
        let entries = self.iter().map(|entry| entry.deserialize(input));
        entries.collect::<Result<_, _>>().map(Entries)
    }
}

impl<K: Schema, V: Schema> Schema for Entries<K, V> {
    fn describe(schema: &mut SchemaWriter) {
        schema.generic("listed map");
        schema.visit::<K>();
        schema.visit::<V>();
        schema.end();
    }

    fn put(&self, out: &mut NamedWriter<'_>) {
        out.map(self.0.iter().map(|(key, value)| (key, value)));
    }

    fn take(input: &mut NamedReader<'_>) -> Result<Self, NamedError> {
        const { crate::wire::schema_std::assert_sized::<(K, V)>() };
        input.map().map(Self)
    }
}
