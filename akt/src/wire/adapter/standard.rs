//! Adapters for the standard types that rkyv lacks, or writes in a form that akt does not use.
//!
//! Each takes the encodings and the fingerprint of a type that has a [`Schema`], so exchanging the two
//! is no schema change. rkyv itself would truncate a `usize` to 32 bits. It would also keep the sharing
//! of an `Arc`, with which a small message could stand for an exponentially larger value.

use core::hash::{Hash, Hasher};
use core::num::{NonZeroI64, NonZeroIsize, NonZeroU64, NonZeroUsize};
use core::ops::{Range, RangeInclusive};
use std::borrow::Cow;
use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rkyv::rancor::{Fallible, Source};
use rkyv::ser::{Allocator, Writer};
use rkyv::string::{ArchivedString, StringResolver};
use rkyv::vec::{ArchivedVec, VecResolver};
use rkyv::{Archive, Place, Serialize};

use super::containers::put_list;
use super::{Adapter, Container, Leaf};
use crate::wire::schema_std::RANGE;
use crate::wire::{EncodeError, NamedWriter, Schema};

impl<T: ?Sized> Container for Arc<T> {}
impl<T: ToOwned + ?Sized> Container for Cow<'static, T> {}
impl<T> Container for Range<T> {}
impl<T> Container for RangeInclusive<T> {}
impl<K, S> Container for HashSet<K, S> {}
impl<K, V, S> Container for HashMap<K, V, S> {}

macro_rules! integers {
    ($($type:ty => $wide:ty;)*) => {$(
        impl Adapter<$type> for Leaf<true> {
            type Owned = $wide;
            type Borrowed<'a> = $wide;

            fn borrowed(value: &$type) -> $wide {
                <$wide>::try_from(*value).unwrap_or(<$wide>::MAX)
            }

            fn from_owned(owned: $wide) -> $type {
                const { assert!(usize::BITS == u64::BITS, "akt needs a 64-bit target") };
                <$type>::try_from(owned).unwrap_or(<$type>::MAX)
            }

            fn put_named(value: &$type, out: &mut NamedWriter<'_>) {
                <Self as Adapter<$type>>::borrowed(value).put(out);
            }
        }
    )*};
}

integers! {
    usize => u64;
    isize => i64;
    NonZeroUsize => NonZeroU64;
    NonZeroIsize => NonZeroI64;
}

#[derive(Debug, thiserror::Error)]
#[error("a path that is not valid UTF-8 cannot be sent or stored")]
struct NotUtf8;

/// Text that is archived as a `String`. It is `None` for a path that is not valid UTF-8.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Text<'a>(Option<&'a str>);

/// Hashes like the archived string, so that lookups in archived maps work.
impl Hash for Text<'_> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.0.unwrap_or_default().hash(state);
    }
}

impl Archive for Text<'_> {
    type Archived = ArchivedString;
    type Resolver = StringResolver;

    fn resolve(&self, resolver: StringResolver, out: Place<ArchivedString>) {
        ArchivedString::resolve_from_str(self.0.unwrap_or_default(), resolver, out);
    }
}

impl<S: Fallible<Error: Source> + Writer + ?Sized> Serialize<S> for Text<'_> {
    fn serialize(&self, out: &mut S) -> Result<StringResolver, S::Error> {
        let text = self.0.ok_or_else(|| S::Error::new(NotUtf8))?;
        ArchivedString::serialize_from_str(text, out)
    }
}

macro_rules! texts {
    ($($type:ty => $owned:ty, $to_text:path;)*) => {$(
        impl Adapter<$type> for Leaf<true> {
            type Owned = String;
            type Borrowed<'a> = Text<'a>;

            fn borrowed<'a>(value: &'a $type) -> Text<'a> {
                Text($to_text(&**value))
            }

            fn from_owned(owned: String) -> $type {
                <$type>::from(<$owned>::from(owned))
            }

            fn put_named(value: &$type, out: &mut NamedWriter<'_>) {
                match $to_text(&**value) {
                    Some(text) => out.text(text),
                    None => out.fail(EncodeError::Failed(NotUtf8.to_string().into())),
                }
            }
        }
    )*};
}

texts! {
    Arc<str> => String, Some;
    Cow<'static, str> => String, Some;
    PathBuf => PathBuf, Path::to_str;
    Arc<Path> => PathBuf, Path::to_str;
    Box<Path> => PathBuf, Path::to_str;
    Cow<'static, Path> => PathBuf, Path::to_str;
}

/// Bytes that are archived as a `Vec<u8>`.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ByteSlice<'a>(&'a [u8]);

impl Archive for ByteSlice<'_> {
    type Archived = ArchivedVec<u8>;
    type Resolver = VecResolver;

    fn resolve(&self, resolver: VecResolver, out: Place<ArchivedVec<u8>>) {
        ArchivedVec::resolve_from_len(self.0.len(), resolver, out);
    }
}

impl<S: Fallible + Writer + Allocator + ?Sized> Serialize<S> for ByteSlice<'_> {
    fn serialize(&self, out: &mut S) -> Result<VecResolver, S::Error> {
        ArchivedVec::<u8>::serialize_from_slice(self.0, out)
    }
}

macro_rules! slices {
    ($($bytes:ty, $list:ty $(where T: $bound:ident)?;)*) => {$(
        impl Adapter<$bytes> for Leaf<true> {
            type Owned = Vec<u8>;
            type Borrowed<'a> = ByteSlice<'a>;

            fn borrowed<'a>(value: &'a $bytes) -> ByteSlice<'a> {
                ByteSlice(value)
            }

            fn from_owned(owned: Vec<u8>) -> $bytes {
                owned.into()
            }

            fn put_named(value: &$bytes, out: &mut NamedWriter<'_>) {
                out.bytes(value);
            }
        }

        impl<T: $($bound +)? 'static, A: Adapter<T>> Adapter<$list> for (A,) {
            type Owned = Vec<A::Owned>;
            type Borrowed<'a> = Vec<A::Borrowed<'a>>;

            fn borrowed<'a>(value: &'a $list) -> Self::Borrowed<'a> {
                value.iter().map(A::borrowed).collect()
            }

            fn from_owned(owned: Self::Owned) -> $list {
                owned.into_iter().map(A::from_owned).collect()
            }

            fn put_named(value: &$list, out: &mut NamedWriter<'_>) {
                put_list::<T, A>(value.iter(), out);
            }
        }
    )*};
}

slices! {
    Arc<[u8]>, Arc<[T]>;
    Cow<'static, [u8]>, Cow<'static, [T]> where T: Clone;
}

/// An `Arc` is written as a `Box`, and not as its content, so that a type can contain itself through it.
impl<T: 'static, A: Adapter<T>> Adapter<Arc<T>> for (A,) {
    type Owned = Box<A::Owned>;
    type Borrowed<'a> = Box<A::Borrowed<'a>>;

    fn borrowed(value: &Arc<T>) -> Self::Borrowed<'_> {
        Box::new(A::borrowed(value))
    }

    fn from_owned(owned: Self::Owned) -> Arc<T> {
        Arc::new(A::from_owned(*owned))
    }

    fn put_named(value: &Arc<T>, out: &mut NamedWriter<'_>) {
        out.claim::<A::Owned>(1);
        A::put_named(value, out);
    }
}

fn put_range<T: 'static, A: Adapter<T>>(start: &T, end: &T, out: &mut NamedWriter<'_>) {
    out.structure(RANGE, |parts| {
        parts.write("start", |out| A::put_named(start, out));
        parts.write("end", |out| A::put_named(end, out));
    });
}

impl<T: 'static, A: Adapter<T>> Adapter<Range<T>> for (A,) {
    type Owned = Range<A::Owned>;
    type Borrowed<'a> = Range<A::Borrowed<'a>>;

    fn borrowed(value: &Range<T>) -> Self::Borrowed<'_> {
        A::borrowed(&value.start)..A::borrowed(&value.end)
    }

    fn from_owned(owned: Self::Owned) -> Range<T> {
        A::from_owned(owned.start)..A::from_owned(owned.end)
    }

    fn put_named(value: &Range<T>, out: &mut NamedWriter<'_>) {
        put_range::<T, A>(&value.start, &value.end, out);
    }
}

impl<T: 'static, A: Adapter<T>> Adapter<RangeInclusive<T>> for (A,) {
    type Owned = RangeInclusive<A::Owned>;
    type Borrowed<'a> = RangeInclusive<A::Borrowed<'a>>;

    fn borrowed(value: &RangeInclusive<T>) -> Self::Borrowed<'_> {
        A::borrowed(value.start())..=A::borrowed(value.end())
    }

    fn from_owned(owned: Self::Owned) -> RangeInclusive<T> {
        let (start, end) = owned.into_inner();
        A::from_owned(start)..=A::from_owned(end)
    }

    fn put_named(value: &RangeInclusive<T>, out: &mut NamedWriter<'_>) {
        put_range::<T, A>(value.start(), value.end(), out);
    }
}
