//! A store that forwards every operation to another, and lets a test observe or change some.

use std::sync::Arc;

use akt::persistence::store::*;
use bytes::Bytes;

/// What a [`Wrapper`] does besides forwarding. `()` does nothing.
pub trait Hooks: Send + Sync + 'static {
    /// Runs before each operation, and can delay or fail it. `size` is the length of a batch, or 1.
    fn before(&self, _operation: &'static str, _size: usize) -> StoreFuture<'_, ()> {
        Box::pin(async { Ok(()) })
    }

    /// Runs after each operation that has succeeded. An error takes the place of its reply.
    ///
    /// # Errors
    /// The default does not fail.
    fn after(&self, _operation: &'static str) -> Result<(), akt::persistence::StoreError> {
        Ok(())
    }

    /// Replaces [`Store::profile`].
    fn profile(&self, inner: &dyn Store) -> StoreProfile {
        inner.profile()
    }

    /// Replaces [`Store::server_time`].
    fn server_time<'a>(&'a self, inner: &'a dyn Store) -> StoreFuture<'a, Option<u64>> {
        inner.server_time()
    }

    /// Replaces [`ProjectionStore::timeline`].
    fn timeline<'a>(&'a self, inner: &'a dyn Store) -> StoreFuture<'a, Option<u64>> {
        inner.projections().timeline()
    }

    /// Replaces [`EntryStore::range`].
    fn range<'a>(
        &'a self,
        inner: &'a dyn Store,
        range: RecordRange,
    ) -> StoreFuture<'a, RecordPage> {
        inner.range(range)
    }

    /// Replaces [`Store::commit_transactions`].
    fn commit_transactions<'a>(
        &'a self,
        inner: &'a dyn Store,
        transactions: Vec<Vec<Write>>,
    ) -> StoreFuture<'a, Vec<WriteOutcome>> {
        inner.commit_transactions(transactions)
    }
}

impl Hooks for () {}

/// Passes the name of each operation to a function.
pub struct Observer<F>(pub F);

impl<F: Fn(&'static str) + Send + Sync + 'static> Hooks for Observer<F> {
    fn before(&self, operation: &'static str, _: usize) -> StoreFuture<'_, ()> {
        self.0(operation);
        Box::pin(async { Ok(()) })
    }
}

/// A store that implements only the required methods, by forwarding them.
pub struct Wrapper {
    inner: Arc<dyn Store>,
    hooks: Box<dyn Hooks>,
}

impl Wrapper {
    /// Wraps `inner`.
    pub fn new(inner: Arc<dyn Store>, hooks: impl Hooks) -> Self {
        let hooks = Box::new(hooks);
        Self { inner, hooks }
    }

    fn run<'a, T>(
        &'a self,
        name: &'static str,
        size: usize,
        operation: impl FnOnce(&'a dyn Store) -> StoreFuture<'a, T> + Send + 'a,
    ) -> StoreFuture<'a, T> {
        Box::pin(async move {
            self.hooks.before(name, size).await?;
            let reply = operation(&*self.inner).await?;
            self.hooks.after(name)?;
            Ok(reply)
        })
    }
}

/// Defines methods that call those of the same name in `$part`, which is the inner store or a part of it.
macro_rules! forward {
    ($part:expr; $(fn $name:ident<$life:lifetime>($($argument:ident: $type:ty),*) -> $output:ty;)*) => {$(
        fn $name<$life>(&$life self, $($argument: $type),*) -> StoreFuture<$life, $output> {
            self.run(stringify!($name), 1, move |inner| $part(inner).$name($($argument),*))
        }
    )*};
}

impl Store for Wrapper {
    fn id(&self) -> u64 {
        self.inner.id()
    }

    fn profile(&self) -> StoreProfile {
        self.hooks.profile(&*self.inner)
    }

    fn warnings(&self) -> Vec<String> {
        self.inner.warnings()
    }

    fn concurrent_commits(&self) -> usize {
        self.inner.concurrent_commits()
    }

    fn commit_group(&self, writes: &[Write]) -> u64 {
        self.inner.commit_group(writes)
    }

    fn projections(&self) -> &dyn ProjectionStore {
        self
    }

    fn server_time(&self) -> StoreFuture<'_, Option<u64>> {
        self.run("server_time", 1, |inner| self.hooks.server_time(inner))
    }

    fn commit(&self, writes: Vec<Write>) -> StoreFuture<'_, Vec<WriteOutcome>> {
        self.run("commit", writes.len(), |inner| inner.commit(writes))
    }

    fn commit_transactions(&self, all: Vec<Vec<Write>>) -> StoreFuture<'_, Vec<WriteOutcome>> {
        self.run("commit_transactions", all.len(), |inner| {
            self.hooks.commit_transactions(inner, all)
        })
    }

    forward! {
        std::convert::identity;
        fn poll<'a>(reads: Vec<PollRead>) -> Vec<PollResult>;
        fn activate<'a>(entities: Vec<EntityId>, sync: LogSync) -> Vec<Activation>;
        fn event_page<'a>(entity: &'a EntityId, after: u64, limit: PageLimit) -> Vec<Event>;
        fn slice_events<'a>(kind: &'a str, ranges: &'a [SliceRange], limit: usize) -> Vec<Event>;
        fn due<'a>(entity: &'a EntityId, now: u64, limit: usize) -> Vec<Record>;
        fn claim<'a>(claim: Claim<'a>) -> Claimed;
        fn erase<'a>(entity: &'a EntityId) -> ();
    }
}

impl IndexedStore for Wrapper {
    fn load(&self, entities: Vec<EntityId>) -> StoreFuture<'_, Vec<Option<Loaded>>> {
        self.run("load", entities.len(), |inner| inner.load(entities))
    }

    forward! {
        std::convert::identity;
        fn find<'a>(records: Vec<RecordId>) -> Vec<Record>;
        fn scan<'a>(entity: &'a EntityId, after: &'a [u8], before: &'a [u8], limit: usize) -> Vec<Record>;
        fn scan_names<'a>(after: Vec<RecordId>, before: Bytes, limit: usize) -> Vec<Vec<Bytes>>;
        fn due_pages<'a>(queries: Vec<DueBy>, limit: PageLimit) -> Vec<DuePage>;
        fn due_in_order<'a>(queries: Vec<DueBy>, limit: usize) -> Vec<Record>;
        fn remove<'a>(records: Vec<Record>) -> ();
    }
}

impl EntryStore for Wrapper {
    fn range(&self, range: RecordRange) -> StoreFuture<'_, RecordPage> {
        self.run("range", 1, |inner| self.hooks.range(inner, range))
    }

    forward! {
        std::convert::identity;
        fn remove_ranges<'a>(ranges: Vec<RangeRemoval>) -> ();
    }
}

impl InspectableStore for Wrapper {
    forward! {
        std::convert::identity;
        fn usage<'a>() -> Vec<KindUsage>;
        fn kinds<'a>() -> Vec<String>;
        fn list<'a>(kind: &'a str, from: &'a [u8], limit: usize) -> Vec<ListedEntity>;
        fn read<'a>(entity: &'a EntityId) -> Option<Activation>;
        fn scheduled<'a>(after: &'a RecordId, limit: usize) -> Vec<Record>;
        fn remove_rows<'a>(kind: &'a str, rows: Vec<ListedEntity>) -> ();
    }
}

impl SecondaryIndexStore for Wrapper {
    forward! {
        std::convert::identity;
        fn indexes<'a>(kind: &'a str) -> Vec<StoredIndex>;
        fn scan_index<'a>(scan: IndexScan) -> ScannedIndex;
        fn begin_build<'a>(index: IndexId, build: u64) -> ();
        fn fill_index<'a>(fill: IndexFill) -> Option<Vec<FillOutcome>>;
        fn finish_build<'a>(index: IndexId, build: u64, cursor: Bytes) -> bool;
        fn drop_index<'a>(index: IndexId, limit: usize) -> bool;
    }
}

impl ProjectionStore for Wrapper {
    fn timeline(&self) -> StoreFuture<'_, Option<u64>> {
        self.run("timeline", 1, |inner| self.hooks.timeline(inner))
    }

    fn load<'a>(&'a self, name: Option<&'a str>) -> StoreFuture<'a, Vec<StoredProjection>> {
        self.run("load_projection", 1, move |inner| {
            inner.projections().load(name)
        })
    }

    forward! {
        Store::projections;
        fn heads<'a>(kind: &'a str) -> Positions;
        fn save_on_timeline<'a>(write: ProjectionWrite, timeline: Option<u64>) -> SaveOutcome;
        fn purge<'a>(kind: &'a str, ignored: &'a [String], limit: usize) -> usize;
        fn histories<'a>(kind: &'a str, from: &'a [u8], limit: usize) -> Vec<EntityHistory>;
        fn query<'a>(statement: Statement) -> Vec<Vec<Value>>;
    }
}
