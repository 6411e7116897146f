//! Forwards a streaming reply or a grain's events, for as long as the caller has access.
//!
//! A task reads the source. If the socket polled it directly, a blocked write could suspend a read
//! that holds a connection to the store.

use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::task::ready;
use std::vec;

use futures_util::stream::{self, BoxStream};
use futures_util::{FutureExt, StreamExt};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};

use super::dispatch::{Route, Unsent};
use super::protocol::{Replies, Reply};
use crate::actor::AskFault;
use crate::base::time;
use crate::dispatch::task::{self, TaskHandle};
use crate::grain::live::Subscription;
use crate::http::capacity;
use crate::http::operation::{Answer, AuthorizeEvents, EVENTS, Invocation, Item};
use crate::http::problem::{Class, Problem};

/// How far the task reads ahead of the socket, in slots. An item takes at least one.
const SLOTS: u16 = 64;
const SLOT_BYTES: usize = 512;

pub(super) fn subscribe(route: Arc<Route>, invocation: Invocation) -> Replies {
    let replies = open(route, invocation).map(|opened| {
        opened.unwrap_or_else(|problem| stream::iter([Reply::error(problem)]).boxed())
    });
    replies.flatten_stream().boxed()
}

async fn open(route: Arc<Route>, invocation: Invocation) -> Result<Replies, Problem> {
    let subscription = watch_access(&route).await?;
    let operation = route.operation()?;
    let items = match (operation.invoke)(invocation.clone()).await? {
        Answer::Stream(items) => items,
        error => return Ok(stream::iter([route.reply(error)?]).boxed()),
    };
    let is_events = route.call.method() == EVENTS;
    let authorize = route.kind()?.authorize_events.filter(|_| is_events);
    let last_id = operation
        .output
        .is_resumable()
        .then_some(invocation.last_event_id);
    let (sender, receiver) = mpsc::channel(SLOTS.into());
    let source = Source {
        route,
        items,
        last_id,
    };
    let reader = Reader {
        subscription,
        buffer: Buffer {
            receiver,
            batch: Vec::new().into_iter(),
            authorize,
            invocation,
        },
        _source: TaskHandle::new(&task::spawn(source.run(sender))),
    };
    let replies = stream::unfold(reader, |mut reader| async move {
        let reply = reader.next_reply().await;
        Some((reply, reader))
    });
    Ok(stream::iter([Reply::Subscribed]).chain(replies).boxed())
}

struct Source {
    route: Arc<Route>,
    items: BoxStream<'static, Result<Item, Problem>>,
    /// `None` unless the stream is resumable.
    last_id: Option<u64>,
}

struct Buffered {
    unsent: Unsent,
    _slots: OwnedSemaphorePermit,
}

impl Source {
    async fn run(mut self, sender: mpsc::Sender<Buffered>) -> Option<()> {
        let free = Arc::new(Semaphore::new(SLOTS.into()));
        let budget = Arc::clone(&self.route.service.budget);
        loop {
            let reply = match self.items.next().await {
                Some(item) => item.and_then(|item| self.reply(item)),
                None => Ok(Reply::End),
            };
            let unsent = Unsent::new(&self.route, reply);
            let is_last = unsent.reply.is_last();
            let needed = u16::try_from(unsent.reply.size().div_ceil(SLOT_BYTES));
            let needed = needed.unwrap_or(SLOTS).min(SLOTS);
            let slots = Arc::clone(&free).acquire_many_owned(needed.into());
            let slots = capacity::wait_for_reader(&budget, true, slots)
                .await?
                .ok()?;
            sender
                .send(Buffered {
                    unsent,
                    _slots: slots,
                })
                .await
                .ok()?;
            if is_last {
                return Some(());
            }
        }
    }

    fn reply(&mut self, item: Item) -> Result<Reply, Problem> {
        match item {
            Item::Gap { first, last } => Ok(Reply::DeletedEvents { first, last }),
            Item::Value { id, value } => {
                self.last_id = self
                    .last_id
                    .map(|last| id.unwrap_or(last.saturating_add(1)));
                let shape = self.route.operation()?.output.shape();
                Ok(Reply::Item {
                    value: self.route.render(shape, value.as_slice())?,
                    event_id: self.last_id,
                })
            }
        }
    }
}

struct Reader {
    /// Makes the caller one of the grain's viewers, and fails when the call hook refuses it.
    subscription: Option<Subscription>,
    buffer: Buffer,
    _source: TaskHandle,
}

impl Reader {
    async fn next_reply(&mut self) -> Reply {
        let checked = while_allowed(self.subscription.as_mut(), self.buffer.next_reply());
        checked.await.unwrap_or_else(Reply::error)
    }
}

/// Returns `None` if the grain cannot be watched. Its hook then decides only on the call.
pub(super) async fn watch_access(route: &Route) -> Result<Option<Subscription>, Problem> {
    let opening = Subscription::open(route.target()?);
    let opened = time::within(route.service.api.timeout, opening).await;
    match opened.ok_or(AskFault::Timeout)? {
        Err(AskFault::Refused(_)) => Ok(None),
        opened => Ok(Some(opened?)),
    }
}

/// Polls `next` only while the subscription is open, and fails when the subscription does.
pub(super) async fn while_allowed<T>(
    mut subscription: Option<&mut Subscription>,
    next: impl Future<Output = Result<T, Problem>>,
) -> Result<T, Problem> {
    let mut next = pin!(next);
    let checked = poll_fn(|cx| {
        if let Some(subscription) = &mut subscription {
            // A refusal by the call hook may have caused a renewal.
            ready!(subscription.poll_open(cx))?;
        }
        next.as_mut().poll(cx)
    });
    checked.await
}

struct Buffer {
    receiver: mpsc::Receiver<Buffered>,
    /// The items that the caller may see.
    batch: vec::IntoIter<Buffered>,
    authorize: Option<AuthorizeEvents>,
    invocation: Invocation,
}

impl Buffer {
    async fn next_reply(&mut self) -> Result<Reply, Problem> {
        if self.batch.as_slice().is_empty() {
            let mut batch = Vec::new();
            self.receiver.recv_many(&mut batch, SLOTS.into()).await;
            // Events come from the store, so they can overtake the failure of the subscription. The
            // hook is asked after they were read, and therefore sees their effects.
            if let Some(authorize) = self.authorize {
                let decision = authorize(&self.invocation);
                decision.await?;
            }
            self.batch = batch.into_iter();
        }
        let buffered = self.batch.next().ok_or(Class::INTERRUPTED)?;
        Ok(buffered.unsent.reply)
    }
}
