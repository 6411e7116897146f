//! Adapters for the standard containers. Each writes what the container's `Schema` impl writes.

use core::hash::{BuildHasher, Hash};
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet, VecDeque};

use super::Adapter;
use crate::wire::schema_std::RESULT;
use crate::wire::{HashKey, NamedWriter, OrdKey};

pub(super) fn put_nested<T: 'static, A: Adapter<T>>(value: &T, out: &mut NamedWriter<'_>) {
    out.inside(|out| A::put_named(value, out));
}

pub(super) fn put_list<'a, T: 'static, A: Adapter<T>>(
    items: impl ExactSizeIterator<Item = &'a T>,
    out: &mut NamedWriter<'_>,
) {
    out.claim::<A::Owned>(items.len());
    out.open_list(items.len());
    items.for_each(|item| put_nested::<T, A>(item, out));
}

impl<T: 'static, A: Adapter<T>> Adapter<Option<T>> for (A,) {
    type Owned = Option<A::Owned>;
    type Borrowed<'a> = Option<A::Borrowed<'a>>;

    fn borrowed(value: &Option<T>) -> Self::Borrowed<'_> {
        value.as_ref().map(A::borrowed)
    }

    fn from_owned(owned: Self::Owned) -> Option<T> {
        owned.map(A::from_owned)
    }

    fn put_named(value: &Option<T>, out: &mut NamedWriter<'_>) {
        match value {
            Some(value) => out.some_as(|out| A::put_named(value, out)),
            None => out.none(),
        }
    }
}

impl<T: 'static, A: Adapter<T>> Adapter<Box<T>> for (A,) {
    type Owned = Box<A::Owned>;
    type Borrowed<'a> = Box<A::Borrowed<'a>>;

    fn borrowed(value: &Box<T>) -> Self::Borrowed<'_> {
        Box::new(A::borrowed(value))
    }

    fn from_owned(owned: Self::Owned) -> Box<T> {
        Box::new(A::from_owned(*owned))
    }

    fn put_named(value: &Box<T>, out: &mut NamedWriter<'_>) {
        out.claim::<A::Owned>(1);
        A::put_named(value, out);
    }
}

impl<T: 'static, E: 'static, A: Adapter<T>, B: Adapter<E>> Adapter<Result<T, E>> for (A, B) {
    type Owned = Result<A::Owned, B::Owned>;
    type Borrowed<'a> = Result<A::Borrowed<'a>, B::Borrowed<'a>>;

    fn borrowed(value: &Result<T, E>) -> Self::Borrowed<'_> {
        value.as_ref().map(A::borrowed).map_err(B::borrowed)
    }

    fn from_owned(owned: Self::Owned) -> Result<T, E> {
        owned.map(A::from_owned).map_err(B::from_owned)
    }

    fn put_named(value: &Result<T, E>, out: &mut NamedWriter<'_>) {
        let name = if value.is_ok() { "Ok" } else { "Err" };
        out.variant(RESULT, name, |parts| {
            parts.write("0", |out| match value {
                Ok(value) => A::put_named(value, out),
                Err(error) => B::put_named(error, out),
            });
        });
    }
}

impl<T: 'static, A: Adapter<T>, const N: usize> Adapter<[T; N]> for (A,) {
    type Owned = [A::Owned; N];
    type Borrowed<'a> = [A::Borrowed<'a>; N];

    fn borrowed(value: &[T; N]) -> Self::Borrowed<'_> {
        value.each_ref().map(A::borrowed)
    }

    fn from_owned(owned: Self::Owned) -> [T; N] {
        owned.map(A::from_owned)
    }

    fn put_named(value: &[T; N], out: &mut NamedWriter<'_>) {
        put_list::<T, A>(value.iter(), out);
    }
}

type BoxedSlice<T> = Box<[T]>;

macro_rules! lists {
    ($($list:ident),*) => {$(
        impl<T: 'static, A: Adapter<T>> Adapter<$list<T>> for (A,) {
            type Owned = $list<A::Owned>;
            type Borrowed<'a> = $list<A::Borrowed<'a>>;

            fn borrowed(value: &$list<T>) -> Self::Borrowed<'_> {
                value.iter().map(A::borrowed).collect()
            }

            fn from_owned(owned: Self::Owned) -> $list<T> {
                owned.into_iter().map(A::from_owned).collect()
            }

            fn put_named(value: &$list<T>, out: &mut NamedWriter<'_>) {
                put_list::<T, A>(value.iter(), out);
            }
        }
    )*};
}

lists!(Vec, VecDeque, BoxedSlice);

macro_rules! sets_and_maps {
    ($($set:ident, $map:ident: $key:ident, $comparison:ident $(, $hasher:ident)?;)*) => {$(
        impl<K, A: Adapter<K, Owned: $key> $(, $hasher)?> Adapter<$set<K $(, $hasher)?>> for (A,)
        where
            K: $comparison + Eq + 'static,
            $($hasher: BuildHasher + Default + 'static,)?
            for<'a> A::Borrowed<'a>: $comparison + Eq,
        {
            type Owned = $set<A::Owned>;
            type Borrowed<'a> = $set<A::Borrowed<'a>>;

            fn borrowed(value: &$set<K $(, $hasher)?>) -> Self::Borrowed<'_> {
                value.iter().map(A::borrowed).collect()
            }

            fn from_owned(owned: Self::Owned) -> $set<K $(, $hasher)?> {
                owned.into_iter().map(A::from_owned).collect()
            }

            fn put_named(value: &$set<K $(, $hasher)?>, out: &mut NamedWriter<'_>) {
                out.claim::<A::Owned>(value.len());
                out.open_list(value.len());
                out.unordered(value.iter(), put_nested::<K, A>);
            }
        }

        impl<K, V: 'static, A, B: Adapter<V> $(, $hasher)?> Adapter<$map<K, V $(, $hasher)?>> for (A, B)
        where
            $($hasher: BuildHasher + Default + 'static,)?
            K: $comparison + Eq + 'static,
            A: Adapter<K, Owned: $key>,
            for<'a> A::Borrowed<'a>: $comparison + Eq,
        {
            type Owned = $map<A::Owned, B::Owned>;
            type Borrowed<'a> = $map<A::Borrowed<'a>, B::Borrowed<'a>>;

            fn borrowed(value: &$map<K, V $(, $hasher)?>) -> Self::Borrowed<'_> {
                let entries = value.iter();
                entries.map(|(key, value)| (A::borrowed(key), B::borrowed(value))).collect()
            }

            fn from_owned(owned: Self::Owned) -> $map<K, V $(, $hasher)?> {
                let entries = owned.into_iter();
                entries.map(|(key, value)| (A::from_owned(key), B::from_owned(value))).collect()
            }

            fn put_named(value: &$map<K, V $(, $hasher)?>, out: &mut NamedWriter<'_>) {
                out.claim::<(A::Owned, B::Owned)>(value.len());
                out.open_map(value.len());
                out.unordered(value.iter(), |(key, value), out| {
                    put_nested::<K, A>(key, out);
                    put_nested::<V, B>(value, out);
                });
            }
        }
    )*};
}

sets_and_maps! {
    HashSet, HashMap: HashKey, Hash, S;
    BTreeSet, BTreeMap: OrdKey, Ord;
}

/// Implements the tuple in brackets, and then each longer one.
macro_rules! tuples {
    ([$($index:tt $part:ident $adapter:ident)+]) => {
        impl<$($part: 'static, $adapter: Adapter<$part>),+> Adapter<($($part,)+)> for ($($adapter,)+) {
            type Owned = ($($adapter::Owned,)+);
            type Borrowed<'a> = ($($adapter::Borrowed<'a>,)+);

            fn borrowed(value: &($($part,)+)) -> Self::Borrowed<'_> {
                ($($adapter::borrowed(&value.$index),)+)
            }

            fn from_owned(owned: Self::Owned) -> ($($part,)+) {
                ($($adapter::from_owned(owned.$index),)+)
            }

            fn put_named(value: &($($part,)+), out: &mut NamedWriter<'_>) {
                out.open_list([$($index),+].len());
                $(put_nested::<$part, $adapter>(&value.$index, out);)+
            }
        }
    };
    ([$($done:tt)+], $index:tt $part:ident $adapter:ident $($rest:tt)*) => {
        tuples!([$($done)+]);
        tuples!([$($done)+ $index $part $adapter] $($rest)*);
    };
}

tuples! {
    [0 T0 A0], 1 T1 A1, 2 T2 A2, 3 T3 A3, 4 T4 A4, 5 T5 A5,
    6 T6 A6, 7 T7 A7, 8 T8 A8, 9 T9 A9, 10 T10 A10, 11 T11 A11
}
