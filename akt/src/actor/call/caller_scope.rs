//! Runs code for a caller, and refuses at compile time the calls that a scope would miss.

use std::fmt::Debug;

use futures_util::future::BoxFuture;

use super::ask::{Call, TimedCall};
use super::expiry::ExpiringCall;
use super::message_context::named_origin;
use super::origin::Origin;
use super::request_attempt::RequestLink;
use crate::actor::{Caller, MessageContext};

/// What a scope can run: a call that is not sent yet, an `async` block or the future of an `async fn`.
///
/// An [`Ask`](crate::actor::Ask) has been sent before the scope begins, and so has the call inside
/// `timeout(limit, call)` or `join_all(asks)`. Such a future implements `Debug`, which an `async` block
/// does not. Both impls apply to it, so the compiler refuses it as ambiguous. Make the call inside a block:
///
/// ```
/// # use akt::actor::{Call, Caller, Protocol};
/// # async fn example<P: Protocol + Send>(call: Call<'_, P, u64>, limit: std::time::Duration) {
/// let reply = Caller::new("ada").scope(async { tokio::time::timeout(limit, call).await }).await;
/// # }
/// ```
///
/// ```compile_fail,E0283
/// # use akt::actor::{Call, Caller, Protocol};
/// # async fn example<P: Protocol + Send>(call: Call<'_, P, u64>, limit: std::time::Duration) {
/// let reply = Caller::new("ada").scope(tokio::time::timeout(limit, call)).await;
/// # }
/// ```
///
/// The check cannot see a sent call in a future without `Debug`, such as a boxed one, an `async` block that only
/// awaits an earlier ask, or a `join_all` whose replies lack `Debug`. Such a call has the caller of the code that
/// has sent it, which in a handler is the service.
pub trait NotSentYet<Check>: IntoFuture {}

/// Selects the impl that applies to every type.
#[derive(Debug)]
pub enum Accepted {}

/// Names the mistake in the compiler's list of ambiguous impls.
#[derive(Debug)]
pub enum AlreadySentUseAnAsyncBlock {}

impl<F: IntoFuture> NotSentYet<Accepted> for F {}

impl<F: Future + Debug> NotSentYet<AlreadySentUseAnAsyncBlock> for F {}

/// What the closure of [`MessageContext::enter`] can return: anything but a call that is not sent yet, which
/// would be sent outside the context. It works like [`NotSentYet`].
pub trait NotACall<Check> {}

/// Names the mistake in the compiler's list of ambiguous impls.
#[derive(Debug)]
pub enum NotSentUseScope {}

impl<R> NotACall<Accepted> for R {}

impl<P, T, E> NotACall<NotSentUseScope> for Call<'_, P, T, E> {}

impl<P, T, E> NotACall<NotSentUseScope> for TimedCall<'_, P, T, E> {}

impl<P, T, E> NotACall<NotSentUseScope> for ExpiringCall<'_, P, T, E> {}

impl Caller {
    /// Runs a call or an `async` block for this caller, and keeps the current trace and baggage.
    ///
    /// A spawned task does not inherit its spawner's caller, so its calls have no privileges unless it has
    /// a scope of its own. A call that [has been sent already](NotSentYet) does not compile.
    ///
    /// ```
    /// # fn example(caller: akt::actor::Caller) {
    /// tokio::spawn(caller.scope(async {
    ///     // Asks and tells in this block come from `caller`.
    /// }));
    /// # }
    /// ```
    #[rustfmt::skip] // rustc quotes the line of the bound, with its hint.
    pub fn scope<F, Check>(self, future: F) -> impl Future<Output = F::Output>
    where
        F: NotSentYet<Check>, // this was sent before the scope began: make the call inside `async { … }`
    {
        let context = MessageContext::current().map(MessageContext::handed_on);
        context.unwrap_or_default().with_caller(self).around_linked(RequestLink::current(), future)
    }
}

/// Runs a call or an `async` block as the service itself, so that its calls are [internal](Caller::is_internal).
///
/// Use it in `main`, in a test or in a task of your own. Most `#[on(call)]` hooks allow internal calls, so a
/// route must check its request first.
///
/// ```
/// # use akt::actor::{AskError, Call, Protocol};
/// # async fn example<P: Protocol + Send>(call: Call<'_, P, u64>) -> Result<u64, AskError> {
/// // `call` is what `account.deposit(cents)` returns.
/// let balance = akt::actor::as_service(call).await?;
/// # Ok(balance) }
/// ```
#[rustfmt::skip] // rustc quotes the line of the bound, with its hint.
pub fn as_service<F, Check>(future: F) -> impl Future<Output = F::Output>
where
    F: NotSentYet<Check>, // this was sent before the scope began: make the call inside `async { … }`
{
    Caller::INTERNAL.scope::<F, Check>(future)
}

/// Makes a future that sends a call do so for the current caller, wherever it is polled.
pub(crate) fn keep_caller<'a, T: 'a>(sending: BoxFuture<'a, T>) -> BoxFuture<'a, T> {
    match named_origin().and_then(|_| MessageContext::current()) {
        Some(context) => Box::pin(context.around(sending)),
        None => Box::pin(Origin::current().around(sending)),
    }
}
