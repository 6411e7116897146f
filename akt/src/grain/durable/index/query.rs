//! Typed queries, which encode values and decode entries.

use std::marker::PhantomData;
use std::ops::{Bound, RangeBounds};

use bytes::Bytes;
use futures_util::stream::{self, BoxStream, StreamExt, TryStreamExt};

use super::proto::{Row, Selection, Values};
use super::route::Target;
use super::{IndexCursor, IndexError, IndexStatus};
use crate::actor::{Ctx, StoreError, StoreErrorKind};
use crate::base::limits::STORE_PAGE;
use crate::grain::Grain;
use crate::grain::spec::kind_of;
use crate::persistence::index::index_value;
use crate::persistence::{Index, OrderedBorrow, OrderedKey, OrderedPrefix};
use crate::system::{ActorSystem, SystemExt};
use crate::wire::{GrainKey, KeyBytes};

impl ActorSystem {
    /// Refers to an index, such as `Room::by_slug()`, to find grains by value. This does no I/O.
    #[must_use]
    pub fn index<G: Grain, V>(&self, index: Index<G, V>) -> IndexReader<G::Key, V> {
        IndexReader {
            target: Target::new(self, kind_of::<G>().text, &index.spec),
            entry: PhantomData,
        }
    }
}

impl<A> Ctx<A> {
    /// Refers to an index. Its queries do not see this actor's changes until they are committed.
    #[must_use]
    pub fn index<G: Grain, V>(&self, index: Index<G, V>) -> IndexReader<G::Key, V> {
        self.system().index(index)
    }
}

/// Finds the keys of grains by a value, without activating them. See [`Node::index`](crate::Node::index).
///
/// A query sees every write that was acknowledged before it began. On an encrypted store, the only
/// queries are [`get`](Self::get) and [`equal`](Self::equal).
///
/// ```
/// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
/// # async fn example<Account: DurableAccount>(node: Node) -> Outcome {
/// // `Account` has the field `#[index] email: String`.
/// if let Some(key) = node.index(Account::by_email()).get("ada@example.com").await? {
///     node.grain::<Account>(key).deposit(30).await?;
/// }
/// # Ok(()) }
/// ```
#[derive(Debug, Clone)]
pub struct IndexReader<K, V> {
    target: Target,
    entry: PhantomData<fn() -> IndexEntry<K, V>>,
}

impl<K: GrainKey, V: OrderedKey> IndexReader<K, V> {
    /// Returns the key of the grain that has this value, or of the first if the index is not unique.
    ///
    /// # Errors
    /// Fails if the index is incomplete or cannot be read.
    pub async fn get<Q: ?Sized>(&self, value: &Q) -> Result<Option<K>, IndexError>
    where
        V: OrderedBorrow<Q>,
    {
        let query = self.equal::<Q>(value);
        let mut page = query.page(1).await?;
        Ok(page.entries.pop().map(|entry| entry.key))
    }

    /// Selects the grains that have this value.
    pub fn equal<Q: ?Sized>(&self, value: &Q) -> IndexQuery<K, V>
    where
        V: OrderedBorrow<Q>,
    {
        let mut encoded = Vec::new();
        V::encode_borrowed(value, &mut encoded);
        self.select(Values::Equal(encoded.into()))
    }

    /// Selects the strings that start with `prefix`, or the tuples whose first fields equal it.
    pub fn prefix<P: ?Sized>(&self, prefix: &P) -> IndexQuery<K, V>
    where
        V: OrderedPrefix<P>,
    {
        let mut encoded = Vec::new();
        V::encode_prefix(prefix, &mut encoded);
        self.select(starting_with(encoded))
    }

    /// Selects the values in `range`. It is empty if it ends before it starts.
    pub fn range(&self, range: impl RangeBounds<V>) -> IndexQuery<K, V> {
        let start = range.start_bound().map(index_value);
        let end = range.end_bound().map(index_value);
        self.select(between(start, end))
    }

    /// Selects all grains that have a value.
    pub fn all(&self) -> IndexQuery<K, V> {
        self.range(..)
    }

    /// Returns whether the index can be queried, or how far its build is.
    ///
    /// # Errors
    /// Fails if the store or the hosts of the kind cannot be reached.
    pub async fn status(&self) -> Result<IndexStatus, IndexError> {
        self.target.status().await
    }

    /// Waits until the index can be queried, without a timeout.
    ///
    /// # Errors
    /// Fails if the build is [blocked](IndexStatus::Blocked), or with any other error that is not
    /// [transient](IndexError::is_transient).
    pub async fn ready(&self) -> Result<(), IndexError> {
        self.target.ready().await
    }

    fn select(&self, values: Values) -> IndexQuery<K, V> {
        IndexQuery {
            target: self.target.clone(),
            selection: Selection {
                values,
                after: None,
                is_reverse: false,
            },
            entry: PhantomData,
        }
    }
}

fn between(start: Bound<Vec<u8>>, end: Bound<Vec<u8>>) -> Values {
    let successor = |mut value: Vec<u8>| {
        value.push(0);
        Bytes::from(value)
    };
    let from = match start {
        Bound::Included(value) => value.into(),
        Bound::Excluded(value) => successor(value),
        Bound::Unbounded => Bytes::new(),
    };
    let to = match end {
        Bound::Included(value) => Some(successor(value)),
        Bound::Excluded(value) => Some(value.into()),
        Bound::Unbounded => None,
    };
    Values::Between { from, to }
}

fn starting_with(prefix: Vec<u8>) -> Values {
    let mut end = prefix.clone();
    while let Some(last) = end.pop() {
        if last < u8::MAX {
            end.push(last + 1);
            return between(Bound::Included(prefix), Bound::Excluded(end));
        }
    }
    between(Bound::Included(prefix), Bound::Unbounded)
}

/// Selected entries of an index, in the order of their values and then of their encoded keys.
#[derive(Debug, Clone)]
#[must_use = "a query does nothing until `page` or `stream` reads it"]
pub struct IndexQuery<K, V> {
    target: Target,
    selection: Selection,
    entry: PhantomData<fn() -> IndexEntry<K, V>>,
}

impl<K: GrainKey, V: OrderedKey> IndexQuery<K, V> {
    /// Reverses the order.
    pub fn rev(mut self) -> Self {
        self.selection.is_reverse = !self.selection.is_reverse;
        self
    }

    /// Continues after an earlier page. `None` selects the first page.
    pub fn after(mut self, cursor: impl Into<Option<IndexCursor>>) -> Self {
        let cursor: Option<IndexCursor> = cursor.into();
        self.selection.after = cursor.map(|cursor| cursor.0);
        self
    }

    /// Reads up to `limit` entries as of one instant. The limit is clamped to between 1 and 1,000.
    ///
    /// ```
    /// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
    /// # async fn example<Account: DurableAccount>(node: Node) -> Outcome {
    /// let emails = node.index(Account::by_email());
    /// let first = emails.prefix("ada").page(50).await?;
    /// if let Some(cursor) = first.next {
    ///     let second = emails.prefix("ada").after(cursor).page(50).await?;
    /// }
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    /// Fails if the index is incomplete or cannot be read.
    pub async fn page(&self, limit: usize) -> Result<IndexPage<K, V>, IndexError> {
        let page = self.target.page(self.selection.clone(), limit).await?;
        let entries = page.items.iter().map(IndexEntry::decode);
        Ok(IndexPage {
            entries: entries.collect::<Result<_, StoreError>>()?,
            next: page.next.map(IndexCursor),
        })
    }

    /// Reads all entries, a page at a time, and ends after an error. A grain whose value changes
    /// meanwhile can appear twice or not at all.
    pub fn stream(self) -> BoxStream<'static, Result<IndexEntry<K, V>, IndexError>>
    where
        V: Send + 'static,
    {
        let pages = stream::try_unfold(Some(self), |query: Option<Self>| async move {
            let Some(query) = query else { return Ok(None) };
            let IndexPage { entries, next } = query.page(STORE_PAGE).await?;
            let rest = next.map(|cursor| query.after(cursor));
            Ok::<_, IndexError>(Some((stream::iter(entries).map(Ok), rest)))
        });
        pages.try_flatten().boxed()
    }
}

/// The result of [`IndexQuery::page`].
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct IndexPage<K, V> {
    /// The entries, in the query's order.
    pub entries: Vec<IndexEntry<K, V>>,
    /// Where to [continue](IndexQuery::after), if there are more entries.
    pub next: Option<IndexCursor>,
}

/// A grain in an index.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct IndexEntry<K, V> {
    /// The grain's key.
    pub key: K,
    /// Its indexed value.
    pub value: V,
}

impl<K: GrainKey, V: OrderedKey> IndexEntry<K, V> {
    fn decode(row: &Row) -> Result<Self, StoreError> {
        let mut input: &[u8] = &row.value;
        let value = V::decode_ordered(&mut input);
        let Some(value) = value.filter(|_| input.is_empty()) else {
            let detail = "an indexed value does not fit its type; raise the index's `version`";
            return Err(StoreError::new(StoreErrorKind::Corrupt, detail));
        };
        let key = KeyBytes::decode(&row.key);
        let key = key.map_err(|error| StoreError::new(StoreErrorKind::Corrupt, error))?;
        Ok(Self { key, value })
    }
}
