//! Subscriptions that renew themselves, and views on top of them, without their types.

use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use futures_util::stream::{self, BoxStream};
use futures_util::{FutureExt, Stream, StreamExt};

use super::link::Registration;
use super::{Notice, Target};
use crate::actor::{AskFault, SendFault};
use crate::base::backoff::Backoff;
use crate::base::time;
use crate::wire::MethodId;

const RETRY: Backoff =
    Backoff::exponential(Duration::from_millis(20), Duration::from_secs(2)).jitter(0.2);

/// Whether the subscriber has reached the grain before.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Contact {
    First,
    Repeated,
}

fn is_retried(target: &Target, fault: &AskFault, contact: Contact) -> bool {
    match fault {
        _ if target.system.is_shutting_down() => false,
        // Each attempt would restart the grain.
        AskFault::Panicked => false,
        // The only host of the kind may be restarting.
        AskFault::NotSent(SendFault::NoSuchGrainKind) => contact == Contact::Repeated,
        fault => fault.is_transient(),
    }
}

async fn register(target: Target, contact: Contact) -> Result<Registration, AskFault> {
    let mut delays = RETRY.delays_from(target.system.random());
    loop {
        match Registration::open(&target).await {
            Err(fault) if is_retried(&target, &fault, contact) => {}
            result => return result,
        }
        time::sleep(delays.advance()).await;
    }
}

/// A stream of notices that follows its grain while it is polled. It ends after an error.
pub(crate) struct Subscription {
    target: Target,
    state: State,
}

enum State {
    Open(Registration),
    Renewing(BoxFuture<'static, Result<Registration, AskFault>>),
    Failed,
}

impl Subscription {
    /// Returns `false` while the grain has yet to accept a renewal.
    #[cfg(feature = "http")]
    pub(crate) fn is_open(&self) -> bool {
        matches!(self.state, State::Open(_))
    }

    /// Subscribes, and retries transient faults.
    #[inline(never)]
    pub(crate) fn open(target: Target) -> BoxFuture<'static, Result<Self, AskFault>> {
        Box::pin(async move {
            let state = State::Open(register(target.clone(), Contact::First).await?);
            Ok(Self { target, state })
        })
    }
}

impl Stream for Subscription {
    type Item = Result<Notice, AskFault>;

    fn poll_next(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let this = self.get_mut();
        if let State::Open(registration) = &this.state {
            if let Some(notice) = ready!(registration.inbox.poll_notice(cx)) {
                return Poll::Ready(Some(Ok(notice)));
            }
            this.state = State::Renewing(register(this.target.clone(), Contact::Repeated).boxed());
        }
        let State::Renewing(renewal) = &mut this.state else {
            return Poll::Ready(None);
        };
        Poll::Ready(Some(match ready!(renewal.poll_unpin(cx)) {
            Ok(registration) => {
                this.state = State::Open(registration);
                Ok(Notice::Gap)
            }
            Err(fault) => {
                this.state = State::Failed;
                Err(fault)
            }
        }))
    }
}

/// Yields a handler's reply whenever it changes, and ends after an error. The arguments and the
/// replies are in the named encoding.
#[inline(never)]
pub(crate) fn view(
    target: Target,
    method: MethodId,
    arguments: Bytes,
) -> BoxStream<'static, Result<Bytes, AskFault>> {
    let reader = Reader {
        target,
        method,
        arguments,
        subscription: None,
        last: None,
    };
    let replies = stream::unfold(Some(reader), |reader| async move {
        let mut reader = reader?;
        let reply = reader.next_reply().await;
        let reader = reply.is_ok().then_some(reader);
        Some((reply, reader))
    });
    replies.fuse().boxed()
}

struct Reader {
    target: Target,
    method: MethodId,
    arguments: Bytes,
    subscription: Option<Subscription>,
    /// The hash of the last reply, which is smaller to keep.
    last: Option<u128>,
}

impl Reader {
    async fn next_reply(&mut self) -> Result<Bytes, AskFault> {
        loop {
            if let Some(subscription) = &mut self.subscription {
                subscription.next().await.ok_or(AskFault::Stopped)??;
            } else {
                self.subscription = Some(Subscription::open(self.target.clone()).await?);
            }
            // Boxed, to keep an idle view small.
            let reply = Box::pin(read(&self.target, self.method, &self.arguments)).await?;
            let hash = xxhash_rust::xxh3::xxh3_128(&reply);
            if self.last.replace(hash) != Some(hash) {
                return Ok(reply);
            }
        }
    }
}

async fn read(target: &Target, method: MethodId, arguments: &Bytes) -> Result<Bytes, AskFault> {
    let mut delays = RETRY.delays_from(target.system.random());
    loop {
        match target.ask(method, arguments.clone()).await {
            Err(fault) if is_retried(target, &fault, Contact::Repeated) => {}
            result => return result,
        }
        time::sleep(delays.advance()).await;
    }
}
