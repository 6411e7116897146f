//! The sending side of remote streams. Once a reader claims a stream, a dedicated task serves its
//! pulls.
//!
//! Only the reader's lane holds the channel to that task. Losing the connection closes the channel
//! and ends the stream.

use std::any::Any;
use std::collections::HashMap;
use std::future::poll_fn;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::{Pin, pin};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Weak};
use std::task::{Context, Poll, Waker};
use std::time::{Duration, Instant};

use futures_util::future::{Either, select};
use parking_lot::Mutex;
use tokio::sync::mpsc;
use tokio::task::unconstrained;

use crate::actor::{AskFault, ReplySink, SendFault, StreamError, Streaming};
use crate::base::rng::Rng;
use crate::base::{limits, time};
use crate::dispatch::task;
use crate::remote::compat::method_map::form_of;
use crate::remote::core::Core;
use crate::remote::peer::now;
use crate::remote::proto::frame::Header;
use crate::remote::streams::body::{End, put_end, put_value};
use crate::wire::{AlignedBuffer, CodecError, EncodeError, Encoding, Schema};

/// The number of checks per expiry period of unclaimed streams.
const LOOKS: u32 = 4;

/// The minimum reader count for sweeping a lane's finished streams. A sweep runs whenever the count
/// doubles.
const SWEPT_FROM: usize = 64;

/// The streams of a node.
#[derive(Default)]
pub(crate) struct Streams {
    waiting: Mutex<Waiting>,
    /// The number of open streams, claimed or not.
    open: Arc<AtomicUsize>,
}

#[derive(Default)]
struct Waiting {
    streams: HashMap<u64, (Instant, Box<dyn Offered>)>,
    /// Whether the expiry task is running.
    looked_after: bool,
}

/// A permit for one open stream.
struct Place(Arc<AtomicUsize>);

impl Drop for Place {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

/// A type-erased stream.
trait Offered: Send {
    /// Serves the reader's requests.
    fn serve(
        self: Box<Self>,
        orders: mpsc::Receiver<Order>,
    ) -> Pin<Box<dyn Future<Output = ()> + Send>>;

    /// The [`Streaming`] itself.
    fn into_stream(self: Box<Self>) -> Box<dyn Any>;
}

impl<T: Schema> Offered for (Streaming<T>, Place) {
    fn serve(
        self: Box<Self>,
        orders: mpsc::Receiver<Order>,
    ) -> Pin<Box<dyn Future<Output = ()> + Send>> {
        Box::pin(async move {
            let (stream, _place) = *self;
            serve(stream, orders).await;
        })
    }

    fn into_stream(self: Box<Self>) -> Box<dyn Any> {
        Box::new(self.0)
    }
}

/// Exports a stream and returns its ID.
///
/// # Errors
/// Fails if too many streams are open, leaving the stream untouched.
pub(super) fn offer<T: Schema>(core: &Arc<Core>, stream: &Streaming<T>) -> Result<u64, CodecError> {
    let streams = &core.streams;
    let place = Place(Arc::clone(&streams.open));
    if streams.open.fetch_add(1, Ordering::Relaxed) >= limits::REMOTE_STREAMS {
        return Err("too many streams are open on this node; send fewer at once".into());
    }
    // The ID is the only credential for reading the stream, so it must be unpredictable.
    let id = Rng::from_os().next_u64();
    let until = now() + limits::REMOTE_STREAM_CLAIM;
    let offered = Box::new((stream.take(), place));
    let mut waiting = streams.waiting.lock();
    waiting.streams.insert(id, (until, offered));
    let looked_after = std::mem::replace(&mut waiting.looked_after, true);
    drop(waiting);
    if !looked_after {
        task::spawn_on(
            core.system().runtime(),
            expire_unclaimed(Arc::downgrade(core)),
        );
    }
    Ok(id)
}

/// Expires unclaimed streams until none remain.
async fn expire_unclaimed(core: Weak<Core>) {
    loop {
        time::sleep(limits::REMOTE_STREAM_CLAIM / LOOKS).await;
        let Some(core) = core.upgrade() else { return };
        if !core.streams.drop_unread(now()) {
            return;
        }
    }
}

impl Streams {
    /// Drops expired streams. Returns `true` if unclaimed ones remain.
    pub(super) fn drop_unread(&self, now: Instant) -> bool {
        let mut waiting = self.waiting.lock();
        let over = waiting.streams.extract_if(|_, (until, _)| *until <= now);
        let over: Vec<_> = over.collect();
        waiting.looked_after = !waiting.streams.is_empty();
        let others = waiting.looked_after;
        // Unlock first, because dropping a stream may run user code.
        drop(waiting);
        drop(over);
        others
    }

    /// Drops unclaimed streams on shutdown.
    pub(crate) fn close(&self) {
        let waiting = std::mem::take(&mut self.waiting.lock().streams);
        drop(waiting);
    }

    /// Claims a stream for its only reader.
    fn claim(&self, id: u64) -> Option<Box<dyn Offered>> {
        let (_, stream) = self.waiting.lock().streams.remove(&id)?;
        Some(stream)
    }

    /// Reclaims a stream that was sent back to this node.
    pub(super) fn take_back<T: Schema>(&self, id: u64) -> Option<Streaming<T>> {
        let stream = self.claim(id)?.into_stream().downcast();
        stream.ok().map(|stream| *stream)
    }

    #[cfg(test)]
    pub(super) fn open(&self) -> usize {
        self.open.load(Ordering::Relaxed)
    }
}

/// A request from a reader.
enum Order {
    Pull(Pull),
    /// Cancels the stream.
    Leave,
}

/// Asks for values.
struct Pull {
    /// The number of values consumed since the last pull.
    read: usize,
    /// The maximum number of values to send.
    most: usize,
    form: Encoding,
    /// How long the reader waits for the reply.
    waits: Duration,
    sink: Box<dyn ReplySink>,
}

impl Pull {
    fn new(header: &Header, sink: Box<dyn ReplySink>) -> Self {
        let number = |number: u32| usize::try_from(number).unwrap_or(usize::MAX);
        Self {
            read: number(header.method),
            most: number(header.fingerprint).clamp(1, limits::STREAM_CREDIT),
            form: form_of(header.code),
            waits: Duration::from_millis(u64::from(header.timeout_ms)),
            sink,
        }
    }
}

/// The streams that are read over one lane of a connection.
#[derive(Default)]
pub(crate) struct Readers {
    orders: HashMap<u64, mpsc::Sender<Order>>,
    swept_at: usize,
}

impl Readers {
    /// Handles a pull. Without a `sink`, cancels the stream.
    pub(crate) fn order(
        &mut self,
        streams: &Streams,
        header: &Header,
        sink: Option<Box<dyn ReplySink>>,
    ) {
        let id = header.target;
        let Some(sink) = sink else {
            match self.orders.remove(&id) {
                // If the channel is full, the task sees it close instead.
                Some(orders) => drop(orders.try_send(Order::Leave)),
                None => drop(streams.claim(id)),
            }
            return;
        };
        let gone = AskFault::NotSent(SendFault::NoSuchActor);
        let Some(orders) = self.reader(streams, id) else {
            return sink.fault(gone);
        };
        if let Err(refused) = orders.try_send(Order::Pull(Pull::new(header, sink))) {
            // The stream has ended, or the reader pulled again before the reply.
            self.orders.remove(&id);
            if let Order::Pull(pull) = refused.into_inner() {
                pull.sink.fault(gone);
            }
        }
    }

    fn reader(&mut self, streams: &Streams, id: u64) -> Option<&mpsc::Sender<Order>> {
        if !self.orders.contains_key(&id) {
            let stream = streams.claim(id)?;
            if self.orders.len() >= self.swept_at {
                self.orders.retain(|_, orders| !orders.is_closed());
                self.swept_at = self.orders.len().saturating_mul(2).max(SWEPT_FROM);
            }
            let (orders, ordered) = mpsc::channel(1);
            // tokio's cooperative yielding would cut batches short.
            task::spawn(unconstrained(stream.serve(ordered)));
            self.orders.insert(id, orders);
        }
        self.orders.get(&id)
    }
}

/// Serves pulls until the stream ends or the reader is dropped.
async fn serve<T: Schema>(stream: Streaming<T>, mut orders: mpsc::Receiver<Order>) {
    let mut sending = Sending {
        stream,
        next: None,
        unread: 0,
    };
    while let Some(Order::Pull(pull)) = orders.recv().await {
        sending.was_read(pull.read);
        // Reply even without a value, as a keep-alive.
        let order = {
            let value = pin!(time::within(pull.waits / 2, sending.value()));
            match select(value, pin!(orders.recv())).await {
                Either::Left(_) => None,
                Either::Right((order, _)) => Some(order),
            }
        };
        match order {
            None => {
                if sending.answer(pull) {
                    return;
                }
            }
            Some(Some(Order::Leave)) => return pull.sink.reply(&mut |_| Ok(())),
            // The connection is gone, or the reader did not wait for the reply.
            Some(_) => return,
        }
    }
}

/// The next item of a stream.
type Next<T> = Option<Result<T, StreamError>>;

/// A stream being sent.
struct Sending<T> {
    stream: Streaming<T>,
    /// An item taken from the stream but not yet sent.
    next: Option<Next<T>>,
    /// The number of values sent but not acknowledged.
    unread: usize,
}

impl<T: Schema> Sending<T> {
    /// Gives credit back, but never more than was used.
    fn was_read(&mut self, count: usize) {
        let count = count.min(self.unread);
        self.unread -= count;
        self.stream.give_back(count);
    }

    /// Waits until there is something to send.
    async fn value(&mut self) {
        poll_fn(|cx| self.poll(cx)).await;
    }

    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        if self.next.is_none()
            && let Poll::Ready(next) = self.stream.poll_take(cx)
        {
            self.next = Some(next);
        }
        if self.next.is_some() {
            Poll::Ready(())
        } else {
            Poll::Pending
        }
    }

    /// Sends the available values, up to the requested count. Returns `true` if the stream has
    /// ended.
    fn answer(&mut self, pull: Pull) -> bool {
        let Pull {
            most, form, sink, ..
        } = pull;
        let mut over = false;
        sink.reply(&mut |out| {
            // Serialization may run user code.
            let written = catch_unwind(AssertUnwindSafe(|| self.write(out, most, form)));
            let written = written.unwrap_or_else(|_| {
                let why = "serializing a stream value panicked";
                Err(EncodeError::Failed(why.into()))
            });
            // The reader abandons the stream if the reply is unusable.
            over = *written.as_ref().unwrap_or(&true);
            written.map(drop)
        });
        over
    }

    /// Serializes the batch into a buffer.
    fn write(
        &mut self,
        out: &mut AlignedBuffer,
        most: usize,
        form: Encoding,
    ) -> Result<bool, EncodeError> {
        let start = out.len();
        let mut count = 0;
        let mut cx = Context::from_waker(Waker::noop());
        while count < most && out.len() - start < limits::REMOTE_STREAM_BYTES {
            let Poll::Ready(()) = self.poll(&mut cx) else {
                break;
            };
            let end: End = match self.next.take().flatten() {
                Some(Ok(value)) => match put_value(out, &value, form) {
                    Ok(()) => {
                        self.unread += 1;
                        count += 1;
                        continue;
                    }
                    Err(EncodeError::TooLarge { .. }) if count > 0 => {
                        // The value may fit in a batch of its own.
                        self.next = Some(Some(Ok(value)));
                        break;
                    }
                    Err(error) => Err(StreamError::Transfer(error.to_string().into())),
                },
                Some(Err(broken)) => Err(broken),
                None => Ok(()),
            };
            match put_end(out, &end) {
                Ok(()) => return Ok(true),
                Err(error) if count == 0 => return Err(error),
                Err(_) => {
                    self.next = Some(end.err().map(Err));
                    break;
                }
            }
        }
        Ok(false)
    }
}
