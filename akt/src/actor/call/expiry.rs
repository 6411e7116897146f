//! Messages that are worth nothing after a time: an actor that comes to one too late does not handle it.

use std::convert::Infallible;
use std::fmt;
use std::future::{Future, IntoFuture};
use std::pin::Pin;
use std::time::Duration;

use crate::actor::call::ask::Call;
use crate::actor::call::message_context::MessageContext;
use crate::actor::error::{AskError, TellError};
use crate::actor::traits::Protocol;
use crate::base::time;

/// A call whose message expires; made by [`Call::expires_in`].
#[must_use = "a call does nothing until it is asked with `.await` or sent with `.tell()`"]
pub struct ExpiringCall<'a, P, T, E = Infallible> {
    call: Call<'a, P, T, E>,
    after: Duration,
}

impl<'a, P: Protocol + Send, T: Send + 'static, E: Send + 'static> Call<'a, P, T, E> {
    /// The same call, whose message is worth nothing when `after` has passed since it was sent: an actor that comes to it
    /// later does not handle it. It is a [dead letter](crate::actor::DeadLetterReason::Expired) then, and its ask fails with
    /// [`Timeout`](AskError::Timeout).
    ///
    /// That is looked at when the actor comes to the message, also to one that had to wait for another state of
    /// the actor: nothing is taken out of a mailbox before. What the handler sends does not expire with it. It holds within this
    /// process; an actor on another node handles the message whenever it comes.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use akt::prelude::*;
    /// #[actor]
    /// struct Display(f64);
    ///
    /// #[handlers]
    /// impl Display {
    ///     #[handler]
    ///     pub fn show(&mut self, temperature: f64) {
    ///         self.0 = temperature;
    ///     }
    /// }
    ///
    /// # fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # akt::system::block_on(async {
    /// # let system = ActorSystem::new("example")?;
    /// let display = system.spawn(Display(0.0)).await?;
    /// // The next measurement comes in a second, and nobody wants to see the old one then.
    /// display.show(21.5).expires_in(Duration::from_secs(1)).tell()?;
    /// # system.shutdown().await;
    /// # Ok(()) }) }
    /// ```
    pub fn expires_in(self, after: Duration) -> ExpiringCall<'a, P, T, E> {
        ExpiringCall { call: self, after }
    }
}

impl<'a, P: Protocol + Send, T: Send + 'static, E: Send + 'static> ExpiringCall<'a, P, T, E> {
    /// What puts the moment around the message, with the context that it would have had.
    fn context(&self) -> MessageContext {
        let context = MessageContext::current().unwrap_or_default();
        context.expiring(time::later(time::now(), self.after))
    }

    /// As [`Call::tell`].
    ///
    /// # Errors
    /// As [`Call::tell`]. The message that is given back does not expire any more.
    pub fn tell(self) -> Result<(), TellError<P>> {
        self.context().enter(|| self.call.tell())
    }

    /// As [`Call::send`]. The time counts from here, waiting for room included.
    ///
    /// # Errors
    /// As [`Call::send`]. The message that is given back does not expire any more.
    ///
    /// # Cancellation
    /// As [`Call::send`].
    pub async fn send(self) -> Result<(), TellError<P>> {
        self.context().scope(self.call.send()).await
    }
}

impl<'a, P: Protocol + Send, T: Send + 'static, E: Send + 'static> IntoFuture
    for ExpiringCall<'a, P, T, E>
{
    type Output = Result<T, AskError<E>>;
    type IntoFuture = Pin<Box<dyn Future<Output = Self::Output> + Send + 'a>>;

    /// The time counts from here. The message is sent when the future is polled.
    fn into_future(self) -> Self::IntoFuture {
        let context = self.context();
        Box::pin(context.scope(async move { self.call.await }))
    }
}

impl<P: Protocol, T, E> fmt::Debug for ExpiringCall<'_, P, T, E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ExpiringCall")
            .field("call", &self.call)
            .field("after", &self.after)
            .finish()
    }
}
