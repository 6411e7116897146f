//! Calls a projection's typed closures from the runner, which is not generic.

use std::any::Any;
use std::collections::BTreeSet;
use std::fmt;
use std::panic::AssertUnwindSafe;
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;

use super::build::KeySuffix;
use super::{Event, Feed, OnError, Upsert};
use crate::base::backoff::Backoff;
use crate::base::{panic, time};
use crate::persistence::DurableOptions;
use crate::persistence::records::format;
use crate::persistence::store::{self, EntityId, Parameters, Statement};
use crate::system::ActorSystem;
use crate::wire::GrainKey;

/// Collects the SQL of one event, which is committed together with the projection's offset.
#[derive(Debug, Default)]
pub struct Transaction {
    pub(super) statements: Vec<Statement>,
}

impl Transaction {
    /// Adds a statement, which refers to its parameters as `$1`, `$2` and so on.
    ///
    /// It runs after the handler has returned `Ok`. If the database rejects it, at once or at the
    /// commit, the event fails. So does a statement that controls the transaction, such as `COMMIT` or
    /// `SAVEPOINT`, or that changes the connection, such as `SET` without `LOCAL` or `ATTACH`.
    pub fn execute(&mut self, sql: &'static str, parameters: impl Parameters) {
        self.statements.push(Statement::new(sql, parameters));
    }

    /// Adds a statement that inserts or updates one row. The values are those of the key, and then
    /// those of the other columns, in the order in which `upsert` names them.
    ///
    /// It runs and fails as a statement of [`execute`](Self::execute) does, but PostgreSQL writes
    /// consecutive rows [in batches](Upsert#batches).
    pub fn upsert(&mut self, upsert: &Upsert, values: impl Parameters) {
        self.statements.push(upsert.statement(values));
    }
}

/// An event that a projection is about to skip. See
/// [`Projection::dead_letter`](super::Projection::dead_letter).
#[derive(Debug)]
#[non_exhaustive]
pub struct SkippedEvent<K, T> {
    /// The event, unless it cannot be decoded.
    pub event: Option<Event<K, T>>,
    /// The event as it is stored.
    pub stored: store::Event,
    /// Why it failed.
    pub error: String,
}

/// A failed attempt to handle an event.
pub(super) struct Failure {
    pub(super) message: String,
    /// The event is not at fault, so it is retried whatever the policy.
    pub(super) is_transient: bool,
}

impl Failure {
    pub(super) fn new(message: impl fmt::Display) -> Self {
        Self {
            message: message.to_string(),
            is_transient: false,
        }
    }

    fn of_panic(payload: Box<dyn Any + Send>) -> Self {
        let literal = payload.downcast_ref::<&str>().copied();
        let text = literal.or_else(|| payload.downcast_ref::<String>().map(String::as_str));
        let failure = Self::new(format!("panicked: {}", text.unwrap_or("no message")));
        panic::discard(payload);
        failure
    }
}

pub(super) type Work = BoxFuture<'static, Result<(), Failure>>;

/// The result of a closure: `None` if it has no asynchronous part.
pub(super) type Started = Result<Option<Work>, Failure>;

type Handle<K, T> =
    Box<dyn Fn(Event<K, T>, &ActorSystem, &mut Transaction) -> Started + Send + Sync>;
type Filter<K, T> = Box<dyn Fn(&Event<K, T>) -> bool + Send + Sync>;
type Hook<I> = Box<dyn Fn(I) -> Work + Send + Sync>;

pub(super) struct Closures<K, T> {
    pub(super) feed: Feed<K, T>,
    pub(super) handle: Handle<K, T>,
    pub(super) filter: Option<Filter<K, T>>,
    pub(super) dead_letter: Option<Hook<SkippedEvent<K, T>>>,
}

pub(super) trait Handler: Send + Sync {
    fn handle(
        &self,
        system: &ActorSystem,
        event: &store::Event,
        suffix: KeySuffix,
        sql: &mut Transaction,
    ) -> Started;

    fn skip(
        &self,
        system: &ActorSystem,
        event: &store::Event,
        suffix: KeySuffix,
        error: &str,
    ) -> Option<Work>;

    /// Decodes an event without handling it.
    fn check(&self, system: &ActorSystem, event: &store::Event) -> Started;

    fn describe(&self, event: &store::Event) -> String;

    fn describe_entity(&self, entity: &EntityId) -> String;
}

impl<K: GrainKey, T> Handler for Closures<K, T> {
    fn handle(
        &self,
        system: &ActorSystem,
        event: &store::Event,
        suffix: KeySuffix,
        sql: &mut Transaction,
    ) -> Started {
        match self.feed.decode(system, event, suffix) {
            Ok(Some(event)) if self.filter.as_ref().is_none_or(|accepts| accepts(&event)) => {
                (self.handle)(event, system, sql)
            }
            Ok(_) => Ok(None),
            Err(reason) => Err(Failure {
                message: format!("cannot decode it: {reason}"),
                // The event may be intact, and only its key missing.
                is_transient: format::is_unreadable(&event.data),
            }),
        }
    }

    fn skip(
        &self,
        system: &ActorSystem,
        event: &store::Event,
        suffix: KeySuffix,
        error: &str,
    ) -> Option<Work> {
        let hook = self.dead_letter.as_ref()?;
        Some(hook(SkippedEvent {
            event: self.feed.decode(system, event, suffix).ok().flatten(),
            stored: event.clone(),
            error: error.to_owned(),
        }))
    }

    fn check(&self, system: &ActorSystem, event: &store::Event) -> Started {
        match self.feed.decode(system, event, KeySuffix::NONE) {
            Ok(_) => Ok(None),
            Err(reason) => Err(Failure::new(format_args!("cannot decode it: {reason}"))),
        }
    }

    fn describe(&self, event: &store::Event) -> String {
        self.feed.describe(event)
    }

    fn describe_entity(&self, entity: &EntityId) -> String {
        self.feed.describe_entity(entity)
    }
}

pub(super) struct Options {
    /// The name of the record, which is `projection/part` for a part.
    pub(super) name: &'static str,
    /// The argument of `renamed_from`. It becomes `name` in a [`Definition`].
    pub(super) former_name: Option<&'static str>,
    /// The name in the code, if the record has another.
    pub(super) new_name: Option<&'static str>,
    /// The projection that this is a [part](super::parts) of.
    pub(super) root: Option<&'static str>,
    pub(super) kind: &'static str,
    pub(super) reads_states: bool,
    /// The kind's options, if the feed has state changes.
    pub(super) durable: &'static DurableOptions,
    pub(super) on_error: OnError,
    pub(super) backoff: Backoff,
    pub(super) timeout: Duration,
    pub(super) is_timeout_transient: bool,
    pub(super) starts_at_end: bool,
    pub(super) uses_sql: bool,
    /// The handler's only effect is its SQL.
    pub(super) is_exactly_once: bool,
    pub(super) tables: Vec<&'static str>,
    pub(super) setup: Option<Hook<ActorSystem>>,
    pub(super) setup_sql: Vec<Statement>,
    pub(super) on_resume: Option<Box<dyn Fn() + Send + Sync>>,
}

/// Makes a text static. It must be derived from static names, which bounds the leaked memory.
pub(super) fn intern(text: String) -> &'static str {
    static INTERNED: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());
    let mut interned = INTERNED.lock();
    let text: &'static str = match interned.get(text.as_str()) {
        Some(&known) => known,
        None => text.leak(),
    };
    interned.insert(text);
    text
}

/// A projection, or one of its parts, without its types.
pub(crate) struct Definition {
    pub(super) options: Options,
    pub(super) handler: Box<dyn Handler>,
}

impl Options {
    pub(super) fn has_setup(&self) -> bool {
        self.setup.is_some() || !self.setup_sql.is_empty()
    }

    /// A part has the setup of its root, so it never lacks one.
    pub(super) fn lacks_setup(&self) -> bool {
        self.root.is_none() && !self.has_setup()
    }

    /// Runs user code, turning a panic or a timeout into a failure.
    pub(super) async fn guard(&self, start: impl FnOnce() -> Started) -> Result<(), Failure> {
        let Some(work) = panic::catch(start).map_err(Failure::of_panic)?? else {
            return Ok(());
        };
        match time::within(self.timeout, AssertUnwindSafe(work).catch_unwind()).await {
            Some(result) => result.map_err(Failure::of_panic)?,
            None => Err(Failure {
                message: format!("timed out after {:?}", self.timeout),
                is_transient: self.is_timeout_transient,
            }),
        }
    }
}
