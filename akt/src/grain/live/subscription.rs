//! Subscriptions that renew themselves, and views on top of them, without their types.

use std::future::poll_fn;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use futures_util::stream::{self, BoxStream};
use futures_util::{FutureExt, Stream, StreamExt};

use super::link::Registration;
use super::proto::{Ending, SubscriptionId};
use super::{Notice, Target, pacing};
use crate::actor::call::kind::CallKind;
use crate::actor::{AskFault, SendFault};
use crate::base::backoff::{Backoff, Delays};
use crate::base::identity::LocalHash;
use crate::base::time;
use crate::wire::MethodId;

const RETRY: Backoff =
    Backoff::exponential(Duration::from_millis(20), Duration::from_secs(2)).jitter(0.2);

/// After this many, the subscriber is told that the grain does not start.
const FAILED_STARTS: u32 = 10;

/// Whether the subscriber has reached the grain before.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Contact {
    First,
    Repeated,
    /// The grain has moved, and its new owner keeps the broadcasts for this subscription.
    Moved(SubscriptionId),
}

struct Retries {
    contact: Contact,
    delays: Delays,
    failed_starts: u32,
}

impl Retries {
    fn new(target: &Target, contact: Contact) -> Self {
        Self {
            contact,
            delays: RETRY.delays_from(target.system.random()),
            failed_starts: 0,
        }
    }

    /// Returns the delay before the next attempt, or the fault if there is to be none.
    fn after(&mut self, target: &Target, fault: AskFault) -> Result<Duration, AskFault> {
        let is_retried = match &fault {
            _ if target.system.is_shutting_down() => false,
            // Each panic would restart the grain, and a rejection lasts until its state changes.
            AskFault::Panicked | AskFault::Rejected(_) => false,
            // The only host of the kind may be restarting.
            AskFault::NotSent(SendFault::NoSuchGrainKind) => self.contact != Contact::First,
            AskFault::NotSent(SendFault::GrainNotStarted(_)) => {
                self.failed_starts += 1;
                self.failed_starts < FAILED_STARTS
            }
            fault => fault.is_transient(),
        };
        is_retried.then(|| self.delays.advance()).ok_or(fault)
    }
}

async fn register(target: Target, contact: Contact) -> Result<Registration, AskFault> {
    let resumes = match contact {
        Contact::First => None,
        Contact::Repeated => {
            pacing::wait(&target).await;
            None
        }
        // Pacing would delay the broadcasts that wait for it.
        Contact::Moved(id) => Some(id),
    };
    let mut retries = Retries::new(&target, contact);
    loop {
        let delay = match Registration::open(&target, resumes).await {
            Ok(registration) => return Ok(registration),
            Err(fault) => retries.after(&target, fault)?,
        };
        time::sleep(delay).await;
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
    fn is_open(&self) -> bool {
        matches!(self.state, State::Open(_))
    }

    /// Discards the notices so far, and waits while the grain has yet to accept a renewal.
    pub(crate) fn poll_open(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), AskFault>> {
        while let Poll::Ready(notice) = self.poll_next_unpin(cx) {
            notice.ok_or(AskFault::Stopped)??;
        }
        if self.is_open() {
            Poll::Ready(Ok(()))
        } else {
            Poll::Pending
        }
    }

    /// Subscribes, and retries transient faults.
    #[inline(never)]
    pub(crate) fn open(mut target: Target) -> BoxFuture<'static, Result<Self, AskFault>> {
        Box::pin(async move {
            let state = State::Open(register(target.clone(), Contact::First).await?);
            target.has_subscribed = true;
            Ok(Self { target, state })
        })
    }
}

impl Stream for Subscription {
    type Item = Result<Notice, AskFault>;

    fn poll_next(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let this = self.get_mut();
        loop {
            match &mut this.state {
                State::Open(registration) => {
                    if let Some(notice) = ready!(registration.inbox.poll_notice(cx)) {
                        return Poll::Ready(Some(Ok(notice)));
                    }
                    let contact = match registration.inbox.ending() {
                        Some(Ending::Deleted) => {
                            this.state = State::Failed;
                            return Poll::Ready(Some(Err(SendFault::GrainDeleted.into())));
                        }
                        Some(Ending::Moved) => Contact::Moved(registration.id),
                        Some(Ending::Interrupted) | None => Contact::Repeated,
                    };
                    this.state = State::Renewing(register(this.target.clone(), contact).boxed());
                }
                State::Renewing(renewal) => match ready!(renewal.poll_unpin(cx)) {
                    Ok(registration) => {
                        let is_resumed = registration.inbox.is_resumed();
                        this.state = State::Open(registration);
                        if !is_resumed {
                            return Poll::Ready(Some(Ok(Notice::Gap)));
                        }
                    }
                    Err(fault) => {
                        this.state = State::Failed;
                        return Poll::Ready(Some(Err(fault)));
                    }
                },
                State::Failed => return Poll::Ready(None),
            }
        }
    }
}

/// Yields a handler's reply whenever it changes, and ends after an error other than `Rejected`. The
/// arguments and the replies are in the named encoding.
#[inline(never)]
pub(crate) fn view(
    target: Target,
    method: MethodId,
    arguments: Bytes,
) -> BoxStream<'static, Result<Bytes, AskFault>> {
    let reader = Reader::new(target, method, arguments);
    let replies = stream::unfold(Some(reader), |reader| async move {
        let mut reader = reader?;
        let reply = reader.next_reply().await;
        let reader = matches!(reply, Ok(_) | Err(AskFault::Rejected(_))).then_some(reader);
        Some((reply, reader))
    });
    replies.fuse().boxed()
}

/// The steps of a [`view`].
pub(crate) struct Reader {
    target: Target,
    method: MethodId,
    arguments: Bytes,
    subscription: Option<Subscription>,
    last: Option<ReplyHash>,
}

/// What a [`Reader`] keeps of a reply, which may be large.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ReplyHash {
    Value(LocalHash),
    Rejected(LocalHash),
}

impl Reader {
    pub(crate) fn new(target: Target, method: MethodId, arguments: Bytes) -> Self {
        Self {
            target,
            method,
            arguments,
            subscription: None,
            last: None,
        }
    }

    async fn next_reply(&mut self) -> Result<Bytes, AskFault> {
        loop {
            self.outdated().await?;
            // Boxed, to keep an idle view small.
            let reply = Box::pin(self.read()).await;
            if self.record(&reply) {
                return reply;
            }
        }
    }

    /// Waits until the grain has changed, or could do so unnoticed. This is cancel safe.
    pub(crate) async fn outdated(&mut self) -> Result<(), AskFault> {
        let Some(subscription) = &mut self.subscription else {
            return Ok(());
        };
        let outdated = poll_fn(|cx| match subscription.poll_next_unpin(cx) {
            Poll::Ready(notice) => Poll::Ready(notice.ok_or(AskFault::Stopped)?.map(drop)),
            Poll::Pending if subscription.is_open() => Poll::Pending,
            Poll::Pending => Poll::Ready(Ok(())),
        });
        outdated.await
    }

    /// Any earlier subscription stays open meanwhile, so that the caller remains a viewer.
    pub(crate) async fn subscribe(&mut self) -> Result<(), AskFault> {
        self.subscription = Some(Subscription::open(self.target.clone()).await?);
        self.target.has_subscribed = true;
        Ok(())
    }

    /// Returns `true` if the reply differs from the one that was recorded last.
    pub(crate) fn record(&mut self, reply: &Result<Bytes, AskFault>) -> bool {
        let hash = match reply {
            Ok(reply) => ReplyHash::Value(LocalHash::of(reply)),
            Err(AskFault::Rejected(state)) => ReplyHash::Rejected(LocalHash::of(state.as_bytes())),
            Err(_) => return true,
        };
        self.last.replace(hash) != Some(hash)
    }

    /// Calls the handler once the subscription is open, and retries transient faults.
    pub(crate) async fn read(&mut self) -> Result<Bytes, AskFault> {
        match &mut self.subscription {
            Some(subscription) => poll_fn(|cx| subscription.poll_open(cx)).await?,
            None => self.subscribe().await?,
        }
        let mut retries = Retries::new(&self.target, Contact::Repeated);
        loop {
            let arguments = self.arguments.clone();
            let reply = self
                .target
                .ask(CallKind::ViewRead, self.method, arguments)
                .await;
            let delay = match reply {
                Ok(reply) => return Ok(reply),
                // The hook may have seen uncommitted state. Its refusal of a subscription is final.
                Err(AskFault::NotSent(SendFault::Unauthorized)) => {
                    let registration = register(self.target.clone(), Contact::Repeated).await?;
                    self.subscription = Some(Subscription {
                        target: self.target.clone(),
                        state: State::Open(registration),
                    });
                    retries.delays.advance()
                }
                Err(fault) => retries.after(&self.target, fault)?,
            };
            time::sleep(delay).await;
        }
    }
}
