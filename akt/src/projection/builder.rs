//! [`Projection`]: a handler and its options.

use std::fmt;
use std::time::Duration;

use futures_util::{FutureExt, TryFutureExt};

use super::handler::{Closures, Definition, Failure, Handler, Options, Started, Work, intern};
use super::parts::SEPARATOR;
use super::{
    Added, BoxError, Event, Feed, ProjectionError, ProjectionHandle, Projections, SkippedEvent,
    Transaction,
};
use crate::base::backoff::Backoff;
use crate::base::limits::{PROJECTION_BACKOFF_MAX, PROJECTION_BACKOFF_MIN, PROJECTION_TIMEOUT};
use crate::cluster::Cluster;
use crate::persistence::store::Statement;
use crate::system::ActorSystem;
use crate::wire::GrainKey;

/// The error policy of a projection.
///
/// An event fails if its handler returns an error, panics or times out, if its SQL is rejected, or
/// if it cannot be decoded.
///
/// An outage of the store or of a publisher's broker is always retried.
///
/// If a deferred constraint rejects a batch, the acceptable parts are committed, and the next event of each slice
/// fails. So does an event that depends on a later batch: `Retry` waits for that, but `Skip` and `Halt` only for
/// their `retries`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum OnError {
    /// Retries the event until it succeeds. Other slices continue.
    #[default]
    Retry,
    /// Passes the event to the [dead-letter hook](Projection::dead_letter), and continues.
    Skip {
        /// How often to retry it first.
        retries: u32,
    },
    /// Stops all slices until the projection is [resumed](ProjectionHandle::resume).
    Halt {
        /// How often to retry it first.
        retries: u32,
    },
}

/// A named handler that gets every event of a [`Feed`], in order per entity.
///
/// Run it with [`NodeBuilder::projection`](crate::node::NodeBuilder::projection) or
/// [`start`](Self::start), on any number of nodes. Its offsets are stored under its name, which has
/// 1 to 128 ASCII letters, digits, `.`, `_` and `-`.
#[must_use = "a projection does nothing until it is added to a node"]
pub struct Projection<K, T> {
    pub(super) options: Options,
    /// The options of each feed after the first.
    parts: Vec<Options>,
    /// The handler of each feed before the last.
    earlier: Vec<Box<dyn Handler>>,
    /// The handler of the last feed.
    closures: Closures<K, T>,
}

fn work(future: impl Future<Output = Result<(), BoxError>> + Send + 'static) -> Work {
    future.map_err(Failure::new).boxed()
}

impl<K: GrainKey, T: 'static> Projection<K, T> {
    /// Creates a projection that calls `handler` at least once for each event.
    ///
    /// The events of one slice are handled one at a time, and different slices concurrently. Give a
    /// call to a durable grain the [`Event::idempotency_key`], so that it takes effect once in each
    /// build of the output.
    ///
    /// ```
    /// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
    /// # async fn example<Account: AccountWithEvents, Total: DurableAccount>() -> Outcome {
    /// use akt::projection::{Feed, Projection};
    ///
    /// // Each event of an `Account` is the amount of a deposit.
    /// let totals = Projection::new("totals", Feed::events::<Account>(), |event, system| async move {
    ///     let total = system.grain::<Total>(0);
    ///     total.deposit(event.value).idempotency_key(event.idempotency_key()).await?;
    ///     Ok(())
    /// });
    /// let node = Node::builder("bank").projection(totals).start().await?;
    /// # Ok(()) }
    /// ```
    pub fn new<F>(
        name: &'static str,
        feed: Feed<K, T>,
        handler: impl Fn(Event<K, T>, ActorSystem) -> F + Send + Sync + 'static,
    ) -> Self
    where
        F: Future<Output = Result<(), BoxError>> + Send + 'static,
    {
        Self::with(name, feed, move |event, system, _| {
            Ok(Some(work(handler(event, system.clone()))))
        })
    }

    /// Creates a projection that writes to tables in the store's database, exactly once.
    ///
    /// `handler` may be called again for the same event, so it must have no other effects.
    ///
    /// ```
    /// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
    /// # async fn example<Account: AccountWithEvents>() -> Outcome {
    /// use akt::projection::{Feed, Projection};
    ///
    /// let deposits = Projection::sql("deposits", Feed::events::<Account>(), |event, sql| {
    ///     sql.execute("INSERT INTO deposits VALUES ($1, $2)", (event.key, event.value));
    ///     Ok(())
    /// })
    /// .setup_sql(["CREATE TABLE IF NOT EXISTS deposits (id BIGINT, cents BIGINT)", "DELETE FROM deposits"]);
    /// # Ok(()) }
    /// ```
    pub fn sql(
        name: &'static str,
        feed: Feed<K, T>,
        handler: impl Fn(Event<K, T>, &mut Transaction) -> Result<(), BoxError> + Send + Sync + 'static,
    ) -> Self {
        let mut projection = Self::with(name, feed, move |event, _, sql| {
            handler(event, sql).map(|()| None).map_err(Failure::new)
        });
        projection.options.uses_sql = true;
        projection.options.is_exactly_once = true;
        projection
    }

    /// Adds a feed whose handler is like that of [`sql`](Self::sql), so that one output can be built from
    /// several kinds.
    ///
    /// The feed is a *part* of the projection, and its offsets are stored under the name `projection/part`.
    /// All feeds share the setup, the options and the commands of the [`ProjectionHandle`]. Only
    /// [`filter`](Self::filter) and [`dead_letter`](Self::dead_letter) apply to the feed that they follow.
    /// The events of different feeds arrive in no particular order. Give each feed another kind, because two
    /// feeds of one kind would give an event the same [idempotency key](Event::idempotency_key).
    ///
    /// ```
    /// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
    /// # async fn example<Account: AccountWithEvents, Loan: AccountWithEvents>() -> Outcome {
    /// use akt::projection::{Feed, Projection};
    ///
    /// let ledger = Projection::sql("ledger", Feed::events::<Account>(), |event, sql| {
    ///     sql.execute("INSERT INTO ledger VALUES ('account', $1)", (event.value,));
    ///     Ok(())
    /// })
    /// .and_sql("loans", Feed::events::<Loan>(), |event, sql| {
    ///     sql.execute("INSERT INTO ledger VALUES ('loan', $1)", (event.value,));
    ///     Ok(())
    /// })
    /// .setup_sql(["CREATE TABLE IF NOT EXISTS ledger (source TEXT, cents BIGINT)", "DELETE FROM ledger"]);
    /// # Ok(()) }
    /// ```
    pub fn and_sql<L: GrainKey, U: 'static>(
        self,
        part: &'static str,
        feed: Feed<L, U>,
        handler: impl Fn(Event<L, U>, &mut Transaction) -> Result<(), BoxError> + Send + Sync + 'static,
    ) -> Projection<L, U> {
        self.with_part(Projection::sql(part, feed, handler))
    }

    /// Like [`and_sql`](Self::and_sql), with a handler like that of [`new`](Self::new).
    pub fn and<L: GrainKey, U: 'static, F>(
        self,
        part: &'static str,
        feed: Feed<L, U>,
        handler: impl Fn(Event<L, U>, ActorSystem) -> F + Send + Sync + 'static,
    ) -> Projection<L, U>
    where
        F: Future<Output = Result<(), BoxError>> + Send + 'static,
    {
        self.with_part(Projection::new(part, feed, handler))
    }

    fn with_part<L, U>(mut self, part: Projection<L, U>) -> Projection<L, U> {
        // The root decides whether the whole output can be rebuilt after an import.
        self.options.uses_sql |= part.options.uses_sql;
        self.options.is_exactly_once &= part.options.is_exactly_once;
        self.parts.push(part.options);
        self.earlier.push(Box::new(self.closures));
        Projection {
            options: self.options,
            parts: self.parts,
            earlier: self.earlier,
            closures: part.closures,
        }
    }

    pub(super) fn with(
        name: &'static str,
        feed: Feed<K, T>,
        handle: impl Fn(Event<K, T>, &ActorSystem, &mut Transaction) -> Started + Send + Sync + 'static,
    ) -> Self {
        Self {
            options: Options {
                name,
                former_name: None,
                new_name: None,
                root: None,
                kind: feed.kind,
                reads_states: feed.reads_states,
                durable: feed.durable,
                on_error: OnError::Retry,
                backoff: Backoff::exponential(PROJECTION_BACKOFF_MIN, PROJECTION_BACKOFF_MAX),
                timeout: PROJECTION_TIMEOUT,
                is_timeout_transient: false,
                starts_at_end: false,
                uses_sql: false,
                is_exactly_once: false,
                tables: Vec::new(),
                setup: None,
                setup_sql: Vec::new(),
                on_resume: None,
            },
            parts: Vec::new(),
            earlier: Vec::new(),
            closures: Closures {
                feed,
                handle: Box::new(handle),
                filter: None,
                dead_letter: None,
            },
        }
    }

    /// Sets statements that create and clear the projection's tables.
    ///
    /// They run in one transaction before the first event, and again in each
    /// [rebuild](ProjectionHandle::rebuild). The projection does not start if one of them controls the
    /// transaction or changes the connection, as `BEGIN` and `SET` without `LOCAL` do.
    pub fn setup_sql(mut self, statements: impl IntoIterator<Item = &'static str>) -> Self {
        let statements = statements.into_iter().map(|sql| Statement::new(sql, ()));
        self.options.setup_sql = statements.collect();
        self.options.uses_sql = true;
        self
    }

    /// Names the projection's tables, so that an export or a copy of the store includes their rows.
    ///
    /// A name is `table` or `schema.table`, without quotes and in the case that the database stores.
    /// An import creates the tables with [`setup_sql`](Self::setup_sql), unless they all exist.
    ///
    /// Other tables that the setup creates or clears under unquoted names are included too, and recorded in
    /// `akt_projection_tables`. An import fires no triggers, and advances serial columns. If the setup cannot create
    /// the tables in the target, create them all first, empty and owned by the importing role. A rebuild that drops
    /// them waits for a running export.
    ///
    /// After an import without the tables, the projection continues if they all exist and one has rows, so copy them
    /// yourself only from stopped nodes. Otherwise, a [`sql`](Self::sql) projection is rebuilt from the first event
    /// if it has a setup, does not use `start_at_end` and needs no deleted events. Any other that uses SQL halts.
    pub fn tables(mut self, names: impl IntoIterator<Item = &'static str>) -> Self {
        self.options.tables = names.into_iter().collect();
        self.options.uses_sql = true;
        self
    }

    /// Sets a hook that prepares or clears the projection's output.
    ///
    /// It runs at least once, on one node, before the first event and in each
    /// [rebuild](ProjectionHandle::rebuild). It is retried until it succeeds.
    pub fn setup<F>(mut self, hook: impl Fn(ActorSystem) -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = Result<(), BoxError>> + Send + 'static,
    {
        self.options.setup = Some(Box::new(move |system| work(hook(system))));
        self
    }

    /// Continues with the offsets of the name that the projection had before. After [`and`](Self::and) or
    /// [`and_sql`](Self::and_sql), it is the former name of that part.
    ///
    /// The offsets stay under the former name, so the rename can be deployed one node at a time and rolled back.
    /// Keep the call for as long as the projection exists. Lists and metrics show the former name, and
    /// nodes that do not run the projection know only that one.
    ///
    /// ```
    /// use akt::projection::{Feed, Projection};
    ///
    /// fn receipts(purchases: Feed<u64, i64>) -> Projection<u64, i64> {
    ///     Projection::new("receipts", purchases, |_, _| async { Ok(()) }).renamed_from("mails")
    /// }
    /// ```
    pub fn renamed_from(mut self, former: &'static str) -> Self {
        let feed = self.parts.last_mut().unwrap_or(&mut self.options);
        feed.former_name = Some(former);
        self
    }

    /// Handles only the events for which `accepts` returns `true`.
    pub fn filter(
        mut self,
        accepts: impl Fn(&Event<K, T>) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.closures.filter = Some(Box::new(accepts));
        self
    }

    /// Sets the policy for failed events. Defaults to [`OnError::Retry`].
    pub fn on_error(mut self, policy: OnError) -> Self {
        self.options.on_error = policy;
        self
    }

    /// Sets a hook that gets each skipped event at least once. The event is skipped only after the
    /// hook has succeeded.
    pub fn dead_letter<F>(
        mut self,
        hook: impl Fn(SkippedEvent<K, T>) -> F + Send + Sync + 'static,
    ) -> Self
    where
        F: Future<Output = Result<(), BoxError>> + Send + 'static,
    {
        self.closures.dead_letter = Some(Box::new(move |event| work(hook(event))));
        self
    }

    /// Sets the delays between retries of an event. By default, they double from 100 ms to 10 seconds.
    pub fn backoff(mut self, backoff: Backoff) -> Self {
        self.options.backoff = backoff;
        self
    }

    /// Sets the timeout of one call to the handler or a hook. Defaults to 30 seconds.
    pub fn timeout(mut self, timeout: Duration) -> Self {
        self.options.timeout = timeout;
        self
    }

    /// Ignores the events that exist when the projection is first started. A rebuild reads them.
    pub fn start_at_end(mut self) -> Self {
        self.options.starts_at_end = true;
        self
    }

    /// Runs the projection on a node that has already started, until the node shuts down or leaves.
    ///
    /// # Errors
    /// Fails if the name is invalid or taken, or if the store fails or lacks SQL that is needed. It also fails if
    /// the projection is new, and seems to be a stored one that was [renamed](Self::renamed_from). So start a new
    /// projection after the existing ones that read its kind.
    pub async fn start(self, cluster: &Cluster) -> Result<ProjectionHandle, ProjectionError> {
        let cluster = &cluster.unlinked();
        let name = self.options.name;
        let definitions = self.into_definitions();
        Definition::check_all(&definitions, cluster.system()).await?;
        for registered in Definition::register_all(definitions, cluster, Added::Later).await? {
            registered.start()?;
        }
        Ok(Projections::of(cluster).get(name))
    }

    /// Returns the definition of each feed, beginning with the root.
    pub(crate) fn into_definitions(mut self) -> Vec<Definition> {
        self.earlier.push(Box::new(self.closures));
        definitions(self.options, self.parts, self.earlier)
    }
}

fn definitions(
    mut root: Options,
    mut parts: Vec<Options>,
    handlers: Vec<Box<dyn Handler>>,
) -> Vec<Definition> {
    let name_in_code = root.name;
    if let Some(former) = root.former_name {
        root.new_name = Some(root.name);
        root.name = former;
    }
    for part in &mut parts {
        let new_name = intern(format!("{name_in_code}{SEPARATOR}{}", part.name));
        let stored = part.former_name.unwrap_or(part.name);
        part.name = intern(format!("{}{SEPARATOR}{stored}", root.name));
        part.new_name = (new_name != part.name).then_some(new_name);
        part.root = Some(root.name);
        part.on_error = root.on_error;
        part.backoff = root.backoff;
        part.timeout = root.timeout;
        part.starts_at_end = root.starts_at_end;
        part.uses_sql = root.uses_sql;
    }
    let all = std::iter::once(root).chain(parts).zip(handlers);
    all.map(|(options, handler)| Definition { options, handler })
        .collect()
}

impl<K, T> fmt::Debug for Projection<K, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Projection")
            .field("name", &self.options.name)
            .field("kind", &self.options.kind)
            .finish_non_exhaustive()
    }
}
