//! The caller's side of a transaction.

use std::fmt;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;

use super::plan::EncodedTransaction;
use super::{Calls, TransactionError};
use crate::actor::call::ask_log::{AskLog, Effect, Fate, LoggedAsk, WatchedAsk};
use crate::actor::call::caller_scope::{NotACall, NotSentUseScope, keep_caller};
use crate::actor::call::kind::CallKey;
use crate::actor::call::message_context::{MessageContext, request_keys};
use crate::actor::call::origin::Origin;
use crate::actor::call::request_attempt::RequestAttempt;
use crate::actor::call::request_keys::RequestScope;
use crate::actor::call::time_budget::TimeBudget;
use crate::actor::cell::current;
use crate::actor::{AskFault, Ticket};
use crate::base::limits::REMOTE_ASK_TIMEOUT;
use crate::base::time;
use crate::grain::durable::encoded::encoded_reply;
use crate::persistence::records::format::{self, check_idempotency_key};
use crate::system::ActorSystem;

impl ActorSystem {
    /// Combines calls to durable grains into a [`Transaction`]. Await it for their replies.
    pub fn transaction<C: Calls>(&self, calls: C) -> Transaction<C::Output, C::Error> {
        Transaction {
            encoded: EncodedTransaction::new(self, calls),
            key: None,
            timeout: None,
        }
    }
}

/// Calls to durable grains that take effect together or not at all. No other call sees some of
/// their changes without the others.
///
/// ```
/// use akt::prelude::*;
///
/// #[grain(key = u64, name = "Account", durable)]
/// #[derive(Default)]
/// struct Account(u64);
///
/// #[handlers]
/// impl Account {
///     #[handler]
///     pub fn deposit(&mut self, amount: u64) {
///         self.0 += amount;
///     }
///
///     #[handler]
///     pub fn withdraw(&mut self, amount: u64) -> Result<u64, String> {
///         self.0 = self.0.checked_sub(amount).ok_or("insufficient funds")?;
///         Ok(self.0)
///     }
/// }
///
/// async fn transfer(node: &akt::Node) -> Result<u64, Box<dyn std::error::Error>> {
///     let from = node.grain::<Account>(1);
///     let to = node.grain::<Account>(2);
///     let calls = (from.withdraw(30), to.deposit(30));
///     let (left, ()) = node.transaction(calls).idempotency_key("order-7").await?;
///     Ok(left)
/// }
/// ```
///
/// If a handler returns `Err` or panics, the handlers that have run are undone. A
/// handler must reply before it returns, and cannot await an ask. A grain can appear only once, and
/// a durable handler cannot await a transaction. The manual's chapter on transactions has the details.
///
/// A grain's successive transactions share commits, and abort with a transient error if an earlier commit fails. The
/// grain instead waits for its earlier commits if:
///
/// - The first grain is on another node, a handler returns `Err`, or the key repeats an uncommitted one.
/// - The handler only reads, or changes reminders, timers, pipes, requests, children, the behavior state or the
///   stash.
/// - It has an `#[on(call)]` hook, or a priority, fair or drop-oldest mailbox.
///
/// A grain that cannot learn the outcome reloads, and drops its held tells with a warning, but no durable sends. If
/// locking takes 20 ms, the remaining grains are activated at once, and authorization sees their calls twice.
///
/// # Cancellation
/// Once the future has been polled, dropping it does not stop the transaction.
#[must_use = "a transaction does nothing until it is awaited"]
pub struct Transaction<T, E> {
    encoded: Result<EncodedTransaction<T, E>, TransactionError<E>>,
    key: Option<Bytes>,
    timeout: Option<Duration>,
}

impl<T, E> Transaction<T, E> {
    /// Makes the transaction safe to retry: a repeat gets the stored replies, or the stored error of
    /// a handler.
    ///
    /// The key has 1 to 256 bytes. One of the grains stores it, and keeps it as long as its other
    /// [idempotency keys](crate::actor::Call::idempotency_key).
    ///
    /// If that grain is deleted, the key is kept for its maximum age again, and at least three days. A repeat
    /// does not run, but fails with the permanent `OutcomeUnknown(ReplyNotSent)`, if an erased grain held the key or
    /// replied with more than `()`, or if a kind was renamed. After a rename, so may another transaction that shares
    /// a grain and the key.
    pub fn idempotency_key(mut self, key: impl AsRef<[u8]>) -> Self {
        self.key = Some(Bytes::copy_from_slice(key.as_ref()));
        self
    }

    /// Waits at most `limit`. After that, the outcome is unknown.
    ///
    /// In an actor, the default is 30 seconds, because its first grain may be waiting for that actor.
    pub fn timeout(mut self, limit: Duration) -> Self {
        self.timeout = Some(limit);
        self
    }

    async fn run(self) -> Result<T, TransactionError<E>> {
        let mut encoded = self.encoded?;
        if crate::actor::call::message_context::is_reading() {
            return Err(TransactionError::Unsupported(
                crate::actor::SendFault::InRead.to_string().into(),
            ));
        }
        // The handler's grain is locked, but not in lock order, and its changes commit separately.
        if Ticket::current().is_some() {
            let reason = "a durable handler cannot await a transaction; start it from the caller, \
                          from a saga, or with `ctx.pipe`";
            return Err(TransactionError::Unsupported(reason.into()));
        }
        let (key, attempt) = match self.key {
            Some(key) => (Some(key), None),
            None => {
                key_of_route(&mut encoded).map_or((None, None), |key| (Some(key.text), key.attempt))
            }
        };
        let log = AskLog::current().filter(|log| key.is_none() || log.is_of_route());
        let logged = log.map(|log| LoggedAsk::new(log, "transaction", Effect::UnlessRefused));
        let mut logged = logged.map(WatchedAsk::Logged);
        #[cfg(feature = "http")]
        {
            logged = WatchedAsk::with_request_key(logged);
        }
        if let Some(key) = &key {
            let checked = check_idempotency_key(key);
            checked.map_err(|error| TransactionError::InvalidKey(error.detail().clone()))?;
            encoded.identify();
        }
        let (Some(begin), Some(coordinator)) = (encoded.begin(), encoded.coordinator()) else {
            return encoded.read_empty();
        };
        logged.iter_mut().for_each(WatchedAsk::begin);

        let mut call = begin.call(key).with_origin(Origin::current());
        let reply = encoded_reply(&mut call);
        let timeout = self
            .timeout
            .or(current::is_inside().then_some(REMOTE_ASK_TIMEOUT));
        let deadline = timeout.map(|limit| time::later(time::now(), limit));
        call.deadline = deadline;
        let asked = async {
            let sending = coordinator.send(call, deadline.map(TimeBudget::until));
            in_attempt(sending, attempt).await?;
            reply.await
        };
        let stored = match timeout {
            Some(limit) => Box::pin(time::within(limit, asked))
                .await
                .unwrap_or(Err(AskFault::Timeout)),
            None => asked.await,
        };
        let result = match stored {
            Ok(stored) => encoded.read(format::payload(&stored).unwrap_or_default(), true),
            Err(fault) => Err(encoded.failed(fault)),
        };
        if let Some(logged) = logged {
            logged.end(match result {
                Ok(_) => Fate::Handled,
                Err(TransactionError::OutcomeUnknown(_)) => Fate::Unknown,
                Err(TransactionError::Handler { .. }) => Fate::Refused,
                Err(_) => Fate::NotHandled,
            });
        }
        result
    }
}

/// Returns the key of a transaction that a hand-written route runs for a request that has one.
fn key_of_route<T, E>(encoded: &mut EncodedTransaction<T, E>) -> Option<CallKey> {
    let keys = request_keys()?;
    let calls = encoded.identify();
    Some(keys.for_transaction(calls, encoded.arguments_hash()))
}

/// Sends the attempt of a route's transaction in the context, which reaches all of its grains.
fn in_attempt<'a, R: 'a>(
    sending: BoxFuture<'a, R>,
    attempt: Option<RequestAttempt>,
) -> BoxFuture<'a, R> {
    let Some(attempt) = attempt else {
        return sending;
    };
    let context = MessageContext::current().unwrap_or_default();
    let context = context.with_request(RequestScope::Relayed(attempt));
    Box::pin(context.around(sending))
}

impl<T: Send + 'static, E: Send + 'static> IntoFuture for Transaction<T, E> {
    type Output = Result<T, TransactionError<E>>;
    type IntoFuture = TransactionFuture<T, E>;

    fn into_future(self) -> Self::IntoFuture {
        TransactionFuture(keep_caller(Box::pin(self.run())))
    }
}

/// The future of a [`Transaction`]. It keeps the caller of the code that has created it, so a
/// [scope](crate::actor::NotSentYet) does not accept it.
#[must_use = "a transaction does nothing until it is awaited"]
pub struct TransactionFuture<T, E>(BoxFuture<'static, Result<T, TransactionError<E>>>);

impl<T, E> Future for TransactionFuture<T, E> {
    type Output = Result<T, TransactionError<E>>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        self.0.as_mut().poll(cx)
    }
}

impl<T, E> fmt::Debug for TransactionFuture<T, E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("TransactionFuture")
    }
}

impl<T, E> NotACall<NotSentUseScope> for Transaction<T, E> {}

impl<T, E> fmt::Debug for Transaction<T, E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Transaction")
            .field("calls", &self.encoded.as_ref().ok())
            .finish_non_exhaustive()
    }
}
