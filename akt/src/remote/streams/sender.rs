//! Streams of this node that others read. One that was sent waits for its reader; from then on a task of its own answers each pull.
//!
//! Who may order what of a stream is known by the connection's lane: it alone has the way to the task. When the connection is
//! lost, the way is gone, and with it the stream.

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
use crate::base::{limits, time};
use crate::dispatch::task;
use crate::remote::compat::method_map::form_of;
use crate::remote::core::Core;
use crate::remote::peer::now;
use crate::remote::proto::frame::Header;
use crate::remote::streams::body::{End, put_end, put_value};
use crate::wire::{AlignedBuffer, CodecError, EncodeError, Encoding, Schema};

/// Looks at streams without a reader, in the time after which one is dropped.
const LOOKS: u32 = 4;

/// Readers of one lane are looked through for ended streams whenever their number has doubled, and not below this.
const SWEPT_FROM: usize = 64;

/// The streams of a node.
#[derive(Default)]
pub(crate) struct Streams {
    waiting: Mutex<Waiting>,
    /// Those that wait for a reader, and those that are read.
    open: Arc<AtomicUsize>,
}

#[derive(Default)]
struct Waiting {
    streams: HashMap<u64, (Instant, Box<dyn Offered>)>,
    /// Whether a task looks after them.
    looked_after: bool,
}

/// One of the streams that may be open.
struct Place(Arc<AtomicUsize>);

impl Drop for Place {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

/// A stream, whatever its values are.
trait Offered: Send {
    /// Answers the orders of its reader.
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

/// Offers a stream to whoever gets its number.
///
/// # Errors
/// When too many are open. The stream is not touched then.
pub(super) fn offer<T: Schema>(core: &Arc<Core>, stream: &Streaming<T>) -> Result<u64, CodecError> {
    let streams = &core.streams;
    let place = Place(Arc::clone(&streams.open));
    if streams.open.fetch_add(1, Ordering::Relaxed) >= limits::REMOTE_STREAMS {
        return Err("too many streams of this node are read by others; send fewer at once".into());
    }
    let id = core.jitter();
    let until = now() + limits::REMOTE_STREAM_CLAIM;
    let offered = Box::new((stream.take(), place));
    let mut waiting = streams.waiting.lock();
    waiting.streams.insert(id, (until, offered));
    let looked_after = std::mem::replace(&mut waiting.looked_after, true);
    drop(waiting);
    if !looked_after {
        task::spawn_on(core.system().runtime(), look_after(Arc::downgrade(core)));
    }
    Ok(id)
}

/// Drops streams that nobody begins to read, as long as there are any.
async fn look_after(core: Weak<Core>) {
    loop {
        time::sleep(limits::REMOTE_STREAM_CLAIM / LOOKS).await;
        let Some(core) = core.upgrade() else { return };
        if !core.streams.drop_unread(now()) {
            return;
        }
    }
}

impl Streams {
    /// Drops those whose time is over; whether others wait.
    pub(super) fn drop_unread(&self, now: Instant) -> bool {
        let mut waiting = self.waiting.lock();
        let over = waiting.streams.extract_if(|_, (until, _)| *until <= now);
        let over: Vec<_> = over.collect();
        waiting.looked_after = !waiting.streams.is_empty();
        let others = waiting.looked_after;
        // What is dropped may be the user's.
        drop(waiting);
        drop(over);
        others
    }

    /// Drops those without a reader: the node closes.
    pub(crate) fn close(&self) {
        let waiting = std::mem::take(&mut self.waiting.lock().streams);
        drop(waiting);
    }

    /// Gives a stream to its reader, who is the only one.
    fn claim(&self, id: u64) -> Option<Box<dyn Offered>> {
        let (_, stream) = self.waiting.lock().streams.remove(&id)?;
        Some(stream)
    }

    /// A stream that has come back to its node.
    pub(super) fn take_back<T: Schema>(&self, id: u64) -> Option<Streaming<T>> {
        let stream = self.claim(id)?.into_stream().downcast();
        stream.ok().map(|stream| *stream)
    }

    #[cfg(test)]
    pub(super) fn open(&self) -> usize {
        self.open.load(Ordering::Relaxed)
    }
}

/// What a reader wants of a stream.
enum Order {
    Pull(Pull),
    /// Nothing any more.
    Leave,
}

/// Asks for values.
struct Pull {
    /// How many were read since the last time.
    read: usize,
    /// How many are taken.
    most: usize,
    form: Encoding,
    /// How long the reader waits for the answer.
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
    /// Does what a reader orders by a pull; without `sink` it leaves.
    pub(crate) fn order(
        &mut self,
        streams: &Streams,
        header: &Header,
        sink: Option<Box<dyn ReplySink>>,
    ) {
        let id = header.target;
        let Some(sink) = sink else {
            match self.orders.remove(&id) {
                // If there is no room, the task sees that nobody is left.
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
            // It has ended, or its reader asks again before it was answered.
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
            // Where tokio would make it yield, an answer would end after a few values.
            task::spawn(unconstrained(stream.serve(ordered)));
            self.orders.insert(id, orders);
        }
        self.orders.get(&id)
    }
}

/// Answers the pulls of a reader until the end of the stream, or until the reader has gone.
async fn serve<T: Schema>(stream: Streaming<T>, mut orders: mpsc::Receiver<Order>) {
    let mut sending = Sending {
        stream,
        next: None,
        unread: 0,
    };
    while let Some(Order::Pull(pull)) = orders.recv().await {
        sending.was_read(pull.read);
        // Without a value it is answered all the same, so that the reader knows that somebody is there.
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
            // The connection is gone, or the reader did not wait for the answer.
            Some(_) => return,
        }
    }
}

/// What came of a stream.
type Next<T> = Option<Result<T, StreamError>>;

/// A stream that is read.
struct Sending<T> {
    stream: Streaming<T>,
    /// What came of it and was not sent yet.
    next: Option<Next<T>>,
    /// Values that were sent, and of which the reader has not said that it has read them.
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

    /// Sends what is there, up to what the reader takes. True if that was all.
    fn answer(&mut self, pull: Pull) -> bool {
        let Pull {
            most, form, sink, ..
        } = pull;
        let mut over = false;
        sink.reply(&mut |out| {
            // Some values are written by code of users.
            let written = catch_unwind(AssertUnwindSafe(|| self.write(out, most, form)));
            let written = written.unwrap_or_else(|_| {
                let why = "writing a value of the stream panicked";
                Err(EncodeError::Failed(why.into()))
            });
            // Without an answer that can be read the reader gives up.
            over = *written.as_ref().unwrap_or(&true);
            written.map(drop)
        });
        over
    }

    /// The same into a buffer.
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
                        // By itself it may fit.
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
