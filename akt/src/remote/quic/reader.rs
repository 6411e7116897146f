//! Reads the streams of a connection.
//!
//! A large message leaves a placeholder on its lane. While it is in transit, later frames with the
//! same ordering key are parked behind it, and the rest of the lane continues.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

use quinn::RecvStream;

use crate::base::text::Sanitized;
use crate::dispatch::task;
use crate::remote::authorize::Permissions;
use crate::remote::call::inbound::Inbound;
use crate::remote::proto::association::Why;
use crate::remote::proto::compression::unpack;
use crate::remote::proto::frame::{Frame, Kind, NODE_SERVICE};
use crate::remote::proto::reader::Read;
use crate::remote::quic::connection::Shared;
use crate::remote::quic::endpoint::CLOSE_CODE;
use crate::remote::quic::handshake::{FrameStream, StreamEnd};

/// The size of a lane's parked frames at which it is no longer read.
const PARKED_BYTES: usize = 16 * 1024 * 1024;

/// Shared by all readers of a connection. The next connection's readers start when it is dropped.
struct Readers {
    shared: Shared,
    /// Streams of large messages whose placeholders have not been reached yet.
    transfers: tokio::sync::Mutex<HashMap<u64, RecvStream>>,
    _order: tokio::sync::OwnedMutexGuard<()>,
}

impl Drop for Readers {
    fn drop(&mut self) {
        self.shared.peer.flow.resume_all();
    }
}

pub(super) async fn start_readers(shared: Shared, control: FrameStream) {
    // The previous connection is closed, but its readers may still have earlier frames to deliver.
    let order = Arc::clone(&shared.peer.reading).lock_owned().await;
    let readers = Arc::new(Readers {
        shared,
        transfers: tokio::sync::Mutex::default(),
        _order: order,
    });
    task::spawn(Arc::clone(&readers).read_lane(control, true));
    task::spawn(async move {
        while let Ok(stream) = readers.shared.connection.accept_uni().await {
            let frames = FrameStream::new(stream, readers.shared.core.options.message_bytes);
            task::spawn(Arc::clone(&readers).read_lane(frames, false));
        }
    });
}

impl Readers {
    async fn read_lane(self: Arc<Self>, frames: FrameStream, is_control: bool) {
        let Shared {
            core,
            peer,
            connection,
            ticket,
            caller,
            ..
        } = &self.shared;
        let inbound = Inbound::new(Arc::clone(core), Arc::clone(caller));
        let mut lane = Lane {
            readers: &self,
            inbound,
            context: None,
            parked: VecDeque::new(),
            parked_bytes: 0,
            blocked: HashMap::new(),
            barriers: 0,
            count: 0,
            is_exempt: is_control
                && (caller.permissions == Permissions::MEMBER || peer.is_foreign()),
        };
        if let Err(StreamEnd::Violation(text)) = lane.run(frames).await {
            tracing::warn!(peer = %caller.node, violation = %Sanitized(&text), "protocol violation by peer");
            connection.close(CLOSE_CODE, text.as_bytes());
            peer.lost(*ticket, &Why::from(text.as_str()));
        }
    }

    /// Reads a large message, and its context if it has one.
    async fn read_transfer(&self, id: u64) -> Result<Vec<Read>, StreamEnd> {
        let mut transfers = self.transfers.lock().await;
        let stream = loop {
            if let Some(stream) = transfers.remove(&id) {
                break stream;
            }
            let (_, stream) = self
                .shared
                .connection
                .accept_bi()
                .await
                .map_err(|_| StreamEnd::Lost)?;
            transfers.insert(stream.id().into(), stream);
        };
        drop(transfers);
        let mut frames = FrameStream::new(stream, self.shared.core.options.message_bytes);
        let mut reads = Vec::new();
        while reads.len() <= 2 {
            match frames.buffered()? {
                Some(read) => reads.push(read),
                None => match frames.fill().await {
                    Ok(bytes) => self.shared.core.stats.received_bytes(bytes),
                    Err(StreamEnd::Finished) => return Ok(reads),
                    Err(end) => return Err(end),
                },
            }
        }
        Err(StreamEnd::Violation(
            "several messages in one transfer".to_owned(),
        ))
    }
}

struct Lane<'a> {
    readers: &'a Readers,
    inbound: Inbound,
    /// The context of the next frame.
    context: Option<Frame>,
    /// Starts with the placeholder of the large message in transit.
    parked: VecDeque<(Frame, Option<Frame>)>,
    parked_bytes: usize,
    /// The number of parked frames by ordering key.
    blocked: HashMap<u64, usize>,
    /// The number of parked frames that no other may overtake.
    barriers: usize,
    /// Frames that are not in the metrics yet.
    count: u64,
    /// A node's control lane must not wait for the backlog, unless it adds to it.
    is_exempt: bool,
}

impl Lane<'_> {
    async fn run(&mut self, mut frames: FrameStream) -> Result<(), StreamEnd> {
        let Shared {
            core,
            peer,
            connection,
            ..
        } = &self.readers.shared;
        let mut transfer = None;
        let mut is_open = true;
        while is_open || !self.parked.is_empty() {
            while let Some(read) = frames.buffered()? {
                self.expand(read, Self::route)
                    .map_err(StreamEnd::Violation)?;
            }
            core.stats.received_frames(std::mem::take(&mut self.count));
            if !self.is_exempt && peer.backlog.is_full() {
                tokio::select! {
                    biased;
                    () = peer.backlog.drained() => {}
                    _ = connection.closed() => return Err(StreamEnd::Lost),
                }
            }
            let filled = match self.parked.front() {
                None => frames.fill().await,
                Some((first, _)) => {
                    let reading = transfer.get_or_insert_with(|| {
                        Box::pin(self.readers.read_transfer(first.header.correlation))
                    });
                    tokio::select! {
                        biased;
                        reads = reading => {
                            transfer = None;
                            self.unpark(reads?).map_err(StreamEnd::Violation)?;
                            continue;
                        }
                        filled = frames.fill(), if is_open && self.parked_bytes < PARKED_BYTES => filled,
                    }
                }
            };
            match filled {
                Ok(bytes) => core.stats.received_bytes(bytes),
                Err(_) => is_open = false,
            }
        }
        Ok(())
    }

    /// Passes a frame, or each one inside a compressed frame, to `next` with its context.
    fn expand(
        &mut self,
        read: Read,
        next: impl Fn(&mut Self, Frame, Option<Frame>) -> Result<(), String>,
    ) -> Result<(), String> {
        let pair = |lane: &mut Self, frame: Frame| {
            if frame.header.kind == Kind::Context {
                lane.context = Some(frame);
                return Ok(());
            }
            let context = lane.context.take();
            next(lane, frame, context)
        };
        match read {
            Read::Oversized(header) => {
                self.context = None;
                self.inbound.oversized(&header);
            }
            Read::Frame(frame) if frame.header.kind == Kind::Compressed => {
                let mut frames = unpack(&frame, self.readers.shared.core.options.message_bytes)?;
                while !frames.is_empty() {
                    pair(
                        self,
                        Frame::split(&mut frames).ok_or("invalid frame after decompression")?,
                    )?;
                }
            }
            Read::Frame(frame) => pair(self, frame)?,
        }
        Ok(())
    }

    fn route(&mut self, frame: Frame, context: Option<Frame>) -> Result<(), String> {
        // Pings and grain control requests have the key 0, and confirm everything before them.
        let is_blocked = |key| key == 0 || self.barriers > 0 || self.blocked.contains_key(&key);
        if frame.header.kind != Kind::Bulk
            && (self.parked.is_empty() || !is_blocked(frame.ordering_key()))
        {
            return self.deliver(frame, context);
        }
        *self.blocked.entry(frame.ordering_key()).or_default() += 1;
        self.barriers += usize::from(is_barrier(&frame));
        self.parked_bytes += size(&frame, context.as_ref());
        self.parked.push_back((frame, context));
        Ok(())
    }

    fn deliver(&mut self, frame: Frame, context: Option<Frame>) -> Result<(), String> {
        self.count += 1;
        if matches!(frame.header.kind, Kind::Reply | Kind::Fault) {
            // The caller runs next on this thread, and no other is woken to drive the sockets.
            self.readers.shared.core.system().rouse_watchdog();
        }
        self.is_exempt &= match frame.header.kind {
            Kind::Call => frame.header.target == NODE_SERVICE,
            kind => kind != Kind::GrainCall,
        };
        self.inbound.frame(frame, context)
    }

    /// Delivers a large message and the frames up to the next placeholder.
    fn unpark(&mut self, reads: Vec<Read>) -> Result<(), String> {
        let context = self.context.take();
        reads
            .into_iter()
            .try_for_each(|read| self.expand(read, Self::deliver))?;
        self.context = context;
        self.pop();
        while self
            .parked
            .front()
            .is_some_and(|(frame, _)| frame.header.kind != Kind::Bulk)
            && let Some((frame, context)) = self.pop()
        {
            self.deliver(frame, context)?;
        }
        Ok(())
    }

    fn pop(&mut self) -> Option<(Frame, Option<Frame>)> {
        let (frame, context) = self.parked.pop_front()?;
        self.barriers -= usize::from(is_barrier(&frame));
        self.parked_bytes -= size(&frame, context.as_ref());
        if let Some(count @ 2..) = self.blocked.remove(&frame.ordering_key()) {
            self.blocked.insert(frame.ordering_key(), count - 1);
        }
        Some((frame, context))
    }
}

fn size(frame: &Frame, context: Option<&Frame>) -> usize {
    frame.bytes.len() + context.map_or(0, |context| context.bytes.len())
}

/// A grain control request, such as a stop, can concern any grain of its lane.
fn is_barrier(frame: &Frame) -> bool {
    frame.header.kind == Kind::Call && frame.ordering_key() == 0
}
