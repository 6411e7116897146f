//! Message expiry (time to live).

use std::convert::Infallible;
use std::fmt;
use std::future::{Future, IntoFuture};
use std::pin::Pin;
use std::time::Duration;

use crate::actor::call::ask::Call;
use crate::actor::call::message_context::{MessageContext, named_origin};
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
    /// Makes the message expire once `after` has elapsed since it was sent.
    ///
    /// An expired message becomes a [dead letter](crate::actor::DeadLetterReason::Expired), and its
    /// ask fails with [`Timeout`](AskError::Timeout).
    ///
    /// Expiry is checked when the actor reaches the message, including after a wait for another
    /// state. Until then it stays in the mailbox. Messages that the handler sends do not inherit
    /// the expiry. For a remote actor, the time that the message spends on the network does not count.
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
    /// // The next measurement arrives in a second and makes this one obsolete.
    /// display.show(21.5).expires_in(Duration::from_secs(1)).tell()?;
    /// # system.shutdown().await;
    /// # Ok(()) }) }
    /// ```
    pub fn expires_in(self, after: Duration) -> ExpiringCall<'a, P, T, E> {
        ExpiringCall { call: self, after }
    }
}

impl<'a, P: Protocol + Send, T: Send + 'static, E: Send + 'static> ExpiringCall<'a, P, T, E> {
    /// Returns the current context with the expiry added.
    fn context(&self) -> MessageContext {
        let context = MessageContext::current().unwrap_or_default();
        context.expiring(time::later(time::now(), self.after))
    }

    /// Sends the message like [`Call::tell`].
    ///
    /// # Errors
    /// See [`Call::tell`]. A returned message no longer expires.
    pub fn tell(self) -> Result<(), TellError<P>> {
        self.context().enter(|| self.call.tell())
    }

    /// Sends the message like [`Call::send`]. Waiting for capacity counts toward the expiry.
    ///
    /// # Errors
    /// See [`Call::send`]. A returned message no longer expires.
    ///
    /// # Cancellation
    /// See [`Call::send`].
    pub async fn send(self) -> Result<(), TellError<P>> {
        self.context().around(self.call.send()).await
    }
}

impl<'a, P: Protocol + Send, T: Send + 'static, E: Send + 'static> IntoFuture
    for ExpiringCall<'a, P, T, E>
{
    type Output = Result<T, AskError<E>>;
    type IntoFuture = Pin<Box<dyn Future<Output = Self::Output> + Send + 'a>>;

    /// The time counts from here. The message is sent when the future is polled.
    fn into_future(self) -> Self::IntoFuture {
        let mut context = self.context();
        Box::pin(async move {
            // The future may have been created first, and then passed to a scope.
            if let Some(origin) = named_origin() {
                context = context.with_origin(origin);
            }
            context.around(self.call).await
        })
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
