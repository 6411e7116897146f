//! Lists, shows, repairs and purges stored grains, without activating them. Requires the `cluster` feature.
//!
//! Start with [`Node::stored`](crate::Node::stored). The methods that take or return JSON need the
//! feature `json`. The manual's operations chapter has examples.

mod calls;
mod collections;
mod deletion;
pub(crate) mod dropped;
#[cfg(feature = "json")]
mod entries;
mod expire;
#[cfg(feature = "json")]
mod headers;
mod index_check;
mod index_checksums;
pub(crate) mod index_comparison;
mod index_updates;
mod index_value;
#[cfg(feature = "json")]
mod json;
mod load;
#[cfg(feature = "json")]
mod redacted;
mod repair;
pub(crate) mod schema;
pub(crate) mod tasks;

use std::fmt;
use std::future::poll_fn;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::stream::{self, BoxStream, StreamExt, TryStreamExt};

pub use self::calls::{CallId, WaitingCall};
#[cfg(feature = "admin")]
pub(crate) use self::entries::EntryQuery;
#[cfg(feature = "json")]
pub use self::entries::EntryView;
pub(crate) use self::expire::Expiry;
#[cfg(feature = "json")]
pub use self::json::{EventView, StateView};
pub use self::load::{Problem, Version};
pub use self::repair::Repaired;
pub use self::schema::UnregisteredKind;
use super::journal::Journal;
pub use super::store::KindUsage;
use super::store::{Activation, EntityId, ListedEntity, Record, bounded, unavailable, unix_millis};
use super::{DurableOptions, Store, StoreError};
use crate::actor::step::methods::MethodTable;
use crate::actor::{StoredSchema, StoredState};
use crate::base::limits::{STORE_PAGE, STORE_USAGE_TIMEOUT};
use crate::base::time;
use crate::supervision::Failure;
use crate::system::ActorSystem;
use crate::wire::KeyError;

/// An error from reading or changing stored data. Nothing was changed, unless a store error
/// [says otherwise](StoreError::may_have_written).
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
pub enum DataError {
    /// The store failed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The key is too long, or is no key of the kind.
    #[error(transparent)]
    Key(#[from] KeyError),
    /// The operation needs the kind's factory, but this node does not host the kind.
    #[error("this node does not host `{0}`; use one that does")]
    NotHosted(&'static str),
    /// The entity was written after it was read.
    #[error("the entity has changed meanwhile; read it again")]
    Changed,
    /// The entity has no such event or call.
    #[error("{0}")]
    NotFound(String),
    /// The JSON does not fit the type, or the operation does not apply to the entity.
    #[error("{0}")]
    Invalid(String),
}

impl DataError {
    /// Returns `true` if a retry may succeed. After [`Changed`](Self::Changed), read the entity
    /// again first.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Changed => true,
            Self::Store(error) => error.is_transient(),
            Self::Key(_) | Self::NotHosted(_) | Self::NotFound(_) | Self::Invalid(_) => false,
        }
    }
}

/// A stream that reads the store a page at a time, and ends after an error. It is no snapshot.
pub type DataStream<T> = BoxStream<'static, Result<T, DataError>>;

/// The types of a durable grain kind, erased.
pub(crate) trait KindTypes: Send + Sync {
    fn name(&self) -> &'static str;

    fn options(&self) -> &'static DurableOptions;

    fn methods(&self) -> MethodTable;

    fn schema(&self) -> StoredSchema;

    fn expiry(&self) -> Expiry;

    fn is_hosted(&self) -> bool;

    /// Runs the kind's factory.
    fn create(&self, key: &[u8]) -> Result<Box<dyn Instance>, DataError>;

    fn format_key(&self, key: &[u8]) -> Option<String>;

    fn parse_key(&self, text: &str) -> Option<Bytes>;

    /// Returns the records to write together with the deletion of an entity's state.
    fn deletion_records(&self, key: &[u8]) -> Vec<Record>;

    fn embedded(&self) -> Option<schema::Embedded>;
}

/// A grain's value, outside of any activation.
pub(crate) trait Instance: Send {
    fn fields(&mut self) -> &mut dyn StoredState;
}

/// The stored entities of one kind.
#[derive(Clone)]
pub(crate) struct StoredKind {
    pub(crate) types: Arc<dyn KindTypes>,
    pub(crate) system: ActorSystem,
    journal: Arc<Journal>,
}

/// A page of results, and the position of the next one.
pub(crate) struct Page<T, P> {
    pub(crate) items: Vec<T>,
    pub(crate) next: Option<P>,
}

/// Returns the items of all pages from `start` on.
pub(crate) fn paged<T, P, F>(start: P, read: impl Fn(P) -> F + Send + 'static) -> DataStream<T>
where
    T: Send + 'static,
    P: Send + 'static,
    F: Future<Output = Result<Page<T, P>, DataError>> + Send + 'static,
{
    let pages = stream::try_unfold(Some(start), move |position| {
        let page = position.map(&read);
        async move {
            let Some(page) = page else { return Ok(None) };
            let Page { items, next } = page.await?;
            Ok::<_, DataError>(Some((stream::iter(items).map(Ok), next)))
        }
    });
    pages.try_flatten().boxed()
}

/// Returns the totals of all kinds, except those that akt uses for its own bookkeeping.
pub(crate) async fn usage(system: &ActorSystem) -> Result<Vec<KindUsage>, DataError> {
    let journal = Journal::of(system);
    let store = &*journal.connect().await?.store;
    let usage = time::within(STORE_USAGE_TIMEOUT, store.usage()).await;
    let usage = usage.ok_or_else(|| unavailable("timed out counting the store's rows"))?;
    let mut kinds = usage.map_err(StoreError::unwritten)?;
    kinds.retain(|usage| !super::records::format::is_internal_kind(&usage.kind));
    Ok(kinds)
}

/// Runs a store operation that changes nothing.
async fn read<T>(operation: impl Future<Output = Result<T, StoreError>>) -> Result<T, StoreError> {
    bounded(operation).await.map_err(StoreError::unwritten)
}

impl StoredKind {
    pub(crate) fn new(system: &ActorSystem, types: Arc<dyn KindTypes>) -> Self {
        Self {
            types,
            journal: Journal::of(system),
            system: system.clone(),
        }
    }

    pub(crate) fn entity(&self, key: Bytes) -> StoredEntity {
        StoredEntity {
            id: EntityId::new(self.types.name(), key),
            kind: self.clone(),
        }
    }

    /// Returns the existing entities among the next rows whose keys, as text, start with `prefix`.
    ///
    /// A string key is stored after its length, so a prefix is not a range of stored keys.
    pub(crate) async fn list(
        &self,
        prefix: &str,
        from: &[u8],
    ) -> Result<Page<ListedEntity, Bytes>, DataError> {
        let mut page = self.rows(from).await?;
        let matches = |key: &[u8]| {
            let text = self.types.format_key(key);
            text.is_some_and(|text| text.starts_with(prefix))
        };
        page.items
            .retain(|row| row.exists() && (prefix.is_empty() || matches(&row.key)));
        Ok(page)
    }

    /// Returns the next rows, including those of deleted entities.
    pub(crate) async fn rows(&self, from: &[u8]) -> Result<Page<ListedEntity, Bytes>, StoreError> {
        let store = self.store().await?;
        let items = read(store.list(self.types.name(), from, STORE_PAGE)).await?;
        let last = items.last().filter(|_| items.len() >= STORE_PAGE);
        // Appending a zero gives the smallest key after it.
        let next = last.map(|last| [&*last.key, &[0]].concat().into());
        Ok(Page { items, next })
    }

    pub(crate) async fn store(&self) -> Result<&dyn Store, StoreError> {
        Ok(&*self.journal.connect().await?.store)
    }

    fn now(&self) -> u64 {
        unix_millis(self.system.wall_time())
    }

    /// Runs work that calls the user's factory, codecs or event hook. Stored references are
    /// resolved in the current system, and a panic becomes an error.
    async fn run_user_code<T>(
        &self,
        work: impl Future<Output = Result<T, DataError>> + Send,
    ) -> Result<T, DataError> {
        let mut work = Box::pin(AssertUnwindSafe(work).catch_unwind());
        let result = poll_fn(|cx| self.system.enter(|| work.poll_unpin(cx))).await;
        result.unwrap_or_else(|payload| {
            let failure: Failure = Failure::from_panic(payload);
            Err(DataError::Invalid(failure.to_string()))
        })
    }
}

/// The stored data of one grain, which may be active on any node, inactive or corrupt.
///
/// Reading neither activates nor fences the grain. A change is one atomic write, after which no
/// earlier activation can commit. The live activation is stopped without its stop hook, and its
/// mailbox goes to the next one.
#[derive(Clone)]
pub struct StoredEntity {
    kind: StoredKind,
    pub(crate) id: EntityId,
}

impl StoredEntity {
    /// Returns `true` if the grain has a stored state or events.
    ///
    /// # Errors
    /// Fails if the store does.
    pub async fn exists(&self) -> Result<bool, DataError> {
        let store = self.kind.store().await?;
        let rows = read(store.list(&self.id.kind, &self.id.key, 1)).await?;
        Ok(rows
            .iter()
            .any(|row| row.key == self.id.key && row.exists()))
    }

    /// Returns the key as it appears in the grain's path, or else its bytes.
    pub(crate) fn key_text(&self) -> String {
        let text = self.kind.types.format_key(&self.id.key);
        text.unwrap_or_else(|| self.id.key.escape_ascii().to_string())
    }

    pub(crate) fn is_event_sourced(&self) -> bool {
        self.kind.types.options().has_events
    }

    pub(crate) fn key(&self) -> &Bytes {
        &self.id.key
    }

    pub(crate) fn path(&self) -> String {
        format!("/grain/{}/{}", self.id.kind, self.key_text())
    }

    #[cfg(feature = "saga")]
    pub(crate) fn system(&self) -> &ActorSystem {
        &self.kind.system
    }

    /// Returns the encoded state, if there is one.
    #[cfg(feature = "saga")]
    pub(crate) async fn encoded_state(&self) -> Result<Option<Bytes>, StoreError> {
        Ok(self.row().await?.snapshot.state)
    }

    /// Reads the entity's row. Its epoch is 0 if there is none.
    async fn row(&self) -> Result<Activation, StoreError> {
        let store = self.kind.store().await?;
        Ok(read(store.read(&self.id)).await?.unwrap_or_default())
    }
}

impl fmt::Debug for StoredEntity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("StoredEntity").field(&self.path()).finish()
    }
}
