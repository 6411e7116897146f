//! Messages as map keys and set elements.
//!
//! rkyv requires an archived key to compare and hash like the original. Only the original type
//! defines those operations, so the archived key is deserialized for each one.
//!
//! This is not on the message path, where maps use the hashes and order of ordinary values. It is
//! needed only to look up an archived key in an archived map.

use core::cmp::Ordering;
use core::hash::{Hash, Hasher};

use rkyv::{api::deserialize_using, de::Pool};

use crate::wire::{Schema, WireFailure};

/// A type that can be a `HashMap` key or `HashSet` element in a message. Every `#[message]` type
/// with `Hash` and `Eq` qualifies.
///
/// You need this bound only on a type parameter that one message passes to another message
/// containing such a map.
///
/// ```
/// # #[cfg(feature = "macros")] {
/// use std::collections::HashMap;
///
/// use akt::prelude::*;
/// use akt::wire::HashKey;
///
/// #[message]
/// #[derive(Debug, Clone, PartialEq, Eq, Hash)]
/// pub struct Seat {
///     pub row: u16,
///     pub letter: char,
/// }
///
/// #[message]
/// pub struct Plan<K> {
///     pub taken: HashMap<K, String>,
/// }
///
/// #[message]
/// pub struct Plans<K: HashKey> {
///     pub plans: Vec<Plan<K>>,
/// }
///
/// let seat = Seat { row: 7, letter: 'C' };
/// let plan = Plan { taken: HashMap::from([(seat.clone(), "Ada".to_owned())]) };
/// let plans = Plans { plans: vec![plan] };
/// assert_eq!(plans.plans[0].taken[&seat], "Ada");
/// # }
/// ```
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be a `HashMap` key or `HashSet` element in a serialized message",
    label = "missing `Eq`, `Hash` or `#[message]`",
    note = "add `#[message]` and `#[derive(PartialEq, Eq, Hash)]` to the type; for a type parameter, add the bound `akt::wire::HashKey`"
)]
pub trait HashKey: Schema<Archived: Hash + Eq> + Hash + Eq {}

#[diagnostic::do_not_recommend]
impl<K: Schema<Archived: Hash + Eq> + Hash + Eq> HashKey for K {}

/// A type that can be a `BTreeMap` key or `BTreeSet` element in a message, such as a `#[message]`
/// type with `Ord`. See [`HashKey`].
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be a `BTreeMap` key or `BTreeSet` element in a serialized message",
    label = "missing `Ord` or `#[message]`",
    note = "add `#[message]` and `#[derive(PartialEq, Eq, PartialOrd, Ord)]` to the type; for a type parameter, add the bound `akt::wire::OrdKey`"
)]
pub trait OrdKey: Schema<Archived: Ord> + Ord {}

#[diagnostic::do_not_recommend]
impl<K: Schema<Archived: Ord> + Ord> OrdKey for K {}

/// Compares archived values of a type with `Eq`.
///
/// The lifetime keeps `Eq` optional: rustc rejects an unsatisfied bound in generated code unless it
/// mentions a lifetime.
pub trait ArchivedEq<'a, A: ?Sized> {
    /// Returns `true` if the values are equal.
    fn same(one: &A, other: &A) -> bool;
}

impl<K: Schema + Eq> ArchivedEq<'_, K::Archived> for K {
    fn same(one: &K::Archived, other: &K::Archived) -> bool {
        value::<K>(one) == value::<K>(other)
    }
}

/// Hashes archived values of a type with `Hash`.
pub trait ArchivedHash<'a, A: ?Sized>: ArchivedEq<'a, A> {
    /// Hashes the archived value like the original.
    fn feed(archived: &A, state: &mut impl Hasher);
}

impl<K: Schema + Eq + Hash> ArchivedHash<'_, K::Archived> for K {
    fn feed(archived: &K::Archived, state: &mut impl Hasher) {
        if let Some(value) = value::<K>(archived) {
            value.hash(state);
        }
    }
}

/// Orders archived values of a type with `Ord`.
pub trait ArchivedOrd<'a, A: ?Sized>: ArchivedEq<'a, A> {
    /// Compares the two values.
    fn order(one: &A, other: &A) -> Ordering;
}

impl<K: Schema + Ord> ArchivedOrd<'_, K::Archived> for K {
    fn order(one: &K::Archived, other: &K::Archived) -> Ordering {
        value::<K>(one).cmp(&value::<K>(other))
    }
}

/// Returns `None` if the value is not representable on this platform, such as an out-of-range
/// timestamp. All such values compare equal and sort first.
fn value<K: Schema>(archived: &K::Archived) -> Option<K> {
    deserialize_using::<K, Pool, WireFailure>(archived, &mut Pool::new()).ok()
}
